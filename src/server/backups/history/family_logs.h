// Downloads the batches of a family, from its base to the end of the interval.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string_view>

#include "history/interval_plan.h"
#include "history/reading.h"
#include "history/remote_base.h"

namespace beachdb::history {

// One instant by the system clock, and by the clock of the expiry times.
struct Instant {
  std::uint64_t expiry_now_ms() const { return time_ms + static_cast<std::uint64_t>(lead_ms); }

  std::uint64_t time_ms = 0;
  std::int64_t lead_ms = 0;  // see server_base/clock_records.h
};

// Says where and when a batch was committed.
struct Commit {
  cluster::ShardNumber shard = 0;
  std::uint64_t position = 0;
  Instant at;
  bool is_in_interval = false;
};

// Receives a validated batch, whose bytes are valid during the call.
using BatchVisitor = std::function<Status(const Commit&, std::string_view batch)>;

// The ends of the interval in one log and its ancestors. A position stands for the time of the
// nearest batch in the interval. `from` is empty if the interval has no batch.
struct IntervalEnds {
  std::optional<Instant> from;
  Instant to;
};
using EndsByShard = std::map<cluster::ShardNumber, IntervalEnds>;

// Visits the batches of one log after the other, in the order of Family::logs.
Result<EndsByShard> ReadFamilyLogs(Reading& reading, const Family& family, const RemoteBase& base,
                                   const BatchVisitor& visit);

}  // namespace beachdb::history
