// Follows the segments of a log from a base to the head that a survey has found. It reads ahead,
// and checks each segment and that it continues the one before it. A gap or a broken link does not
// end the chain, so that a caller can find all of them.
//
// If a faulty store has left overlapping segments, the chain uses any of them that continues its
// position. They hold the same batches, because a cluster archives only committed entries.
//
// The class is not thread-safe, and the store must outlive it.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "archive/catalog.h"
#include "archive/restore/request_window.h"
#include "archive/segment.h"
#include "archive/survey.h"
#include "beachdb/result.h"
#include "beachdb/write_batch.h"
#include "net/network.h"

namespace beachdb::archive {

// One link of the chain. Exactly one of `segment`, `gap` and `problem` is set.
struct ChainLink {
  // The link spans the positions (after, last]. A segment may also hold batches up to `after`,
  // which the caller must skip. `last` is UINT64_MAX for a problem that nothing follows.
  std::uint64_t after = 0;
  std::uint64_t last = 0;
  std::uint64_t previous_time_ms = 0;  // the time of the last batch before the link, or else 0
  std::optional<SegmentDecoder> segment = {};
  std::optional<SegmentHeader> gap = {};
  std::optional<ObjectProblem> problem = {};
};

// Returns the operations of an archived batch, or kCorruption with the name of its segment.
Result<WriteBatch> DecodeArchivedBatch(const SegmentHeader& header, const BatchView& batch);

class SegmentChain {
 public:
  SegmentChain(const LogCatalog& catalog, net::Network& network, const LogSurvey& survey,
               const BaseSummary& base, std::uint64_t read_ahead_bytes = RequestWindow::kBytesMax);

  // Returns the next link, or nullopt at the end. An error comes from the store, or is
  // kNotSupported for a newer format, and ends the use of the chain.
  Result<std::optional<ChainLink>> Next();
  // Returns the stored size of the segments that the chain has passed.
  std::uint64_t bytes() const { return bytes_; }

 private:
  Status RequestMore();
  // Returns the link that the object `after` makes, or nullopt if it makes none for now.
  Result<std::optional<ChainLink>> Examine(std::uint64_t after, std::string bytes);
  // Returns the link that explains why no segment continues the position. The next segment
  // follows `next_after`.
  ChainLink Obstacle(std::uint64_t next_after);
  // Moves the position to the end of a segment, and returns the link for that.
  ChainLink Pass(const SegmentHeader& header);

  const LogCatalog catalog_;
  const bool is_cluster_;
  const std::uint64_t last_segment_;
  const std::uint64_t end_;  // The log is known to reach this position.
  ObjectLister lister_;
  bool has_listed_all_ = false;
  std::optional<objects::ObjectInfo> listed_;  // a segment for which the window had no space
  std::deque<std::uint64_t> requested_;        // the `after` of each request in the window
  RequestWindow window_;

  std::uint64_t position_;
  std::uint64_t reached_;                 // the greatest `last` so far; at most `position_`
  std::optional<std::uint64_t> history_;  // of `position_`, if it is known
  std::uint64_t time_ms_ = 0;
  // These fields hold what blocks `position_`, unless an overlapping segment follows.
  std::optional<SegmentHeader> gap_;
  std::optional<ObjectProblem> damage_;
  std::uint64_t bytes_ = 0;
};

}  // namespace beachdb::archive
