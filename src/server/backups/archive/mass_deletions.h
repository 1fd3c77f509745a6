// Notices when clients delete far more keys than usual, however many commands they use. It keeps
// the cumulative sum of the deletions beyond an allowed rate (a CUSUM chart). A burst begins when
// that sum leaves zero, and ends when it returns there. "Events" in
// docs/internals/formats/archive.md states the numbers.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <vector>

#include "archive/catalog.h"
#include "archive/names.h"
#include "beachdb/result.h"
#include "server_base/slots.h"

namespace beachdb::archive {

// A burst is listed if the events of all shards together have this many keys.
inline constexpr std::uint64_t kMassDeletionKeys = 1000;

// Watches the batches of one log. The class is not thread-safe.
class DeletionWatch {
 public:
  explicit DeletionWatch(cluster::ShardNumber shard = cluster::kRootShard);

  // Notes a batch. A batch that is read again is ignored.
  void Add(std::uint64_t position, std::uint64_t time_ms, std::uint64_t deleted_keys);
  // Returns the events of the segment (after, last]. Each has the time and the position at which
  // its burst began, which may be in an earlier segment.
  std::vector<LogEvent> EventsOf(std::uint64_t after, std::uint64_t last) const;

 private:
  struct Report {
    std::uint64_t position = 0;  // of the batch that has made it due
    LogEvent event;
  };

  // Adds the keys to their minute, and returns the median of the minutes before it.
  double CountInMinute(std::uint64_t time_ms, std::uint64_t keys);

  double share_;  // of all slots
  // These fields describe the last batch with deletions.
  std::uint64_t position_ = 0;
  std::uint64_t time_ms_ = 0;
  std::uint64_t keys_of_minute_ = 0;
  std::array<std::uint64_t, 5> earlier_minutes_ = {};
  double excess_ = 0;
  LogEvent burst_;
  std::uint64_t reported_keys_ = 0;  // of `burst_`
  std::deque<Report> reports_;       // the newest ones, in case a segment is packed again
};

// Returns the bursts of a log in its order, each with its highest count.
Result<std::vector<LogEvent>> ReadDeletionBursts(const LogCatalog& catalog);

}  // namespace beachdb::archive
