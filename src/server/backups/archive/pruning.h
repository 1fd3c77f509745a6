// Deletes the old bases of a log, and the objects that no base needs. "Pruning" in
// docs/internals/formats/archive.md states the rules, and why they need no lock.
//
// Thread safety: not thread-safe, but any number of processes may prune one log at once.
//
// Limits: the memory is that of the names of the files that the bases list.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include "archive/catalog.h"
#include "beachdb/result.h"

namespace beachdb::archive {

// Says which bases are older than archive-keep. Both the system clock and the monotonic clock must
// show that, so that a jump of one of them deletes nothing.
struct ExpiryRule {
  std::uint64_t now_ms = 0;
  std::uint64_t keep_ms = 0;
  std::uint64_t newest_old_base = 0;  // see BaseAges::NewestOldBase
};

// One round of pruning.
class Pruner {
 public:
  static constexpr std::size_t kRecordsMax = 2;

  // The round keeps what a restore to any time within archive-keep needs.
  Pruner(const LogCatalog& catalog, const ExpiryRule& rule) : catalog_(catalog), rule_(rule) {}

  // Runs the round. After an error, another call continues it. A round deletes at most kRecordsMax
  // records, however often it is continued, and leaves their objects to the next round.
  Status Run();
  // Returns whether the round has left objects to the next one.
  bool leaves_objects() const { return leaves_objects_; }

 private:
  const LogCatalog catalog_;
  const ExpiryRule rule_;
  // The records that are still to be deleted. It is set once the other objects are done.
  std::optional<std::deque<std::uint64_t>> expired_;
  bool leaves_objects_ = false;
};

}  // namespace beachdb::archive
