// The options of an Archiver.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "archive/segment.h"
#include "base/logger.h"
#include "net/network.h"
#include "net/task_pool.h"

namespace beachdb::archive {

class ArchiveBinding;
class StoredKeep;

// The threads of a single archiver, or those that the archivers of a node's replicas share.
//
// Thread safety: thread-safe.
struct ArchiverThreads {
  // Each upload of a base needs a checkpoint, and the memory for its pieces.
  static constexpr std::size_t kUploadsMax = 2;

  // A step takes this long if the store or its replica hangs.
  static constexpr std::uint64_t kLongStepNanos = 2'000'000'000;
  enum class Use : std::uint8_t { kSingle, kShared };

  ArchiverThreads(net::Network& network, const Logger& logger, Use use)
      : segments(network, logger, Pool("archive", use == Use::kShared ? 4 : 1)),
        // One thread stays free for surveys and pruning.
        bases(network, logger, Pool("archive-bases", use == Use::kShared ? kUploadsMax + 1 : 1)),
        lag(network, logger, Pool("archive-lag", 1)) {}

  // Returns whether another base may be uploaded now. If so, the caller must call EndUpload.
  bool BeginUpload() {
    if (uploads.fetch_add(1) < kUploadsMax) return true;
    EndUpload();
    return false;
  }
  void EndUpload() { uploads.fetch_sub(1); }

  std::atomic<std::size_t> uploads{0};
  net::TaskPool segments;
  net::TaskPool bases;
  net::TaskPool lag;

 private:
  static net::TaskPoolOptions Pool(const char* name, std::size_t threads) {
    return {.name = name, .threads = threads, .long_step_nanos = kLongStepNanos};
  }
};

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
  // Says that the store is a directory. Its requests cost nothing, and a mount can replace all of
  // its objects at any moment, so the archiver checks its head before each segment, while it is
  // idle, and when it stops.
  bool is_directory = false;
  // The threads, which must outlive the archiver. If this is null, it starts its own.
  ArchiverThreads* threads = nullptr;
  // These objects belong to the node, and must outlive the archiver. Without the first, it writes
  // to any store. Without the second, it prunes by the schedule alone.
  ArchiveBinding* binding = nullptr;
  StoredKeep* keep = nullptr;
};

}  // namespace beachdb::archive
