// Keeps the files that the Raft log will write next. A sync is fastest in space that has been
// written before, so dropped files are reused and new ones are filled with zeros.
//
// A busy log keeps up to 16 spare files, because it drops many files after each flush and soon
// needs them again. An idle log keeps one.
//
// Thread safety: any thread may call Maintain, and the log's thread calls the other functions. The
// mutex is never held during I/O, so Maintain does not delay the log's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "beachdb/result.h"
#include "io/environment.h"

namespace beachdb::cluster {

class SpareFiles {
 public:
  struct Spare {
    std::string path;
    std::uint64_t size = 0;
  };

  SpareFiles(Environment& environment, std::string directory, std::uint64_t file_bytes)
      : environment_(environment), directory_(std::move(directory)), file_bytes_(file_bytes) {}

  // Takes over the spare files that are in the directory.
  Status Load() EXCLUDES(mu_);

  // Ensures that the next Take returns a file with at least `size` allocated bytes.
  Status Reserve(std::uint64_t size) EXCLUDES(mu_);
  // Returns the file that Reserve has set aside. REQUIRES: Reserve has succeeded since the last
  // call.
  Spare Take() EXCLUDES(mu_);

  // Durably takes a file out of the log, and makes it a spare file.
  Status Retire(const std::string& path) EXCLUDES(mu_);

  // Deletes the files that are not needed, and creates one if there is none.
  Status Maintain() EXCLUDES(mu_);

 private:
  std::string NewPath() EXCLUDES(mu_);
  // Returns a file of the usual size that is filled with zeros.
  Result<Spare> Create() EXCLUDES(mu_);
  void Add(Spare spare) EXCLUDES(mu_);
  // Deletes the files of an unusual size, and all but `keep` of the others.
  Status Trim(std::size_t keep) EXCLUDES(mu_);

  Environment& environment_;
  const std::string directory_;
  const std::uint64_t file_bytes_;
  std::optional<Spare> next_;  // owned by the log's thread

  Mutex mu_;
  std::vector<Spare> usual_ GUARDED_BY(mu_);
  std::vector<Spare> unusual_ GUARDED_BY(mu_);
  std::uint64_t last_number_ GUARDED_BY(mu_) = 0;
  std::uint64_t busy_until_nanos_ GUARDED_BY(mu_) = 0;
  bool has_next_ GUARDED_BY(mu_) = false;
  bool maintained_ GUARDED_BY(mu_) = false;  // Maintain has been called.
};

}  // namespace beachdb::cluster
