#include "history/change_summary.h"

#include <algorithm>
#include <map>
#include <string_view>
#include <variant>

#include "archive/batch_events.h"
#include "archive/restore/shard_tree.h"
#include "base/try.h"
#include "format/file_names.h"
#include "history/catalog_replay.h"
#include "history/change_counter.h"
#include "history/key_replay.h"

namespace beachdb::history {
namespace {

// The positions of the first and the last counted change in each log.
struct ChangedPositions {
  std::uint64_t first = 0;
  std::uint64_t last = 0;
  std::uint64_t first_ms = 0;
};
using ChangedLogs = std::map<cluster::ShardNumber, ChangedPositions>;

void NoteChange(const Commit& commit, ChangedLogs& logs) {
  ChangedPositions& positions = logs[commit.shard];
  if (positions.first == 0) positions = {.first = commit.position, .first_ms = commit.at.time_ms};
  positions.last = commit.position;
}

// Notes the batch if it is the first flush of its shard and of that shard's ancestors.
Status NoteFirstFlush(const Commit& commit, std::string_view batch, ChangedLogs& first_flushes) {
  if (std::ranges::any_of(first_flushes, [&commit](const auto& log) {
        return log.first == commit.shard || cluster::DescendsFrom(commit.shard, log.first);
      }))
    return OkStatus();
  ASSIGN_OR_RETURN(const std::vector<archive::LogEvent> events, archive::EventsOfBatch(batch));
  if (!events.empty() && events.front().kind != archive::LogEventKind::kRangeDelete)
    NoteChange(commit, first_flushes);
  return OkStatus();
}

bool BeginsWithFlush(const ChangedLogs& changed, const ChangedLogs& first_flushes,
                     std::uint64_t first_ms) {
  return std::ranges::any_of(first_flushes, [&](const auto& flush) {
    const auto log = changed.find(flush.first);
    return log != changed.end() && log->second.first == flush.second.first &&
           log->second.first_ms == first_ms;
  });
}

// Returns the interval from just before the first change of each shard to its last one. In a shard
// without changes, it covers the flushes, which may have deleted indexes and receipts.
Interval BoundsOf(const ChangedLogs& changed, const ChangedLogs& flushed,
                  const IntervalPlan& plan) {
  archive::ArchivePosition from{plan.to->timeline};
  archive::ArchivePosition to = from;
  const auto has_changed = [&](cluster::ShardNumber log) { return changed.contains(log); };
  const auto is_final = [&](cluster::ShardNumber log) {
    return std::ranges::none_of(
        changed, [log](const auto& other) { return cluster::DescendsFrom(other.first, log); });
  };
  for (const Family& family : plan.families) {
    for (const FinalShard& shard : family.shards) {
      const auto first = std::ranges::find_if(shard.logs, has_changed);
      if (first == shard.logs.end()) {
        // The empty interval at a base needs no segment.
        const cluster::ShardNumber own = shard.logs.back();
        const std::uint64_t base = family.logs.at(own).to->base.position;
        from.shards[own] = flushed.contains(own) ? flushed.at(own).first - 1 : base;
        to.shards[own] = flushed.contains(own) ? flushed.at(own).last : base;
        continue;
      }
      from.shards[*first] = changed.at(*first).first - 1;
      // A position cannot list both a shard and its descendant, so a child without changes stands
      // for its half of the parent.
      const auto last = std::find_if(first, shard.logs.end(), is_final);
      if (last == shard.logs.end()) continue;
      to.shards[*last] =
          has_changed(*last) ? changed.at(*last).last : family.logs.at(*last).start.position;
    }
  }
  return {from, to};
}

Result<Interval> ChooseInterval(Reading& reading, const ChangeQuery& query) {
  if (query.from) return Interval{*query.from, query.to};
  if (query.to && std::holds_alternative<archive::ArchivePosition>(*query.to))
    return Error(Code::kInvalidArgument, "--to is a position, so --from is required");
  ASSIGN_OR_RETURN(const archive::TimelinePlan plan, reading.Plan(query.to));
  const std::uint64_t end_ms = query.to ? std::get<std::uint64_t>(*query.to) : plan.end_ms;
  std::uint64_t begin_ms = end_ms;
  for (const archive::LogSurvey& log : archive::SummarizeTimelines(reading.logs())) {
    if (log.description.id.timeline != plan.timeline) continue;
    for (const archive::RestorableRange& range : log.ranges) {
      if (range.from_ms > end_ms) continue;
      const std::uint64_t reached_ms = range.gap ? std::min(end_ms, range.to_ms) : end_ms;
      begin_ms = reached_ms - std::min(kDefaultIntervalMs, reached_ms - range.from_ms);
    }
  }
  if (reading.Plan(begin_ms).ok()) return Interval{begin_ms, query.to};
  // That time can be ambiguous after a step of the clock, but the position of a base never is.
  archive::ArchivePosition bases{plan.timeline};
  for (const auto& [shard, one] : plan.shards) bases.shards[shard] = one.base.position;
  return Interval{bases, query.to};
}

Result<ChangeSummary> CountChanges(Reading& reading, const ChangeQuery& query,
                                   const std::string& folder) {
  const KeyMatcher matcher(query.filter);
  ASSIGN_OR_RETURN(const Interval interval, ChooseInterval(reading, query));
  ASSIGN_OR_RETURN(const IntervalPlan plan, PlanInterval(reading, interval, matcher));
  ChangeCounter counter(query, plan.to->timeline);
  ChangedLogs changed;
  const auto count = [&](const Commit& commit, std::string_view key, Effect effect) {
    ++reading.progress.keys;
    if (effect > Effect::kDeleted || effect != query.only.value_or(effect)) return OkStatus();
    counter.Add(commit, key, effect);
    NoteChange(commit, changed);
    return OkStatus();
  };
  ChangedLogs flushed;
  ChangedLogs first_flushes;
  const auto note_flush = [&](const Commit& commit, std::string_view batch) -> Status {
    if (!commit.is_in_interval) return OkStatus();
    if (FlushesCatalog(batch)) NoteChange(commit, flushed);
    return NoteFirstFlush(commit, batch, first_flushes);
  };
  for (const Family& family : plan.families) {
    RETURN_IF_ERROR(WithScratchDirectory(reading.source(), folder, [&]() -> Status {
      ASSIGN_OR_RETURN(const RemoteBase base, RemoteBase::Open(reading, family, matcher));
      KeyReplay replay(reading, family, base, matcher, folder, types::ScanValues::kSkip);
      RETURN_IF_ERROR(replay.Run(count, note_flush));
      if (replay.has_writes_at_start()) reading.Warn(kWritesAtStart);
      return OkStatus();
    }));
    reading.progress.shards_done += family.shards.size();
  }
  ChangeSummary summary = counter.Summary();
  summary.coverage = reading.coverage();
  if (changed.empty()) return summary;
  summary.bounds_only_flush =
      !query.to && BeginsWithFlush(changed, first_flushes, summary.total.first_ms);
  summary.bounds = summary.bounds_only_flush ? BoundsOf(first_flushes, {}, plan)
                                             : BoundsOf(changed, flushed, plan);
  return summary;
}

}  // namespace

Result<ChangeSummary> SummarizeChanges(const Source& source, const ChangeQuery& query,
                                       const std::string& scratch_directory) {
  ChangeSummary summary;
  RETURN_IF_ERROR(WithScratchDirectory(source, scratch_directory, [&]() -> Status {
    Reading reading(source);
    RETURN_IF_ERROR(reading.Start());
    ASSIGN_OR_RETURN(summary, CountChanges(reading, query, JoinPath(scratch_directory, "family")));
    return OkStatus();
  }));
  return summary;
}

}  // namespace beachdb::history
