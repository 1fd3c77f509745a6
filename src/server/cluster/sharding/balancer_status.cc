// Describes the shards for operators, and explains their problems.
#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "sharding/balancer.h"
#include "sharding/balancer_survey.h"

namespace beachdb::sharding {
namespace {

using cluster::NodeId;
using cluster::ReplicaReport;
using cluster::ShardingStatus;
using cluster::ShardMember;
using cluster::ShardNumber;

constexpr std::uint64_t kStatusNanosPerMs = 1'000'000;

// Collects statements about shards, and joins the shards that have the same one.
class ShardStatements {
 public:
  // The text completes a sentence whose subject is one shard.
  template <typename... Args>
  void Add(ShardNumber shard, fmt::format_string<Args...> format, Args&&... args) {
    std::string text = fmt::format(format, std::forward<Args>(args)...);
    auto found = std::ranges::find(statements_, text, &Statement::text);
    if (found == statements_.end()) found = statements_.insert(found, {std::move(text), {}});
    found->shards.push_back(shard);
  }

  std::vector<std::string> Sentences() const {
    std::vector<std::string> sentences;
    sentences.reserve(statements_.size());
    for (const auto& [text, shards] : statements_) {
      sentences.push_back(fmt::format("{} {} {}",
                                      shards.size() == 1 ? "Shard" : "Each of the shards",
                                      fmt::join(shards, ", "), text));
    }
    return sentences;
  }

 private:
  struct Statement {
    std::string text;
    std::vector<ShardNumber> shards;
  };

