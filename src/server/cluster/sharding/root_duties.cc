#include "sharding/root_duties.h"

#include <optional>
#include <string>

#include <fmt/format.h>

#include "service/time_units.h"
#include "sharding/node_sender.h"

namespace beachdb::sharding {
namespace {

constexpr std::uint64_t kBalancerInterval = 500 * service::kMillisecond;

std::string DescribeStep(const cluster::ShardStep& step) {
  using enum cluster::ShardStep::What;
  if (step.what == kSplit) return "split";
  return fmt::format("{} node {}",
                     step.what == kAdd      ? "add a replica on"
                     : step.what == kRemove ? "remove the replica on"
                                            : "pass the leadership to",
                     cluster::IdText(step.node));
}

}  // namespace

BalancerOptions BalancerOptionsOf(const service::Settings& settings) {
  return {.shard_bytes_max = settings.shard_size, .replace_after_nanos = settings.replace_after};
}

void RootDuties::Advance() {
  cluster::ClusterNode& root = context_.root;
  if (root.status()->role != cluster::Role::kLeader) {
    round_at_ = 0;
    return;
  }
  const std::optional<cluster::SealRecord> seal = root.seal();
  if (!seal) return;
  if (!seal->is_retired && map_.IsRetired(cluster::kRootShard)) root.EmptyRoot();

  if (round_at_ == 0) {
    // A new leader may just have started, and must first hear all live nodes.
    balancer_ = {};
    round_at_ = map_.now() + ShardMap::kLiveNanos;
  }
  if (map_.now() < round_at_) return;
  round_at_ = map_.now() + kBalancerInterval;
  for (const cluster::ShardStep& step :
       balancer_.NextSteps(map_, BalancerOptionsOf(context_.service.settings))) {
    context_.service.logger.Info(
        fmt::format("the balancer asks shard {} to {}", step.shard, DescribeStep(step)));
    SendToLeader(root.links(), map_, step);
  }
  if (seal->is_retired) RemoveLeavingNodes();
}

// The root accepts one change at a time, so a round asks for only one.
void RootDuties::RemoveLeavingNodes() {
  cluster::ClusterNode& root = context_.root;
  const cluster::Membership members = root.members();
  if (!members.sharding) return;
  for (const cluster::NodeId node : members.sharding->banned) {
    if (members.Find(node) != nullptr) return root.RemoveMember(node);
  }
  cluster::ShardingSettings settings = *members.sharding;
  if (std::erase_if(settings.draining,
                    [&](cluster::NodeId node) { return members.Find(node) == nullptr; }) > 0)
    return root.ChangeSettings(*members.sharding, settings);
  for (const cluster::NodeId node : settings.draining) {
    if (IsDrained(map_, node)) return root.RemoveMember(node);
  }
}

}  // namespace beachdb::sharding
