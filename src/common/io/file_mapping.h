// A read-only memory mapping of a whole file. Read it only through GuardedCopy (io/guarded_copy.h),
// because a direct access can kill the process with SIGBUS.
//
// This class is thread-safe. A process can have at most kMappingsMax of these mappings at a time.
#pragma once

#include <cstddef>
#include <memory>
#include <span>

namespace beachdb {

// The maximum number of FileMapping objects in a process. The value is only a quarter of Linux's
// default limit on memory mappings (vm.max_map_count). If the process reached the Linux limit,
// malloc would fail for the whole program.
inline constexpr int kMappingsMax = 16 << 10;

class FileMapping {
 public:
  // Maps the file `fd`. Returns nullptr if the file is empty or cannot be mapped, or if there are
  // too many mappings.
  static std::unique_ptr<FileMapping> Of(int fd);
  ~FileMapping();
  FileMapping(const FileMapping&) = delete;
  FileMapping& operator=(const FileMapping&) = delete;

  std::span<const char> bytes() const { return bytes_; }

 private:
  FileMapping();

  std::span<const char> bytes_;
};

}  // namespace beachdb
