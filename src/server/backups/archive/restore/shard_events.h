// Lists the events of a timeline, each with the state before it. The shards run their parts of
// FLUSHALL at slightly different times, so the events that one command has caused are joined.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "archive/restore/moment.h"
#include "archive/restore/shard_tree.h"
#include "net/network.h"
#include "server_base/slots.h"

namespace beachdb::archive {

struct TimelineEvent {
  LogEvent first;  // the earliest part, with the keys of all parts
  cluster::ShardNumber shard = cluster::kRootShard;          // of that part
  std::map<cluster::ShardNumber, std::uint64_t> parts = {};  // the position of each part
  // The state before the event, if it can be restored. It is a time only if damage has hidden the
  // position of some shard.
  std::optional<Moment> before = {};
};

struct TimelineEvents {
  std::vector<TimelineEvent> events;  // oldest first
  bool has_older = false;
  std::vector<std::string> warnings;
};

// Mass deletions have a limit of their own, so that they never displace a flush.
struct EventLimits {
  std::size_t events = 100;
  std::size_t mass_deletions = 10;
};

// Merges the events of the logs by their times, but keeps the order of each log. Events count as
// one command if they have the same kind and different slots, and occur within the default deadline
// of a request. The function does not set `before`.
std::vector<TimelineEvent> JoinEventsOfShards(
    const std::map<cluster::ShardNumber, std::vector<LogEvent>>& shards);

// Returns the newest events of a timeline, which need not be sharded. Each shard without a part in
// an event costs one search of time_search.h.
Result<TimelineEvents> ListTimelineEvents(objects::ObjectStore& store, net::Network& network,
                                          const ShardTree& tree, EventLimits limits);

}  // namespace beachdb::archive
