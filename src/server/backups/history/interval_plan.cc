#include "history/interval_plan.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "archive/restore/shard_tree.h"
#include "archive/shard_logs.h"
#include "base/try.h"
#include "base/utc_time.h"

namespace beachdb::history {
namespace {

using cluster::ShardNumber;

ShardNumber ShardOfPlan(const archive::RestorePlan& plan) {
  return archive::ShardOfLog(plan.survey.description.id);
}

std::optional<std::uint64_t> TimeOf(const std::optional<archive::Moment>& moment) {
  const std::uint64_t* const time_ms = moment ? std::get_if<std::uint64_t>(&*moment) : nullptr;
  return time_ms != nullptr ? std::optional(*time_ms) : std::nullopt;
}

// Returns the plan whose slots overlap those of the shard, or nullptr.
const archive::RestorePlan* FindOverlap(const archive::TimelinePlan& plan, ShardNumber shard) {
  for (const auto& [other, found] : plan.shards) {
    if (cluster::SlotsOf(other).Overlaps(cluster::SlotsOf(shard))) return &found;
  }
  return nullptr;
}

// Returns the shards whose logs lead from the base of `from` to `to`.
Result<std::vector<ShardNumber>> FindLineage(const archive::RestorePlan& from,
                                             const archive::RestorePlan& to) {
  if (ShardOfPlan(to) == ShardOfPlan(from)
          ? to.base.position < from.base.position
          : !cluster::DescendsFrom(ShardOfPlan(to), ShardOfPlan(from))) {
    return ReversedInterval();
  }
  std::vector<ShardNumber> shards = {ShardOfPlan(to)};
  while (shards.front() != ShardOfPlan(PlanWithFiles(from)))
    shards.insert(shards.begin(), cluster::ParentOf(shards.front()));
  return shards;
}

Status AddFinalShard(const archive::ShardTree& tree, const cluster::Layout& layout,
                     ShardNumber final_shard, const archive::RestorePlan& from,
                     const archive::RestorePlan& to, Family& family) {
  ASSIGN_OR_RETURN(const std::vector<ShardNumber> lineage, FindLineage(from, to));
  std::uint64_t reached_ms = 0;
  for (const ShardNumber shard : lineage) {
    const archive::LogSurvey* const log = tree.Find(shard);
    const bool is_first = shard == lineage.front();
    if (log == nullptr || log->bases.empty() || (!is_first && !log->bases.front().is_inherited))
      return GapInInterval(reached_ms);
    const archive::BaseSummary& start = is_first ? PlanWithFiles(from).base : log->bases.front();
    const archive::RestorableRange& range = archive::RangeOfBase(*log, start);
    const bool is_last = shard == lineage.back();
    if (range.gap && (!is_last || to.base.position > *range.gap)) return GapInInterval(range.to_ms);
    reached_ms = range.to_ms;

    LogSpan& span =
        family.logs.emplace(shard, LogSpan{log, start, Ownership(layout)}).first->second;
    span.owner.Add(final_shard);
    span.precedes_interval = cluster::DescendsFrom(ShardOfPlan(from), shard);
    if (shard == ShardOfPlan(from)) span.from = &from;
    if (is_last) span.to = &to;
  }
  family.shards.push_back({Ownership(layout), lineage});
  family.shards.back().owner.Add(final_shard);
  return OkStatus();
}

Result<IntervalPlan> PlanEnds(Reading& reading, const Interval& interval) {
  if (TimeOf(interval.from) > TimeOf(interval.to).value_or(UINT64_MAX)) return ReversedInterval();
  ASSIGN_OR_RETURN(auto from, reading.Plan(interval.from).WithContext("--from: "));
  ASSIGN_OR_RETURN(auto to, reading.Plan(interval.to).WithContext("--to: "));
  if (from.timeline != to.timeline) {
    return Error(
        Code::kInvalidArgument,
        fmt::format("the interval starts in timeline {} and ends in timeline {}: choose "
                    "one of them with --timeline",
                    archive::TimelineText(from.timeline), archive::TimelineText(to.timeline)));
  }
  return IntervalPlan{std::make_unique<archive::TimelinePlan>(std::move(from)),
                      std::make_unique<archive::TimelinePlan>(std::move(to)),
                      {}};
}

// Returns whether a position omits a part of the shard that can hold a matching key.
bool OmitsMatches(const archive::TimelinePlan& plan, const KeyMatcher& matcher,
                  ShardNumber shard = cluster::kRootShard) {
  if (!plan.layout || plan.shards.contains(shard)) return false;
  if (FindOverlap(plan, shard) != nullptr) {
    return OmitsMatches(plan, matcher, cluster::LowerChildOf(shard)) ||
           OmitsMatches(plan, matcher, cluster::UpperChildOf(shard));
  }
  Ownership omitted(*plan.layout);
  omitted.Add(shard);
  return matcher.MayMatch(omitted);
}

}  // namespace

const archive::RestorePlan& PlanWithFiles(const archive::RestorePlan& plan) {
  return plan.parent ? PlanWithFiles(*plan.parent) : plan;
}

Error ReversedInterval() {
  return {Code::kInvalidArgument, "--from is after --to: give the earlier moment to --from"};
}

Error GapInInterval(std::uint64_t begin_ms) {
  return {Code::kInvalidArgument,
          fmt::format("the archive has a gap after {}, and lacks the writes in it: choose --from "
                      "and --to on one side of the gap, which beach backup list shows",
                      TimeText(begin_ms))};
}

Result<IntervalPlan> PlanInterval(Reading& reading, const Interval& interval,
                                  const KeyMatcher& matcher) {
  ASSIGN_OR_RETURN(IntervalPlan plan, PlanEnds(reading, interval));
  const archive::ShardTree tree(reading.logs(), plan.to->timeline);
  const cluster::Layout layout = plan.to->layout.value_or(cluster::Layout());
  std::map<std::pair<ShardNumber, std::uint64_t>, Family> by_base;
  std::size_t shards = 0;
  for (const auto& [shard, to] : plan.to->shards) {
    Ownership owner(layout);
    owner.Add(shard);
    const archive::RestorePlan* const from = FindOverlap(*plan.from, shard);
    if (from == nullptr || !matcher.MayMatch(owner)) continue;
    const archive::RestorePlan& files = PlanWithFiles(*from);
    Family& family = by_base[{ShardOfPlan(files), files.base.number}];
    RETURN_IF_ERROR(AddFinalShard(tree, layout, shard, *from, to, family));
    family.from_ms = TimeOf(interval.from);
    family.to_ms = TimeOf(interval.to);
    ++shards;
  }
  if (shards == 0) {
    return Error(Code::kInvalidArgument,
                 "no shard that --from and --to both list can hold such a key: check the key, or "
                 "give times instead of positions");
  }
  if (OmitsMatches(*plan.from, matcher) || OmitsMatches(*plan.to, matcher)) {
    RETURN_IF_ERROR(reading.NoteIncomplete(
        "a position lists only some shards, so the keys of the others are left out: give times, "
        "or the positions that beach backup changes prints"));
  }
  for (auto& entry : by_base) plan.families.push_back(std::move(entry.second));
  reading.progress.shards = shards;
  return plan;
}

}  // namespace beachdb::history
