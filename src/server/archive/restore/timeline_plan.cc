#include "archive/restore/timeline_plan.h"

#include <memory>
#include <utility>

#include <fmt/format.h>

#include "archive/restore/shard_tree.h"
#include "archive/restore/time_text.h"
#include "archive/shard_logs.h"
#include "base/hash.h"
#include "base/try.h"

namespace beachdb::archive {
namespace {

using cluster::ShardNumber;

// Plans the restore of one shard's log, and of the ancestors' logs that it continues.
Result<RestorePlan> PlanShard(const ShardTree& tree, ShardNumber shard,
                              std::optional<std::uint64_t> time_ms) {
  const LogSurvey* const log = tree.Find(shard);
  if (log == nullptr)
    return Error(Code::kBusy, fmt::format("the log of shard {} was not listed: try again", shard));
  ASSIGN_OR_RETURN(RestorePlan plan, PlanRestore({log, 1}, {.time_ms = time_ms}, UINT64_MAX)
                                         .WithContext(fmt::format("shard {}: ", shard)));
  if (!plan.base.is_inherited) return plan;
  ASSIGN_OR_RETURN(RestorePlan parent, PlanShard(tree, cluster::ParentOf(shard), std::nullopt));
  // The surveys are made one after the other, so the parent's own one may be older.
  if (parent.range.gap || parent.range.to_ms < plan.base.time_ms)
    return Error(Code::kBusy,
                 fmt::format("the parent of shard {} has just split: try again", shard));
  plan.parent = std::make_shared<const RestorePlan>(std::move(parent));
  return plan;
}

// REQUIRES: the tree covers the shard at that time.
Status AddShardsAt(const ShardTree& tree, ShardNumber shard, std::uint64_t time_ms,
                   TimelinePlan& plan) {
  if (tree.HasSplit(shard) && tree.Covers(cluster::LowerChildOf(shard), time_ms) &&
      tree.Covers(cluster::UpperChildOf(shard), time_ms)) {
    RETURN_IF_ERROR(AddShardsAt(tree, cluster::LowerChildOf(shard), time_ms, plan));
    return AddShardsAt(tree, cluster::UpperChildOf(shard), time_ms, plan);
  }
  ASSIGN_OR_RETURN(plan.shards[shard], PlanShard(tree, shard, time_ms));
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
  ASSIGN_OR_RETURN(RestorePlan latest, PlanShard(tree, source, std::nullopt));
  if (source != shard) {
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

}  // namespace

std::uint64_t TimelinePlan::Fingerprint() const {
  std::string text = TimelineText(timeline);
  for (const auto& [shard, plan] : shards) {
    const std::uint64_t head = plan.survey.head ? plan.survey.head->last.position : 0;
    text += fmt::format(" {}:{}", shard, plan.until_ms.value_or(backup ? plan.base.time_ms : head));
  }
  return Hash64(text);
}

Result<TimelinePlan> PlanTimeline(std::span<const LogSurvey> logs, const RestoreRequest& request,
                                  std::uint64_t now_ms) {
  ASSIGN_OR_RETURN(RestorePlan chosen, PlanRestore(SummarizeTimelines(logs), request, now_ms));
  TimelinePlan plan;
  plan.timeline = chosen.survey.description.id.timeline;
  plan.end_ms = chosen.survey.end_ms();
  plan.warnings = chosen.warnings;
  if (chosen.base.sharded) {
    RETURN_IF_ERROR(AddShardsOfBackup(logs, chosen.base, plan));
    return plan;
  }
  const ShardTree tree(logs, plan.timeline);
  if (!tree.is_sharded()) {
    plan.shards[cluster::kRootShard] = std::move(chosen);
    return plan;
  }
  if (request.base) {
    return Error(
        Code::kInvalidArgument,
        fmt::format(
            "timeline {} is sharded, and each shard has its own bases: use --at instead of --id",
            TimelineText(plan.timeline)));
  }
  RETURN_IF_ERROR(request.time_ms ? AddShardsAt(tree, cluster::kRootShard, *request.time_ms, plan)
                                  : AddLatestShards(tree, cluster::kRootShard, 0, plan));
  for (const auto& [shard, one] : plan.shards) {
    for (const std::string& warning : one.warnings)
      plan.warnings.push_back(fmt::format("shard {}: {}", shard, warning));
  }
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
