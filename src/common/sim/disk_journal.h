// A journal of all operations on a simulated disk. It has enough detail to compute what a power cut
// after any operation could leave on the disk (see sim/power_cut.h). An index into `events`
// identifies a point in time of a simulated run.
//
// These types are not thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "sim/sparse_bytes.h"

namespace beachdb {

// The complete contents of a disk. Hard links to the same file share one SparseBytes pointer.
struct DiskImage {
  // The contents of each file, keyed by its absolute path.
  std::map<std::string, std::shared_ptr<const SparseBytes>> files;
  // The absolute paths of all directories, except for "/", which always exists.
  std::set<std::string> directories;
};

enum class DiskOp : std::uint8_t {
  kMark,  // a marker that a test adds to note a point in time; it changes nothing
  // A write to a file. A write through a memory mapping is not recorded immediately. The simulated
  // disk detects and records such a write during the next file system call.
  kWrite,
  kResize,  // a truncation or an allocation
  // The start of a file sync. The writes before this event become durable at the matching kSyncEnd
  // event.
  kSyncData,
  kSyncNames,
  kSyncEnd,
  // A failed sync. The kernel drops the file's unsynced writes, so later syncs do not make them
  // durable.
  kDropDirty,
  kCreate,
  kMakeDirectory,
  kLink,
  kRename,
  kRemove,
};

std::string_view DiskOpName(DiskOp op);

struct DiskEvent {
  static constexpr std::uint32_t kNoFile = UINT32_MAX;

  DiskOp op = DiskOp::kMark;
  // The number that identifies the file, like an inode number. It is set for kCreate, kWrite,
  // kResize, kSyncData, kDropDirty and kLink.
  std::uint32_t file = kNoFile;
  std::uint64_t offset = 0;  // the start of the byte range, for kWrite and kSyncData
  // The meaning of `size` depends on the operation. For kWrite, it is the number of bytes written.
  // For kSyncData, it is the number of bytes synced, or 0 for the whole file. For kResize, it is
  // the new file size. For kSyncEnd, it is the journal index of the event that started the sync.
  std::uint64_t size = 0;
  std::string data;  // the bytes of a kWrite; empty if they are all zero
  // The path that the operation names. For an operation on an open file, it is the path that the
  // file was opened with.
  std::string path;
  std::string target;  // the new path, for kRename and kLink

  // Returns a description such as "write /db/000004.wal 4096+113".
  std::string ToString() const;
};

struct DiskJournal {
  DiskImage start;
  std::vector<DiskEvent> events;
};

// Assigns a number, like an inode number, to each distinct file of `image`. SimDisk writes these
// numbers into the journal and DiskHistory reads them, so both must use this function.
std::map<const SparseBytes*, std::uint32_t> NumberFiles(const DiskImage& image);

// Returns the directory that contains `path`, such as "/a" for "/a/b" and "/" for "/a".
std::string ParentDirectory(const std::string& path);

}  // namespace beachdb
