// Reads or copies whole files while computing their checksums. Only one chunk of a file is in
// memory at a time.
//
// Thread safety: concurrent calls are safe if they use different files and meters.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "beachdb/backup.h"
#include "beachdb/result.h"
#include "io/file_system.h"

namespace beachdb {

// Counts the bytes and files that have been processed, and reports them to a progress callback.
class CopyMeter {
 public:
  CopyMeter(const std::function<void(const BackupProgress&)>& tell, std::uint64_t files,
            std::uint64_t bytes)
      : tell_(tell), so_far_{.files_all = files, .bytes_all = bytes} {}

  void AddBytes(std::uint64_t bytes) {
    so_far_.bytes += bytes;
    Tell();
  }
  void AddFile() {
    ++so_far_.files;
    Tell();
  }

 private:
  void Tell() const {
    if (tell_) tell_(so_far_);
  }

  const std::function<void(const BackupProgress&)>& tell_;
  BackupProgress so_far_;
};

struct FileSum {
  std::uint64_t size = 0;
  std::uint32_t checksum = 0;  // CRC-32C of the whole file
};

// Reads `from` to its end, and returns its size and checksum.
Result<FileSum> SumFile(File& from, CopyMeter& meter);
// Copies `from` into the empty file `to`, and returns the size and checksum of the data. It does
// not sync `to`.
Result<FileSum> CopyFile(File& from, File& to, CopyMeter& meter);

// Returns a description of the mismatch, such as "size is 7 bytes, expected 12", or an empty string
// if the size and the checksum both match.
std::string Difference(const FileSum& found, const FileSum& expected);

}  // namespace beachdb
