// Reads what the page cache holds of a file, without a system call.
//
// A read(2) of a cached block is mostly the call itself: in a virtual machine 1 of 2 microseconds,
// where the copy takes 0.3. So the file is mapped, and copied from. Two things make that as good as
// a read, which a mapping by itself is not:
//   - Only pages that are in the page cache are read so. For others the mapping would wait for the
//     device once a page instead of once for all that is wanted; so every few thousand reads the
//     kernel is asked which it has (mincore). Those whom it does not tell, because they neither own
//     the file nor may write it, get no mapping.
//   - A page that the disk cannot deliver any more is a read that is refused, so that read(2) may
//     say what is wrong (io/guarded_copy.h).
//
// The pages count as memory of the process while they are mapped, in the tools that show it, but
// are the kernel's: it takes them back whenever it needs them, as it does with those that read(2)
// leaves behind.
//
// Thread safety: all of it. REQUIRES: nobody writes to the file or cuts it any more.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "io/file_mapping.h"

namespace beachdb {

class MappedReader {
 public:
  // nullptr: the file cannot be mapped, or is empty.
  static std::unique_ptr<MappedReader> Open(int fd);

  // False: read it by other means.
  bool Copy(std::uint64_t offset, std::span<char> out);
  // Asks the kernel which pages it has. Returns their share of the file.
  double Look();

 private:
  explicit MappedReader(std::unique_ptr<FileMapping> file);
  bool WasCached(std::uint64_t offset, std::size_t size) const;

  const std::unique_ptr<FileMapping> file_;
  const std::size_t pages_;
  std::vector<std::atomic<std::uint64_t>> cached_;  // a bit for each page, as of the last look
  std::atomic<std::int64_t> until_look_{0};  // calls of Copy; some may be lost between threads
};

}  // namespace beachdb
