// Holds the temporary files of one run of `beach backup`, which contain unencrypted data.
//
//   beach-XXXXXX/                    Only this account can enter it.
//   beach-XXXXXX/beach-XXXXXX.lock   The run holds a lock on this file for as long as it lives.
//   beach-XXXXXX/data/               The run's files are here.
//
// A later run knows the directory of a killed run by its unlocked lock file. That file repeats the
// directory's name, so a directory that a user has copied or renamed is never taken for one.
//
// Thread safety: none.
#pragma once

#include <string>

#include "beachdb/result.h"

namespace beachdb::tools {

class ScratchDirectory {
 public:
  ScratchDirectory() = default;
  ScratchDirectory(const ScratchDirectory&) = delete;
  ScratchDirectory& operator=(const ScratchDirectory&) = delete;
  ~ScratchDirectory();  // Calls Remove.

  // Removes the directories of this account's dead runs from `parent`, and creates a new one there.
  // An empty `parent` means TMPDIR, or else /tmp. Returns the path of its empty folder "data".
  Result<std::string> Create(std::string parent);
  // Removes the directory with its files, if it exists. Returns an error if data remains.
  Status Remove();

 private:
  // Takes the directory over if it is that of a dead run. Returns whether it has done so.
  bool Adopt(const std::string& path);

  std::string path_;
  int lock_ = -1;
};

}  // namespace beachdb::tools
