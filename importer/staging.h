// Keeps an unfinished import away from the target's name.
#pragma once

#include <string>
#include <utility>

#include "beachdb/result.h"
#include "importer/files.h"

namespace beachdb::importer {

// The directory TARGET.importing, in which the new database is built. Only Publish creates the
// target, with one rename, so a target that exists is always complete and verified. If the process
// is killed, the next import into the same target reuses and empties the directory.
class Staging {
 public:
  // Returns kInvalidArgument if `target` holds files or is inside `source`, and kBusy if another
  // import into it is running.
  static Result<Staging> Create(const std::string& source, const std::string& target);

  std::string database() const { return directory_ + "/database"; }
  // Returns an empty directory for temporary files.
  std::string scratch() const { return directory_ + "/scratch"; }

  // Renames the database, which must be closed, to the target.
  Status Publish() const;

  // Removes the directory. Call it last, after success and after failure.
  Status Remove() const { return RemoveTree(directory_); }

 private:
  Staging(std::string target, std::string directory, Descriptor lock)
      : target_(std::move(target)), directory_(std::move(directory)), lock_(std::move(lock)) {}

  std::string target_;  // an absolute path without symbolic links
  std::string directory_;
  Descriptor lock_;
};

}  // namespace beachdb::importer
