#include "sharding/balancer.h"

#include <algorithm>

#include "sharding/balancer_round.h"
#include "sharding/balancer_survey.h"

namespace beachdb::sharding {
namespace {

// A step that the map does not show after this time was lost or refused. Even if it arrives later,
// it cannot take effect in addition to another change of the members, because it names a revision.
constexpr std::uint64_t kStepTimeoutNanos = 5'000'000'000;

}  // namespace

bool Balancer::IsShown(const ShardMap& map, const Started& started) {
  const cluster::ShardStep& step = started.step;
  const ShardMap::Shard* shard = map.FindShard(step.shard);
  if (shard == nullptr || shard->is_sealed || shard->revision != step.revision) return true;
  const bool moves_leadership =
      step.what == cluster::ShardStep::What::kTransfer || step.node == started.leader;
  return moves_leadership && shard->leader != 0 && shard->leader != started.leader;
}

std::vector<cluster::ShardStep> Balancer::NextSteps(const ShardMap& map,
                                                    const BalancerOptions& options) {
  const Survey survey(map, options);
  std::erase_if(started_, [&](const auto& entry) {
    return IsShown(map, entry.second) || map.now() - entry.second.at >= kStepTimeoutNanos;
  });
  std::erase_if(sources_, [&](const auto& entry) {
    const ShardMap::Shard* shard = map.FindShard(entry.first);
    return shard == nullptr || shard->Find(entry.second) == nullptr ||
           (shard->members.size() <= survey.replicas_wanted() && !started_.contains(entry.first));
  });
  std::vector<cluster::ShardStep> started;
  started.reserve(started_.size());
  for (const auto& [number, entry] : started_) started.push_back(entry.step);

  std::vector<cluster::ShardStep> steps = RunBalancerRound(survey, started, sources_);
  for (const cluster::ShardStep& step : steps)
    started_[step.shard] = {step, map.now(), map.FindShard(step.shard)->leader};
  return steps;
}

std::vector<cluster::ShardNumber> ShardsWhosePurgeWaits(const ShardMap& map,
                                                        const BalancerOptions& options) {
  std::vector<cluster::ShardNumber> waiting;
  if (!map.settings().balances) return waiting;
  const Survey survey(map, options);
  const auto is_being_separated = [&](const ShardMap::Shard& shard) {
    const bool is_cramped = std::ranges::any_of(
        shard.members, [&](const auto& member) { return survey.IsCramped(shard, member.node); });
    return is_cramped && (shard.members.size() > survey.replicas_wanted() ||
                          !survey.SeparationsOf(shard).empty());
  };
  for (const ShardMap::Shard* shard : survey.leaves()) {
    const ShardMap::Shard* sibling = survey.SiblingOf(*shard);
    if (sibling != nullptr && (is_being_separated(*shard) || is_being_separated(*sibling)))
      waiting.push_back(shard->number);
  }
  return waiting;
}

}  // namespace beachdb::sharding
