#include "reports/stop_safety.h"

#include <algorithm>
#include <cstddef>
#include <optional>

#include "reports/shard_facts.h"
#include "server_base/condition.h"

namespace beachdb::service {
namespace {

// Counts the voters of one Raft group.
class VoterTally {
 public:
  explicit VoterTally(cluster::NodeId self) : self_(self) {}

  // `condition` is nullopt if the voter is silent or has no valid data.
  void Add(cluster::NodeId node, std::optional<cluster::Condition> condition) {
    ++voters_;
    if (node == self_) {
      has_self_ = true;
    } else if (condition && VerdictOf(*condition) <= cluster::Verdict::kDegraded) {
      ++working_others_;
    }
  }

  bool CanSpareSelf(std::size_t voters_wanted) const {
    return !has_self_ || working_others_ > voters_ / 2 ||
           working_others_ + 1 >= std::max(voters_, voters_wanted);
  }

 private:
  const cluster::NodeId self_;
  bool has_self_ = false;
  std::size_t voters_ = 0;
  std::size_t working_others_ = 0;
};

bool RootCanSpareSelf(const cluster::ClusterStatus& root) {
  VoterTally tally(root.self);
  for (const cluster::MemberStatus& one : root.members) {
    if (!one.member.voter) continue;
    tally.Add(one.member.id,
              one.live && one.report ? std::optional(one.report->condition()) : std::nullopt);
  }
  return tally.CanSpareSelf(root.members.size());
}

bool ShardCanSpareSelf(const cluster::ShardingStatus& status, const ShardFacts& facts) {
  VoterTally tally(status.self);
  for (const ReplicaFacts& one : facts.replicas) {
    if (!one.member.voter) continue;
    tally.Add(one.member.node,
              one.state == "live" ? std::optional(one.report->condition) : std::nullopt);
  }
  return tally.CanSpareSelf(std::min<std::size_t>(status.settings.replicas, status.nodes.size()));
}

}  // namespace

bool IsSafeToStop(const cluster::ClusterStatus& root, const cluster::ShardingStatus* sharding) {
  if (!RootCanSpareSelf(root)) return false;
  return sharding == nullptr ||
         std::ranges::all_of(FactsOfShards(*sharding), [sharding](const ShardFacts& facts) {
           return facts.shard->is_sealed || ShardCanSpareSelf(*sharding, facts);
         });
}

}  // namespace beachdb::service
