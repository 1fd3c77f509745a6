// All of a file, mapped to be read. What it shows is the page cache; to touch it without
// GuardedCopy (io/guarded_copy.h) can end the process.
//
// Thread safety: all of it. Limits: kMappingsMax at a time in the process.
#pragma once

#include <cstddef>
#include <memory>
#include <span>

namespace beachdb {

// A quarter of what Linux lets a process have (vm.max_map_count): where none is left, malloc fails
// in all of the program.
inline constexpr int kMappingsMax = 16 << 10;

class FileMapping {
 public:
  // nullptr: the file cannot be mapped or is empty, or there are too many mappings.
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