  std::vector<Statement> statements_;
};

void ExplainMissingLeader(const Survey& survey, const ShardMap::Shard& shard,
                          ShardStatements& problems) {
  std::size_t reachable = 0;
  for (const ShardMember& member : shard.members)
    reachable +=
        member.voter && survey.IsLive(member.node) && !survey.IsLost(shard, member) ? 1 : 0;
  const std::size_t voters = VoterCount(shard);
  if (shard.members.empty()) {
    problems.Add(shard.number,
                 "has no replica that this node hears of, so its slots are unavailable. A split "
                 "takes a moment to create them. If this lasts, start the missing members and "
                 "check their free space. A shard whose replicas are all lost needs a restore.");
  } else if (shard.unheard_leader != 0) {
    problems.Add(shard.number,
                 "has a leader that this node does not hear, so its slots are unavailable here. If "
                 "this lasts, check the network, and send clients to another node.");
  } else if (reachable <= voters / 2) {
    problems.Add(
        shard.number,
        "has no quorum: this node reaches {} of its {} voters and needs {}, so its slots "
        "are unavailable. Start the missing members or repair the network. Only if they "
        "are lost for good, run `beach cluster remove ID --force` for each, or `beach "
        "cluster recover DIR --lost IDS` if the root has no quorum either. Then run `beach "
        "cluster recover DIR --shard N` on the most recent survivor, which can lose "
        "acknowledged writes.",
        reachable, voters, voters / 2 + 1);
  } else {
    problems.Add(shard.number,
                 "has no leader, although this node reaches {} of its {} voters. An election "
                 "normally takes less than a second. If this lasts, check the disks and the links "
                 "of these members.",
                 reachable, voters);
  }
}

void ExplainMember(const Survey& survey, const ShardMap::Shard& shard, const ShardMember& member,
                   ShardStatements& problems) {
  const ShardMap& map = survey.map();
  const ReplicaReport* replica = map.ReportOf(shard, member);
  const auto add = [&](std::string_view text) {
    problems.Add(shard.number, "has a replica on {} that {}", survey.NameOf(member.node), text);
  };
  if (survey.IsLost(shard, member)) {
    add(replica->state == ReplicaReport::State::kDeleted ||
                replica->condition == cluster::Condition::kRemoved
            ? "is missing from its disk. The balancer replaces it while the shard has a quorum."
            : "is damaged, or differs from the others. The balancer replaces it while the shard "
              "has a quorum. Check the disk and the memory of that member.");
  } else if (!member.voter) {
    if (survey.OutageNanos(shard, member) < Survey::kStalledNanos) return;
    add("is new and makes no progress. Check the disk and the network of that member. The balancer "
        "starts again after replace-after, on another node if there is one.");
  } else if (!survey.IsLive(member.node)) {
    add("is silent. Start that member or repair the network, and stop no other member until then. "
        "After replace-after, the balancer replaces the replica if another node can take it.");
  } else if (replica == nullptr || replica->state == ReplicaReport::State::kEmpty) {
    add("has no data yet. Wait for it before you stop another member. If this lasts, check the "
        "free space of that member.");
  } else if (replica->condition != cluster::Condition::kFit &&
             !(replica->condition == cluster::Condition::kNoLeader && shard.leader == 0)) {
    const cluster::ConditionTraits& traits = cluster::TraitsOf(replica->condition);
    add(fmt::format("{}. {}", traits.description, traits.remedy));
  }
}

// Returns the number of replicas that a shard can have when the draining nodes have left.
std::size_t ReplicasAfterDraining(const Survey& survey) {
  return std::min(survey.replicas_wanted(), survey.staying_nodes().size());
}

// Returns whether the shard needs another replica that no node can take.
bool LacksNodeForReplica(const Survey& survey, const ShardMap::Shard& shard) {
  const std::size_t wanted = ReplicasAfterDraining(survey);
  return survey.UsableCount(shard) < wanted && shard.members.size() <= survey.replicas_wanted() &&
         survey.MovesOf(shard, 0, 0).empty() && survey.MovesThatFreeMemoryFor(shard).empty();
}

void ExplainReplicaCount(const Survey& survey, const ShardMap::Shard& shard,
                         ShardStatements& problems) {
  const std::size_t wanted = ReplicasAfterDraining(survey);
  if (LacksNodeForReplica(survey, shard)) {
    problems.Add(shard.number,
                 "needs another replica, but no other member that its leader reaches has the "
                 "memory and the free space for it. Start a new node with --cluster join, "
                 "enlarge a disk, or raise the option memory.");
  } else if (VoterCount(shard) < wanted) {
    problems.Add(shard.number,
                 "has only {} of {} voters. The balancer adds the others. Wait for them before you "
                 "stop a member.",
                 VoterCount(shard), wanted);
  }
}

std::vector<std::string> ProblemsOfShards(const Survey& survey) {
  const ShardMap& map = survey.map();
  ShardStatements problems;
  for (const ShardMap::Shard* shard : survey.leaves()) {
    if (shard->leader == 0) ExplainMissingLeader(survey, *shard, problems);
  }
  for (const auto& [number, shard] : map.shards()) {
    if (shard.is_sealed) {
      if (map.now() - shard.sealed_since < 2 * ShardMap::kRetirementNanos) continue;
      problems.Add(number,
                   "has split, but its children have not both started. The split continues when a "
                   "majority of its members is running and has free space.");
      continue;
    }
    for (const ShardMember& member : shard.members) ExplainMember(survey, shard, member, problems);
    if (shard.leader != 0) ExplainReplicaCount(survey, shard, problems);
  }
  return problems.Sentences();
}

std::vector<std::string> AdviceOnShards(const Survey& survey) {
  if (!survey.map().settings().balances) {
    return {
        "The balancer is off, so shards neither split nor move to new nodes. It still replaces "
        "lost replicas and drains nodes. `beach cluster balance on` starts it again."};
  }
  ShardStatements advice;
  for (const ShardMap::Shard* shard : survey.ShardsToSplit()) {
    if (!survey.IsPurged(*shard)) continue;
    if (const Status limits = survey.CheckOptionalSplit(*shard); !limits.ok())
      advice.Add(shard->number, "{}", limits.error().message());
  }
  for (const ShardNumber shard : ShardsWhosePurgeWaits(survey.map(), survey.options())) {
    advice.Add(shard,
               "keeps the keys of its sibling until the balancer has moved one of the two, because "
               "a member lacks the space to purge both. No action is needed.");
  }
  return advice.Sentences();
}

std::uint64_t CountBlockedShards(const Survey& survey) {
  std::set<ShardNumber> blocked;
  for (const ShardMap::Shard* shard : survey.leaves()) {
    if (shard->leader != 0 && LacksNodeForReplica(survey, *shard)) blocked.insert(shard->number);
  }
  if (!survey.map().settings().balances) return blocked.size();
  for (const ShardMap::Shard* shard : survey.ShardsToSplit()) {
    if (survey.IsPurged(*shard) && !survey.CheckOptionalSplit(*shard).ok())
      blocked.insert(shard->number);
  }
  return blocked.size();
}

bool IsBalanced(const Survey& survey) {
  const ShardMap& map = survey.map();
  for (const auto& [id, node] : map.nodes()) {
    if (!node.live && survey.IsUsableNode(id)) return false;  // It will return or be replaced.
  }
  for (const auto& [number, shard] : map.shards()) {
    if (!survey.IsSettled(shard) || !survey.IsPurged(shard) ||
        shard.members.size() > survey.replicas_wanted())
      return false;
    for (const ShardMember& member : shard.members) {
      if (survey.IsLive(member.node) && !survey.IsWorking(shard, member)) return false;
    }
  }
  return Balancer().NextSteps(map, survey.options()).empty();
}

}  // namespace

ShardingStatus DescribeShards(const ShardMap& map, const BalancerOptions& options) {
  const Survey survey(map, options);
  ShardingStatus status{.self = map.self(),
                        .settings = map.settings(),
                        .is_balanced = IsBalanced(survey),
                        .blocked_shards = CountBlockedShards(survey),
                        .problems = ProblemsOfShards(survey),
                        .advice = AdviceOnShards(survey)};
  for (const auto& [id, node] : map.nodes()) {
    if (!node.is_member) continue;
    status.nodes.push_back({.id = id,
                            .addresses = node.addresses,
                            .live = node.live,
                            .silent_ms = (map.now() - node.heard_at) / kStatusNanosPerMs,
                            .report = node.report});
  }
  for (const auto& [number, shard] : map.shards()) {
    status.shards.push_back({.number = number,
                             .leader = shard.leader,
                             .term = shard.term,
                             .revision = shard.revision,
                             .members = shard.members,
                             .is_sealed = shard.is_sealed,
                             .master = shard.master});
  }
  std::ranges::stable_sort(status.shards, {}, [](const ShardingStatus::Shard& shard) {
    return cluster::SlotsOf(shard.number).first;
  });
  return status;
}

}  // namespace beachdb::sharding
