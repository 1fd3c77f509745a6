// The options of an Archiver.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "archive/segment.h"

namespace beachdb::archive {

struct ArchiverThreads;

// Holds the values of archive-interval, archive-base-interval and archive-keep.
struct ArchiveSchedule {
  std::uint64_t interval_nanos = 1'000'000'000;
  std::uint64_t base_interval_nanos = 21'600'000'000'000;  // 6 hours
  std::uint64_t keep_nanos = 604'800'000'000'000;          // 7 days
};

struct ArchiverOptions {
  // Returns the current schedule, which may change at any time. The function must be thread-safe.
  std::function<ArchiveSchedule()> schedule = [] { return ArchiveSchedule(); };
  // The path of the checkpoint for a base, on the file system of the database. The archiver removes
  // whatever has this path, both when it starts and after each base.
  std::string checkpoint_folder = {};
  // A segment ends when it has reached this size.
  std::size_t segment_bytes = kSegmentBytes;
  // The threads, which must outlive the archiver. If this is null, it starts its own.
  ArchiverThreads* threads = nullptr;
};

}  // namespace beachdb::archive
