#include "sharding/shard_admin.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/strings.h"
#include "base/try.h"
#include "beachdb/db.h"
#include "replication/membership/admin_calls.h"
#include "replication/shards/shard_changes.h"
#include "service/errors.h"
#include "sharding/node_removal.h"
#include "sharding/node_sender.h"
#include "sharding/open_replica.h"
#include "sharding/shares.h"

namespace beachdb::sharding {
namespace {

using cluster::IdText;
using cluster::NodeId;
using cluster::ResolveMember;
using service::InvalidArgument;

Status CheckMemberCanShard(const cluster::MemberStatus& status, std::uint64_t database_bytes) {
  const std::string name = IdText(status.member.id);
  if (!status.live || !status.member.voter || !status.report) {
    return InvalidArgument(fmt::format(
        "node {} is silent or is not a voter yet; wait for it, or remove it, and then try again",
        name));
  }
  const cluster::ConditionTraits& traits = cluster::TraitsOf(status.report->condition());
  if (traits.verdict > cluster::Verdict::kCatchingUp)
    return InvalidArgument(fmt::format("node {} {}. {}", name, traits.description, traits.remedy));
  // The two children stop sharing their files while they delete each other's keys.
  const std::uint64_t needed = database_bytes / 2 * 3;
  if (status.report->health && status.report->health->free_bytes < needed) {
    return InvalidArgument(
        fmt::format("node {} has {} of free space, but the first split needs {}; enlarge its disk",
                    name, FormatBytes(status.report->health->free_bytes), FormatBytes(needed)));
  }
  return OkStatus();
}

}  // namespace

Result<std::string> ShardAdmin::Run() {
  using enum cluster::ShardingRequest::What;
  if (request_.what == kShard) return Shard();
  if (call_.map() == nullptr)
    return InvalidArgument("this cluster is not sharded; first run: beach cluster shard");
  if (request_.what == kTransfer) return Transfer();
  if (request_.what == kSplit) return Split();
  if (request_.what == kMove) return Move();
  if (request_.what == kBalance) return Balance();
  const NodeRemoval removal(context_, request_, call_);
  if (request_.what == kReplace) return removal.Replace();
  return request_.what == kCancelRemoval ? removal.Cancel() : removal.Remove();
}

Result<ShardAdmin::Progress> ShardAdmin::Follow(const ShardMap& map,
                                                const Result<Guidance>& guidance) {
  RETURN_IF_ERROR(guidance);
  if (guidance->step) {
    SendToLeader(context_.root.links(), map, *guidance->step);
    context_.root.links().Flush();
  }
  return Progress{guidance->is_done, ObstacleIn(map, request_.shard)};
}

// ---- turning sharding on ------------------------------------------------------------------------

Status ShardAdmin::CheckBeforeSharding() const {
  const service::Settings& settings = context_.service.settings;
  if (ReplicasMax(settings) < 2) {
    return InvalidArgument(fmt::format(
        "each replica of a shard needs {} of the option memory; restart all nodes with at least {}",
        FormatBytes(kMemoryPerReplicaMin), FormatBytes(2 * kMemoryPerReplicaMin)));
  }
  const std::shared_ptr<const cluster::ClusterStatus> status = context_.root.status();
  if (status->leader == 0 || status->members.empty())
    return service::TryAgain("this node has no leader; see: beach cluster status");
  const std::shared_ptr<Db> db = context_.service.shard().db.Current();
  const std::uint64_t bytes = cluster::SizeOfDatabase(*db);
  for (const cluster::MemberStatus& member : status->members)
    RETURN_IF_ERROR(CheckMemberCanShard(member, bytes));
  return OkStatus();
}

Result<std::string> ShardAdmin::Shard() {
  cluster::ClusterNode& root = context_.root;
  if (!request_.layout.is_valid()) return InvalidArgument("expected a layout of 16 databases");
  const bool was_sharded = root.members().sharding.has_value();
  if (!was_sharded) RETURN_IF_ERROR(CheckBeforeSharding());
  RETURN_IF_ERROR(call_.Await(kRepeatRequest, [&]() -> Result<Progress> {
    const std::optional<cluster::ShardingSettings> settings = root.members().sharding;
    if (!settings) {
      // The leader decides with the same check, but does not report its reason.
      RETURN_IF_ERROR(cluster::CheckDataAllowsSharding(*context_.service.shard().db.Current(),
                                                       request_.layout));
      root.BeginSharding(request_.layout);
      return Progress{.obstacle = "the leader has not begun, because it does not hear all members"};
    }
    if (settings->layout == request_.layout) return Progress{.is_done = true};
    return InvalidArgument(
        "this cluster is already sharded with other hashed databases, which cannot change; see: "
        "beach cluster status");
  }));
  RETURN_IF_ERROR(call_.Await(kContinuesByItself, [&]() -> Result<Progress> {
    const std::shared_ptr<const ShardMap> map = call_.map();
    const std::optional<cluster::SealRecord> seal = root.seal();
    if (map == nullptr || !seal) return Progress{.obstacle = "the root has not been sealed"};
    return Progress{seal->is_retired, map->IsRetired(cluster::kRootShard)
                                          ? "the root has not been emptied"
                                          : ObstacleIn(*map, cluster::kRootShard)};
  }));
  if (was_sharded) return std::string("The cluster is already sharded with these databases.");
  return fmt::format(
      "The cluster is sharded, with up to {} replicas of each shard. The balancer now splits and "
      "spreads the shards.",
      root.members().sharding.value_or(cluster::ShardingSettings()).replicas);
}

// ---- overriding the balancer --------------------------------------------------------------------

Result<std::string> ShardAdmin::Split() {
  const cluster::ShardNumber shard = request_.shard;
  if (call_.map()->IsRetired(shard)) return fmt::format("Shard {} has already split.", shard);
  RETURN_IF_ERROR(call_.Await(kRepeatRequest, [&] {
    const std::shared_ptr<const ShardMap> map = call_.map();
    return Follow(*map, GuideSplit(*map, shard));
  }));
  return fmt::format("Shard {} has split into the shards {} and {}.", shard,
                     cluster::LowerChildOf(shard), cluster::UpperChildOf(shard));
}

Result<std::string> ShardAdmin::Move() {
  ASSIGN_OR_RETURN(const NodeId from, ResolveMember(context_.root.members(), request_.from));
  ASSIGN_OR_RETURN(const NodeId to, ResolveMember(context_.root.members(), request_.to));
  if (from == to) return InvalidArgument("a move needs two different members");
  const std::shared_ptr<const ShardMap> first = call_.map();
  // A repeated request finds the new replica as a surplus member, or finds the move complete.
  const ShardMap::Shard* const shard = first->FindShard(request_.shard);
  const bool has_begun = shard != nullptr && shard->Find(to) != nullptr &&
                         (shard->Find(from) == nullptr || !shard->Find(to)->voter ||
                          shard->members.size() > first->settings().replicas);
  if (!has_begun) RETURN_IF_ERROR(CheckMove(*first, request_.shard, from, to));
  RETURN_IF_ERROR(call_.Await(kRepeatRequest, [&] {
    const std::shared_ptr<const ShardMap> map = call_.map();
    return Follow(*map, GuideMove(*map, request_.shard, from, to));
  }));
  return fmt::format(
      "Shard {} has a replica on node {}, and none on node {}.{}", request_.shard, IdText(to),
      IdText(from),
      first->settings().balances
          ? " The balancer may move it again, unless you run: beach cluster balance off"
          : "");
}

Result<std::string> ShardAdmin::Balance() {
  RETURN_IF_ERROR(call_.CatchUpWithRoot());
  RETURN_IF_ERROR(call_.ChangeSettings([this](cluster::ShardingSettings& settings) {
    settings.balances = request_.on;
    return OkStatus();
  }));
  return std::string(
      request_.on ? "The balancer is on."
                  : "The balancer is off. It still replaces lost replicas and drains nodes.");
}

Result<std::vector<cluster::ShardNumber>> ShardAdmin::TransferShards(NodeId to) {
  const std::shared_ptr<const ShardMap> first = call_.map();
  if (const ShardMap::Node* const node = first->FindNode(to); node != nullptr && !node->live)
    return InvalidArgument(fmt::format("node {} cannot lead: it is silent", IdText(to)));
  const auto may_lead = [to](const ShardMap::Shard& shard) {
    const cluster::ShardMember* const member = shard.Find(to);
    return to == 0 || shard.members.empty() || (member != nullptr && member->voter);
  };
  const Error no_such_shard = InvalidArgument(fmt::format(
      "there is no shard {}{}; see: beach cluster status", request_.shard,
      to != 0 ? fmt::format(" in which node {} is a voter", IdText(to)) : std::string()));
  std::map<cluster::ShardNumber, NodeId> former_leaders;
  // A shard stays done once it has had its new leader, because the balancer may change that.
  std::set<cluster::ShardNumber> done;
  std::vector<cluster::ShardNumber> shards;
  RETURN_IF_ERROR(call_.Await(kRepeatRequest, [&]() -> Result<Progress> {
    const std::shared_ptr<const ShardMap> map = call_.map();
    Progress progress{.is_done = true};
    shards.clear();  // They may split or move meanwhile.
    for (const auto& [number, shard] : map->shards()) {
      if (shard.is_sealed || (request_.shard != 0 && request_.shard != number) || !may_lead(shard))
        continue;
      shards.push_back(number);
      if (shard.leader != 0) {
        const NodeId former = former_leaders.try_emplace(number, shard.leader).first->second;
        if (to != 0 ? shard.leader == to : shard.leader != former) done.insert(number);
      }
      if (done.contains(number)) continue;
      SendToLeader(context_.root.links(), *map,
                   {cluster::ShardStep::What::kTransfer, number, to, shard.revision});
      progress = {.obstacle = fmt::format("shard {} has not elected the new leader", number)};
    }
    context_.root.links().Flush();
    if (request_.shard != 0 && shards.empty()) return no_such_shard;
    return progress;
  }));
  return shards;
}

Result<std::string> ShardAdmin::Transfer() {
  const auto transfer_root = [this] {
    return context_.root.Administer({.what = cluster::AdminRequest::What::kTransfer,
                                     .target = request_.to,
                                     .is_abandoned = request_.is_abandoned});
  };
  if (request_.shard == cluster::kRootShard) return transfer_root();
  ASSIGN_OR_RETURN(const NodeId to, request_.to.empty()
                                        ? NodeId{0}
                                        : ResolveMember(context_.root.members(), request_.to));
  ASSIGN_OR_RETURN(const std::vector<cluster::ShardNumber> shards, TransferShards(to));
  std::vector<std::string> groups;
  if (request_.shard == 0) {
    RETURN_IF_ERROR(transfer_root());
    groups.emplace_back("the root");
  }
  if (!shards.empty())
    groups.push_back(
        fmt::format("shard{} {}", shards.size() == 1 ? "" : "s", fmt::join(shards, ", ")));
  return fmt::format(
      "The leadership of {} has passed to {}.{}", fmt::join(groups, " and "),
      to != 0 ? "node " + IdText(to) : std::string("another voter"),
      call_.map()->settings().balances && !shards.empty()
          ? " The balancer may transfer it again, unless you run: beach cluster balance off"
          : "");
}

}  // namespace beachdb::sharding
