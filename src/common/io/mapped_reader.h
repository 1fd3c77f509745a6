// Reads the parts of a file that are in the page cache, without a system call.
//
// For a cached block, much of the cost of read(2) is the system call itself. In a virtual machine
// it is 1 of 2 microseconds, while the copy takes 0.3. This class therefore copies from a mapping
// of the file, and avoids the two drawbacks of mappings:
//   - Page faults read uncached data from the device one page at a time. So the class reads only
//     cached pages, and asks the kernel (mincore) which pages are cached every few thousand reads.
//     The kernel tells only users who own the file or may write it, so others get no mapping.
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
  // instead.
  bool Copy(std::uint64_t offset, std::span<char> out);
  // Asks the kernel which pages are cached and records the answer. Returns the cached fraction of
  // the file.
  double Look();

 private:
  explicit MappedReader(std::unique_ptr<FileMapping> file);
  bool WasCached(std::uint64_t offset, std::size_t size) const;

  const std::unique_ptr<FileMapping> file_;
  const std::size_t pages_;
  std::vector<std::atomic<std::uint64_t>> cached_;  // one bit per page, as of the last call to Look
  // Counts down the calls to Copy until the next Look. Concurrent updates may be lost, which is
  // harmless.
  std::atomic<std::int64_t> until_look_{0};
};

}  // namespace beachdb
