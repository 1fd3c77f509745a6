// Checks the invariants of sharding while a test runs, from the entries that the nodes apply and
// from the reports that they send. A violation fails the test, and names its rule:
//
//   1. A shard runs no command after its seal, and its children begin only after that seal.
//   2. A shard stores strings only under keys of its own slots.
//   3. All replicas of a child start with the same records, at the position and time of the seal.
//   4. A parent retires only after both children have their data on a majority.
//   6. A node creates each generation of a replica at most once.
//   8. Each change of the members raises their revision, which is a new member's generation.
//
// Only clients can observe the other two rules: no foreign key is returned (5), and no write runs
// twice (7). shard_contents.h has the checks of the final state.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "raft_store/entry.h"
#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {

class ShardInvariants {
 public:
  explicit ShardInvariants(SimCluster& sim) : sim_(sim) {}

  // Checks an entry when the first node has applied it.
  void CheckEntry(ShardNumber shard, const cluster::LogEntry& entry);
  // Checks the records of a child if the entry is its first. REQUIRES: node `i` has just applied
  // the entry, and this is its applier's thread.
  void CheckStartOfChild(int i, ShardNumber shard, const cluster::LogEntry& entry);
  // Records an offline recovery, which changes the shard's members and moves its log on.
  void NoteRecovery(ShardNumber shard, const cluster::Membership& members) {
    begun_.insert(shard);
    members_.insert_or_assign(shard, AppliedMembers{members, sim_.NowMs()});
  }
  // Checks the node's latest report of its own replicas.
  void CheckReport(int i);

  const cluster::Layout& layout() const { return layout_; }
  bool IsSealed(ShardNumber shard) const { return seals_.contains(shard); }
  bool IsRetired(ShardNumber shard) const { return retired_.contains(shard); }
  // Returns the shards that have no seal, in the order of their slots.
  std::vector<ShardNumber> Leaves(ShardNumber below = kRootShard) const;
  // Returns the members after the latest change that any node has applied, or null if the shard
  // still has its first members.
  const cluster::Membership* LatestMembers(ShardNumber shard) const;
  std::size_t splits() const { return seals_.size(); }
  std::uint64_t member_changes() const { return member_changes_; }

 private:
  struct AppliedSeal {
    std::uint64_t index;
    std::uint64_t time_ms;
    bool is_emptied = false;
  };
  struct AppliedMembers {
    cluster::Membership members;
    std::uint64_t at_ms;
  };

  void CheckAncestry(ShardNumber shard, const cluster::LogEntry& entry);
  void CheckMembers(ShardNumber shard, const cluster::LogEntry& entry);
  void CheckData(ShardNumber shard, const cluster::LogEntry& entry);
  void CheckOwnership(ShardNumber shard, std::string_view batch);
  void CheckRetirement(ShardNumber parent);
  void Report(int rule, const std::string& finding);

  SimCluster& sim_;
  cluster::Layout layout_;
  std::map<ShardNumber, AppliedSeal> seals_;
  std::map<ShardNumber, AppliedMembers> members_;
  std::set<ShardNumber> begun_;  // the shards that have applied an entry
  std::set<ShardNumber> retired_;
  std::map<ShardNumber, std::map<std::string, std::uint64_t>> first_records_;
  std::map<std::pair<cluster::NodeId, ShardNumber>, cluster::ReplicaReport> reported_;
  std::uint64_t member_changes_ = 0;
  std::set<int> violated_;
};

// Returns the report of the node that has made the status, or null if the status has none.
const cluster::ShardsReport* OwnReportIn(const cluster::ShardingStatus& status);
std::string DirectoryOfShard(ShardNumber shard);

}  // namespace beachdb::cluster_test
