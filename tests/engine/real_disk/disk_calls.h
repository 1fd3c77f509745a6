// Records the system calls with which this program changes or syncs files. It replaces the libc
// functions with versions that make the system call and log it.
//
// Files are identified by inode, because a sync applies to the inode whichever path or descriptor
// is used. Stores to mapped memory are not recorded.
//
// The log is thread-safe, and records every call from the start of the program.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <vector>

namespace beachdb {

enum class DiskCallKind : std::uint8_t {
  kWrite,  // pwrite, unless the data is all zeros (kWriteZeros)
  kWriteZeros,
  kResize,     // ftruncate, fallocate
  kSync,       // fdatasync, fsync of a file
  kSyncRange,  // msync
  kSyncNames,  // fsync of a directory
  kCreate,     // openat with O_CREAT, linkat, renameat, mkdirat; `inode` is the parent directory
};

struct DiskCall {
  DiskCallKind kind;
  ::ino_t inode;
  std::uint64_t begun;  // `begun` and `ended` come from a logical clock that all calls share
  std::uint64_t ended;
  std::string name;          // the new name, for kCreate
  std::uint64_t offset = 0;  // the range, for kWrite and kSyncRange
  std::uint64_t size = 0;
};

// Returns and clears the log of successful calls, in order of completion.
std::vector<DiskCall> TakeDiskCalls();

}  // namespace beachdb
