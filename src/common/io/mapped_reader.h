// Reads the parts of a file that are in the page cache, without a system call.
//
// For a cached block, much of the cost of read(2) is the system call itself. In a virtual machine,
// such a read takes 2 microseconds, of which the system call takes 1 and the copy only 0.3. This
// class therefore copies from a mapping of the file, and avoids the two drawbacks of mappings:
//   - Page faults read uncached data from the device one page at a time. So the class reads only
//     cached pages, and asks the kernel (mincore) which pages are cached every few thousand reads.
//     The kernel answers accurately only if the user owns the file or may write to it, so the
//     class is not used for other files.
//   - A page that the disk cannot read would raise SIGBUS. Here the copy fails instead
//     (io/guarded_copy.h), and the caller falls back to read(2), which reports the error.
//
// Monitoring tools count mapped pages as memory of the process. They are still page cache pages,
// and the kernel reclaims them when it needs memory.
//
// This class is thread-safe. REQUIRES: the file is no longer written or truncated.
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
  // Returns a reader for the file `fd`, or nullptr if the file is empty or cannot be mapped.
  static std::unique_ptr<MappedReader> Open(int fd);

  // Fills `out` from `offset`. Returns false if the caller must read the range with a system call
  // instead. If `crc` is given, the function extends that CRC-32C by the copied bytes.
  bool Copy(std::uint64_t offset, std::span<char> out, std::uint32_t* crc = nullptr);
  // Asks the kernel which pages of the file are in the page cache, and stores the answer in
  // `cached_`. Returns the fraction of the file that is cached.
  double Look();

 private:
  explicit MappedReader(std::unique_ptr<FileMapping> file);
  bool WasCached(std::uint64_t offset, std::size_t size) const;

  const std::unique_ptr<FileMapping> file_;
  const std::size_t pages_;
  // A bitmap with one bit per page of the file. A bit is set if the page was in the page cache when
  // the method Look last asked the kernel.
  std::vector<std::atomic<std::uint64_t>> cached_;
  // The number of calls to Copy that remain until the bitmap `cached_` is refreshed. Concurrent
  // decrements may be lost, which only delays the refresh.
  std::atomic<std::int64_t> until_look_{0};
};

}  // namespace beachdb
