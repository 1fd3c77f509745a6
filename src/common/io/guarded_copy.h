// Copies to and from memory-mapped files without the risk of a fatal SIGBUS.
//
// Accessing a mapped page raises SIGBUS if the page cannot be read (a bad sector or a truncated
// file) or cannot be allocated (a full copy-on-write file system). That normally kills the process.
// GuardedCopy returns false instead, so the caller can fall back to a system call:
//
//   if (!GuardedCopy(mapping + offset, record, size)) return file.WriteAt(offset, ...);
//
// The first copy installs a SIGBUS handler. If the faulting instruction is inside the copy routine,
// the handler makes that routine return false. Any other SIGBUS, from the application's own
// accesses or from kill(2), goes to the previous handler or takes its previous action.
//
// Our handler does not run if the thread blocks SIGBUS, or if the application has since installed
// its own handler. In those cases GuardedCopy copies nothing and returns false. Detecting these
// cases takes system calls, so each thread checks on its first copy and then at most about every
// 100 microseconds. This leaves a short window: if a thread blocks SIGBUS and accesses a bad page
// before the next check, the process is killed.
//
// All functions are thread-safe. GuardedCopy is implemented only for x86-64 and ARM64, and always
// returns false on other architectures.
#pragma once

#include <cstddef>
#include <cstdint>

namespace beachdb {

// Copies `size` bytes at about the cost of memcpy. The source or the destination may be in a
// memory-mapped file. Returns false if the copy failed, and the bytes at `to` are then unspecified.
// After a failure, the caller should read or write the file with a system call, which can report
// the reason.
[[nodiscard]] bool GuardedCopy(char* to, const char* from, std::size_t size);

// Works like GuardedCopy, and extends the CRC-32C in `*crc` by the copied bytes. For a source that
// is not in the CPU cache, the checksum costs almost nothing, because the CPU computes it while it
// waits for memory.
[[nodiscard]] bool GuardedCopyWithCrc(char* to, const char* from, std::size_t size,
                                      std::uint32_t* crc);

// Works like GuardedCopy, but uses a system call and so does not depend on signal handling. It is
// the fallback for a mapping that has no file descriptor to read from.
[[nodiscard]] bool CopyByKernel(char* to, const char* from, std::size_t size);

}  // namespace beachdb
