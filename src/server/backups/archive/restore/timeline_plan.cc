#include "archive/restore/timeline_plan.h"

#include <algorithm>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "archive/restore/shard_tree.h"
#include "archive/shard_logs.h"
#include "base/hash.h"
#include "base/try.h"
#include "base/utc_time.h"

namespace beachdb::archive {
namespace {

using cluster::ShardNumber;

// Plans the restore of the last state in a shard's own log.
Result<RestorePlan> PlanEndOfShard(const ShardTree& tree, ShardNumber shard) {
  const LogSurvey* const log = tree.Find(shard);
  if (log == nullptr)
    return Error(Code::kBusy, fmt::format("the log of shard {} was not listed: try again", shard));
  return PlanRestore({log, 1}, {}, UINT64_MAX).WithContext(fmt::format("shard {}: ", shard));
}

// Lets the plan start from a base up to the number `base_max` if it has one, and adds the plans of
// the ancestors' logs that this base continues.
Status ChooseStart(const ShardTree& tree, std::uint64_t base_max, RestorePlan& plan) {
  const std::uint64_t newest = std::min(plan.base.number, base_max);
  for (const BaseSummary& base : plan.survey.bases) {
    if (base.number >= plan.range.first_base && base.number <= newest) plan.base = base;
  }
  if (!plan.base.is_inherited) return OkStatus();
  const ShardNumber shard = ShardOfLog(plan.survey.description.id);
  ASSIGN_OR_RETURN(RestorePlan parent, PlanEndOfShard(tree, cluster::ParentOf(shard)));
  RETURN_IF_ERROR(ChooseStart(tree, base_max, parent));
  // The surveys are made one after the other, so the parent's own one may be older.
  if (parent.range.gap || parent.range.to_ms < plan.base.time_ms)
    return Error(Code::kBusy,
                 fmt::format("the parent of shard {} has just split: try again", shard));
  plan.parent = std::make_shared<const RestorePlan>(std::move(parent));
  return OkStatus();
}

Status AddShardsAtTime(const ShardTree& tree, std::uint64_t time_ms, TimelinePlan& plan) {
  for (const ShardNumber leaf : tree.Leaves()) {
    const std::vector<Occurrence> places = tree.OccurrencesOf(leaf, time_ms);
    if (places.size() > 1) return AmbiguousTime(time_ms);
    if (places.empty() || places.front().range == nullptr) {
      return Error(Code::kInvalidArgument,
                   fmt::format("{} is inside a gap of shard {}: see beach backup list",
                               TimeText(time_ms), leaf));
    }
    plan.shards[ShardOfLog(places.front().log->description.id)] =
        PlanOccurrence(places.front(), time_ms);
  }
  DropDescendants(plan.shards);
  return OkStatus();
}

Status AddShardsAtPosition(const ShardTree& tree, const ArchivePosition& position,
                           TimelinePlan& plan) {
  for (const auto& [shard, last] : position.shards) {
    const LogSurvey* const log = tree.Find(shard);
    if (log == nullptr) {
      return Error(Code::kInvalidArgument,
                   fmt::format("timeline {} has no log of shard {}: see beach backup list",
                               TimelineText(position.timeline), shard));
    }
    ASSIGN_OR_RETURN(plan.shards[shard], PlanPosition(*log, last));
  }
  return OkStatus();
}

// `source` is the nearest ancestor that has a base, or 0.
Status AddLatestShards(const ShardTree& tree, ShardNumber shard, ShardNumber source,
                       TimelinePlan& plan) {
  if (const LogSurvey* log = tree.Find(shard); log != nullptr && !log->bases.empty())
    source = shard;
  if (tree.HasSplit(shard)) {
    RETURN_IF_ERROR(AddLatestShards(tree, cluster::LowerChildOf(shard), source, plan));
    return AddLatestShards(tree, cluster::UpperChildOf(shard), source, plan);
  }
  // The caller has found a time at which all slots are covered, so there is a source.
  ASSIGN_OR_RETURN(RestorePlan latest, PlanEndOfShard(tree, source));
  if (source != shard) {
    plan.lacks_writes = true;
    plan.warnings.push_back(
        fmt::format("shard {} has no usable base, so it is restored from shard {}, and its writes "
                    "after {} are lost",
                    shard, source, TimeText(latest.range.to_ms)));
  }
  plan.shards[shard] = std::move(latest);
  return OkStatus();
}

Status AddShardsOfBackup(std::span<const LogSurvey> logs, const BaseSummary& backup,
                         TimelinePlan& plan) {
  plan.layout = backup.sharded->layout;
  plan.replicas = backup.sharded->replicas;
  plan.backup = backup.number;
  for (const ShardBase& shard : backup.sharded->shards) {
    const Result<FoundShardBase> found = FindShardBase(logs, plan.timeline, backup, shard);
    if (!found.ok())
      return Error(Code::kCorruption, found.error().message() + "; choose another one with --id");
    RestorePlan& one = plan.shards[shard.shard];
    one.survey = *found->log;
    one.base = *found->base;
    one.range = RangeOfBase(one.survey, one.base);
  }
  return OkStatus();
}

// Returns the plan of a timeline that is not sharded, or one for the summary of a sharded timeline.
Result<RestorePlan> ChooseTimeline(std::span<const LogSurvey> logs, const RestoreRequest& request,
                                   std::uint64_t now_ms) {
  const std::vector<LogSurvey> summaries = SummarizeTimelines(logs);
  // A summary has neither the positions nor the bases of the shards.
  if (request.position || (request.base && request.time_ms)) {
    const RestoreRequest general{request.time_ms,
                                 request.position ? request.position->timeline : request.timeline};
    Result<RestorePlan> plan = PlanRestore(summaries, general, now_ms);
    if (plan.ok() && ShardTree(logs, plan->survey.description.id.timeline).is_sharded())
      return plan;
  }
  return PlanRestore(summaries, request, now_ms);
}

}  // namespace

std::uint64_t TimelinePlan::Fingerprint() const {
  std::string text = TimelineText(timeline);
  for (const auto& [shard, plan] : shards) {
    const std::uint64_t head = plan.survey.head ? plan.survey.head->last.position : 0;
    text += fmt::format(
        " {}:{}", shard,
        plan.until_ms.value_or(plan.until_position.value_or(backup ? plan.base.time_ms : head)));
  }
  return Hash64(text);
}

Result<TimelinePlan> PlanTimeline(std::span<const LogSurvey> logs, const RestoreRequest& request,
                                  std::uint64_t now_ms) {
  ASSIGN_OR_RETURN(RestorePlan chosen, ChooseTimeline(logs, request, now_ms));
  TimelinePlan plan;
  plan.timeline = chosen.survey.description.id.timeline;
  plan.end_ms = chosen.survey.end_ms();
  plan.warnings = chosen.warnings;
  plan.lacks_writes = chosen.lacks_writes;
  if (chosen.base.sharded) {
    RETURN_IF_ERROR(AddShardsOfBackup(logs, chosen.base, plan));
    return plan;
  }
  const ShardTree tree(logs, plan.timeline);
  if (!tree.is_sharded()) {
    plan.shards[cluster::kRootShard] = std::move(chosen);
    return plan;
  }
  if (request.base && !request.has_moment()) {
    return Error(Code::kInvalidArgument, fmt::format("timeline {} is sharded, and each shard has "
                                                     "its own bases: use --at, alone or with --id",
                                                     TimelineText(plan.timeline)));
  }
  RETURN_IF_ERROR(request.position  ? AddShardsAtPosition(tree, *request.position, plan)
                  : request.time_ms ? AddShardsAtTime(tree, *request.time_ms, plan)
                                    : AddLatestShards(tree, cluster::kRootShard, 0, plan));
  for (auto& [shard, one] : plan.shards)
    RETURN_IF_ERROR(ChooseStart(tree, request.base.value_or(UINT64_MAX), one));
  if (plan.shards.contains(cluster::kRootShard)) return plan;
  if (const LogDescription* const settings = tree.FindSettings()) {
    plan.layout = settings->layout;
    plan.replicas = settings->replicas;
    return plan;
  }
  return Error(
      Code::kCorruption,
      fmt::format("the hashed databases of timeline {} are unknown, because all descriptions of "
                  "its shards are lost: get one of them back, or restore a time before the "
                  "cluster was sharded",
                  TimelineText(plan.timeline)));
}

}  // namespace beachdb::archive
