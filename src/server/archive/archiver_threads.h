// The threads that the archivers of one node share. A single archiver gets one of each kind.
//
// Thread safety: thread-safe.
#pragma once

#include <atomic>
#include <cstddef>

#include "archive/step_pool.h"
#include "net/network.h"

namespace beachdb::archive {

struct ArchiverThreads {
  // Each upload of a base needs a checkpoint, and the memory for its pieces.
  static constexpr std::size_t kUploadsMax = 2;

  explicit ArchiverThreads(net::Network& network)
      : segments(network, "archive", 4),
        // One thread stays free for surveys and pruning.
        bases(network, "archive-bases", kUploadsMax + 1),
        lag(network, "archive-lag", 1) {}

  // Returns whether another base may be uploaded now. If so, the caller must call EndUpload.
  bool BeginUpload() {
    if (uploads.fetch_add(1) < kUploadsMax) return true;
    EndUpload();
    return false;
  }
  void EndUpload() { uploads.fetch_sub(1); }

  std::atomic<std::size_t> uploads{0};
  StepPool segments;
  StepPool bases;
  StepPool lag;
};

}  // namespace beachdb::archive
