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
  std::map<std::string, std::shared_ptr<const SparseBytes>> files;  // keyed by absolute path
  std::set<std::string> directories;                                // "/" always exists implicitly
};

enum class DiskOp : std::uint8_t {
  kMark,      // changes nothing; marks a point in time for a test
  kWrite,     // a write call, or stores through a mapping that were detected at the next call
  kResize,    // a truncation or an allocation
  kSyncData,  // a file sync starts; its kSyncEnd makes the writes before this event durable
  kSyncNames,
  kSyncEnd,
  kDropDirty,  // a sync failed; later syncs will not write the data that was unsynced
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
  // The file's number, for kCreate, kWrite, kResize, kSyncData, kDropDirty and kLink.
  std::uint32_t file = kNoFile;
  std::uint64_t offset = 0;  // for kWrite and kSyncData
  // For kWrite, the number of bytes. For kSyncData, the number of bytes, or 0 for the whole file.
  // For kResize, the new file size. For kSyncEnd, the index of the event that started the sync.
  std::uint64_t size = 0;
  std::string data;    // the bytes of a kWrite; empty if they are all zero
  std::string path;    // the path that the file was opened with, or that the operation names
  std::string target;  // the new path, for kRename and kLink

  // Returns a description such as "write /db/000004.wal 4096+113".
  std::string ToString() const;
};

struct DiskJournal {
  DiskImage start;
  std::vector<DiskEvent> events;
};

// Assigns a number to each distinct file of `image`. SimDisk and DiskHistory both use this
// function, so that they agree on the file numbers in the journal.
std::map<const SparseBytes*, std::uint32_t> NumberFiles(const DiskImage& image);

// Returns the directory that contains `path`, such as "/a" for "/a/b" and "/" for "/a".
std::string ParentDirectory(const std::string& path);

}  // namespace beachdb
