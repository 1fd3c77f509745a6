// The facts that the balancer, its guidance for operators and its status derive from the map: which
// replicas count, how large the shards are, and where there is space for them.
//
// Thread safety: not thread-safe. Lifetime: the map must not change while a survey exists.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "beachdb/result.h"
#include "sharding/balancer.h"
#include "sharding/shard_map.h"

namespace beachdb::sharding {

class Survey {
 public:
  using Shard = ShardMap::Shard;

  // A snapshot or a split that has not advanced for this long no longer occupies its nodes.
  static constexpr std::uint64_t kStalledNanos = 30'000'000'000;

  struct Move {
    const Shard* shard = nullptr;
    cluster::NodeId from = 0;
    cluster::NodeId to = 0;
  };

  Survey(const ShardMap& map, const BalancerOptions& options);

  const ShardMap& map() const { return map_; }
  const BalancerOptions& options() const { return options_; }
  const std::vector<const Shard*>& leaves() const { return leaves_; }  // the unsealed shards
  // Returns the members of the root that are not draining.
  const std::vector<cluster::NodeId>& staying_nodes() const { return staying_nodes_; }
  // Returns the number of replicas of a shard. A draining node counts until it has left the root.
  std::size_t replicas_wanted() const { return replicas_wanted_; }

  bool IsLive(cluster::NodeId node) const;
  // Returns 0 for a live node, and the largest number for one that has left the cluster.
  std::uint64_t SilentNanos(cluster::NodeId node) const;
  // Returns whether the node is a member that is neither draining nor silent for replace-after.
  bool IsUsableNode(cluster::NodeId node) const;
  // Returns whether the node is usable, live, and has no disk problem that its replicas report.
  bool AcceptsReplicas(cluster::NodeId node) const;
  // Returns whether the node accepts replicas, and has the memory and the space for this one.
  bool CanAdd(const Shard& shard, cluster::NodeId node) const;
  // Returns when a new replica on the node was given up after replace-after, or 0 if that has not
  // happened recently.
  std::uint64_t FailedAt(cluster::NodeId node) const;
  // Returns how many more replicas the node's memory allows.
  std::uint64_t SpareReplicas(cluster::NodeId node) const;
  const std::string& ZoneOf(cluster::NodeId node) const;

  // Returns whether the replica is deleted or diverged, so that it can never work again.
  bool IsLost(const Shard& shard, const cluster::ShardMember& member) const;
  std::uint64_t OutageNanos(const Shard& shard, const cluster::ShardMember& member) const {
    return map_.outages().NanosOf(shard.number, member.node);
  }
  // Returns whether the replica is not lost, is on a usable node, and has worked or made progress
  // within replace-after.
  bool IsUsable(const Shard& shard, const cluster::ShardMember& member) const;
  // Returns whether the member is a live voter with data, so that a quorum can rely on it.
  bool IsWorking(const Shard& shard, const cluster::ShardMember& member) const;
  std::size_t UsableCount(const Shard& shard) const;
  std::size_t WorkingCount(const Shard& shard) const;
  // Returns whether the working voters are still a majority without the member on that node.
  bool KeepsQuorumWithout(const Shard& shard, cluster::NodeId node) const;
  // REQUIRES: the member's replica has reported.
  cluster::LeaderRank RankOf(const Shard& shard, const cluster::ShardMember& member) const;
  // Returns whether a working voter other than the leader has links to all working voters.
  bool HasSuccessor(const Shard& shard) const;
  // Returns the number of zones of the usable members, without `from` and with `to`. Either of them
  // may be 0.
  std::size_t ZonesAfter(const Shard& shard, cluster::NodeId from, cluster::NodeId to) const;

  // Returns whether the shard has a leader and a retired parent, so that its members may change.
  bool MayChange(const Shard& shard) const;
  // Returns whether the shard may change, and has neither a learner nor a change in progress.
  bool IsSettled(const Shard& shard) const;
  // Returns whether the shard is settled, and has just the wanted replicas, all usable and working.
  // The replica on the node `except` need not work.
  bool IsSound(const Shard& shard, cluster::NodeId except = 0) const;
  bool IsPurged(const Shard& shard) const;

  // Returns the median size of the shard's replicas, which does not depend on who leads.
  std::uint64_t BytesOf(const Shard& shard) const { return bytes_.at(shard.number); }
  // Returns the free space that a node needs to take a replica of the shard.
  std::uint64_t BytesToAdd(const Shard& shard) const { return BytesOf(shard) / 4 * 5; }
  // Returns what the shard adds to the node's load. That is its size after any purge, scaled from
  // the node's disk to one of the mean size, and at least 1 GiB.
  std::uint64_t WeightOf(const Shard& shard, cluster::NodeId node) const;

  // Returns whether the new node can take the replica from the leader. If `from` is 0, the move
  // only adds a replica. Otherwise it gives one up, so the new node must also have links to all
  // working voters, hear as many nodes as the old one, and not have failed recently.
  bool Allows(const Move& move) const;
  // Returns the allowed moves away from `from` that leave the shard in at least `zones` zones.
  std::vector<Move> MovesOf(const Shard& shard, cluster::NodeId from, std::size_t zones) const;
  // Returns the nodes that lack only the memory for a replica of the shard.
  std::vector<cluster::NodeId> NodesWithoutMemoryFor(const Shard& shard) const;
  // Returns the moves of other shards that would free that memory.
  std::vector<Move> MovesThatFreeMemoryFor(const Shard& shard) const;

  // Returns the shards that should split, whether or not they can now.
  std::vector<const Shard*> ShardsToSplit() const;
  // Returns how many more shards the number of nodes calls for.
  std::size_t MissingShards() const;
  bool IsTooLarge(const Shard& shard) const;
  // Returns an error if a limit on shards, memory or space forbids the split. Its message completes
  // a sentence whose subject is the shard, and adds the remedy.
  Status CheckSplitLimits(const Shard& shard) const;

  // Works like CheckSplitLimits for a split that the balancer chooses, after `splits` others.
  // Shards never merge, so the memory must also suffice for the repairs after the loss of a node or
  // a zone.
  Status CheckOptionalSplit(const Shard& shard, std::size_t splits = 0) const;

  // Returns whether the node holds the shard and its sibling, and lacks the space to purge both.
  bool IsCramped(const Shard& shard, cluster::NodeId node) const;
  // Returns the moves that would take the shard from a cramped node to one without its sibling.
  std::vector<Move> SeparationsOf(const Shard& shard) const;
  // Returns null if the sibling has split.
  const Shard* SiblingOf(const Shard& shard) const;

  // Returns a phrase such as "member 0123456789abcdef (host:7379)".
  std::string NameOf(cluster::NodeId node) const;

 private:
  bool ReachesWorkingVoters(const Shard& shard, cluster::NodeId node) const;
  // Works like CanAdd, but ignores the memory.
  bool HasSpaceFor(const Shard& shard, cluster::NodeId node) const;
  std::uint64_t ParentBytesOf(const Shard& shard) const;

  const ShardMap& map_;
  const BalancerOptions options_;
  std::vector<const Shard*> leaves_;
  std::vector<cluster::NodeId> staying_nodes_;
  std::size_t replicas_wanted_ = 0;
  const double mean_disk_bytes_;
  std::map<cluster::ShardNumber, std::uint64_t> bytes_;
  std::map<cluster::NodeId, std::uint64_t> replica_counts_;
  std::vector<cluster::NodeId> accepting_nodes_;  // sorted
};

std::size_t VoterCount(const ShardMap::Shard& shard);

}  // namespace beachdb::sharding
