// Decides which changes the shards need. The decisions depend only on the map and the options, so
// any node can continue the work of another. The rules, in the order of their urgency, are:
//
// 1. Remove a member whose replica is lost, or a learner that makes no progress.
// 2. Add a replica to a shard that has too few usable ones, or that could be in more zones. A
//    replica stops being usable when it has not worked for replace-after (outages.h).
// 3. Remove a surplus voter, or a draining one if every other node has a replica.
// 4. Split the widest shard while there are too few shards, and any shard that is too large, but
//    leave enough memory for repairs.
// 5. Add a replica on a node whose replicas fill less of its disk. Rule 3 then completes the move.
// 6. Even out the leaderships, among voters that rank no worse (server_base/leader_choice.h).
//
// ShardingSettings::balances switches off rules 4 to 6 and the moves between zones. Repairs and
// draining continue. No rule removes a voter that the quorum needs.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "beachdb/result.h"
#include "server_base/shard_status.h"
#include "sharding/shard_map.h"

namespace beachdb::sharding {

struct BalancerOptions {
  std::uint64_t shard_bytes_max = std::uint64_t{64} << 30;  // the option shard-size
  std::uint64_t replace_after_nanos = 600'000'000'000;      // the option replace-after
};

// Remembers the steps that it has started until the reports show them, so that it neither repeats
// nor contradicts them. Only the root's leader runs it. Thread safety: not thread-safe.
class Balancer {
 public:
  // Returns the steps to start now, at most one for each shard. Send each to its shard's leader
  // once. If a step has no effect within a few seconds, a later round decides again. Call this
  // about once per second, or more often.
  std::vector<cluster::ShardStep> NextSteps(const ShardMap& map, const BalancerOptions& options);

 private:
  struct Started {
    cluster::ShardStep step;
    std::uint64_t at = 0;
    cluster::NodeId leader = 0;  // of the shard at that time
  };

  static bool IsShown(const ShardMap& map, const Started& started);

  std::map<cluster::ShardNumber, Started> started_;
  // For each move that this balancer has begun, the node that gives up its replica.
  std::map<cluster::ShardNumber, cluster::NodeId> sources_;
};

// Returns the shards whose purge must wait, because the balancer is about to separate them from
// their siblings on a node that lacks the space for both. Each node evaluates this for itself.
std::vector<cluster::ShardNumber> ShardsWhosePurgeWaits(const ShardMap& map,
                                                        const BalancerOptions& options);

// Returns the status for operators, with the problems and their remedies.
cluster::ShardingStatus DescribeShards(const ShardMap& map, const BalancerOptions& options);

// The functions below guide an operator's request on any node. Call one repeatedly until the
// request is done, and send each step that it returns to the shard's leader. A repeated step does
// no harm, because it names a revision. An error says why the request is refused.
struct Guidance {
  bool is_done = false;
  std::optional<cluster::ShardStep> step = {};  // If there is none, the caller waits.
};

// The split is done when the shard is retired. The caller checks first that the shard exists.
Result<Guidance> GuideSplit(const ShardMap& map, cluster::ShardNumber shard);
// Returns an error unless a move can begin. Call it once, before GuideMove.
Status CheckMove(const ShardMap& map, cluster::ShardNumber shard, cluster::NodeId from,
                 cluster::NodeId to);
Result<Guidance> GuideMove(const ShardMap& map, cluster::ShardNumber shard, cluster::NodeId from,
                           cluster::NodeId to);
// Returns an error if the other nodes lack the space or the memory for the node's replicas, or if
// the root or one of the node's shards would have no live majority without it.
Status CheckDrain(const ShardMap& map, cluster::NodeId node);
// Returns whether no shard needs the node any more, so that it may be removed from the root.
bool IsDrained(const ShardMap& map, cluster::NodeId node);

}  // namespace beachdb::sharding
