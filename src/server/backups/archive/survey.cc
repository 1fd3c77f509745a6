#include "archive/survey.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "archive/listed_ranges.h"
#include "archive/shard_logs.h"
#include "base/try.h"
#include "raft_store/entry.h"

namespace beachdb::archive {
namespace {

// A survey gives up looking for a readable head after this many damaged segments.
constexpr int kDamagedHeadsMax = 16;

// Returns the object that was read. A damaged one becomes nullopt and a problem of the survey.
template <typename Object>
Result<std::optional<Object>> NoteIfDamaged(Result<std::optional<Object>> read, std::string name,
                                            LogSurvey& survey) {
  if (read.ok() || read.error().code() != Code::kCorruption) return read;
  if (std::ranges::count(survey.problems, name, &ObjectProblem::object) == 0)
    survey.problems.push_back({std::move(name), read.error().message()});
  return std::optional<Object>();
}

BaseSummary SummaryOfBase(const BaseRecord& record) {
  BaseSummary summary{.number = record.number,
                      .position = record.position,
                      .time_ms = record.time_ms,
                      .segment = record.segment,
                      .files = record.files.size(),
                      .bytes = record.bytes(),
                      .is_inherited = IsInherited(record),
                      .sharded = record.sharded};
  const ShardList list = record.sharded.value_or(ShardList());
  for (const ShardBase& shard : list.shards) {
    summary.files += shard.files;
    summary.bytes += shard.bytes;
    summary.new_bytes += shard.new_bytes;
  }
  for (const BaseFile& file : record.files) {
    if (file.folder.number == record.number) summary.new_bytes += file.size;
  }
  return summary;
}

Status SurveyBases(const LogCatalog& catalog, LogSurvey& survey) {
  ASSIGN_OR_RETURN(const BaseNumbers numbers, catalog.ListBases());
  if (!numbers.ignored.empty()) {
    const std::string name = BaseName(catalog.log(), numbers.usable.front() - 1);
    survey.problems.push_back({name, name + ": it is missing, so the bases before it are ignored"});
  }
  for (const std::uint64_t number : numbers.usable) {
    ASSIGN_OR_RETURN(
        const std::optional<BaseRecord> record,
        NoteIfDamaged(catalog.ReadBase(number), BaseName(catalog.log(), number), survey));
    if (record) survey.bases.push_back(SummaryOfBase(*record));
  }
  return OkStatus();
}

void OmitIncompleteBases(LogId log, std::span<const MissingPiece> pieces, LogSurvey& survey) {
  for (const MissingPiece& piece : pieces) {
    const auto base = std::ranges::find(survey.bases, piece.base, &BaseSummary::number);
    if (piece.log != log || base == survey.bases.end()) continue;
    survey.bases.erase(base);
    survey.problems.push_back(
        {piece.name,
         fmt::format("{}: it is missing, so base {} cannot be restored", piece.name, piece.base)});
  }
}

// Gives an inherited base its time, or omits it.
Status SurveyParent(const LogCatalog& catalog, const MissingObjects& missing, LogSurvey& survey) {
  if (survey.bases.empty() || !survey.bases.front().is_inherited) return OkStatus();
  BaseSummary& base = survey.bases.front();
  ASSIGN_OR_RETURN(const LogSurvey parent,
                   SurveyLog(LogCatalog(catalog.store(), ParentLogOf(catalog.log())), missing));
  const bool is_open = parent.head && !parent.ranges.empty() && !parent.ranges.back().gap;
  const bool has_seal =
      parent.head && cluster::StartOfChild(parent.head->last.position).index >= base.position;
  if (is_open && has_seal) {
    base.time_ms = parent.EndOf(parent.ranges.back());
    survey.inherited_from_ms = parent.latest_from_ms();
  } else {
    // The parent of a restored shard has no log in this timeline.
    const bool has_log = parent.head || !parent.description.database.empty();
    survey.awaits_parent = (has_log && !has_seal) || parent.awaits_parent;
    survey.bases.erase(survey.bases.begin());
  }
  return OkStatus();
}

Status SurveyHead(const LogCatalog& catalog, LogSurvey& survey) {
  const std::uint64_t from = survey.bases.empty() ? 0 : survey.bases.back().segment;
  ASSIGN_OR_RETURN(survey.last_segment, catalog.LastSegment(from));
  if (!survey.last_segment && from > 0) {
    ASSIGN_OR_RETURN(survey.last_segment, catalog.LastSegment(0));
  }
  std::optional<std::uint64_t> after = survey.last_segment;
  for (int tries = 0; after && tries < kDamagedHeadsMax; ++tries) {
    ASSIGN_OR_RETURN(survey.head, NoteIfDamaged(catalog.ReadHeader(*after),
                                                SegmentName(catalog.log(), *after), survey));
    if (survey.head || *after == 0) break;
    ASSIGN_OR_RETURN(after, catalog.LastSegment(0, *after - 1));
  }
  return OkStatus();
}

// Returns the gaps at which a restore must stop. Those are the gaps of the survey, and a loss after
// the head, for which a server that leaves its timeline creates only the event.
Result<std::vector<SegmentHeader>> SurveyGaps(const LogCatalog& catalog,
                                              std::span<const SegmentHole> holes,
                                              LogSurvey& survey) {
  if (survey.bases.empty() || !survey.last_segment) return survey.gaps;
  std::set<std::uint64_t> starts;
  if (survey.head && survey.head->is_gap()) starts.insert(survey.head->after.position);
  for (const SegmentHole& hole : holes) {
    if (hole.log == catalog.log()) starts.insert(hole.after);
  }
  ObjectLister lister = catalog.Events();
  for (;;) {
    ASSIGN_OR_RETURN(const std::optional<objects::ObjectInfo> object, lister.Next());
    if (!object) break;
    const std::optional<LogEvent> event = ParseEventName(catalog.log(), object->name);
    if (event && event->kind == LogEventKind::kGap) starts.insert(event->position);
  }
  const BaseSummary& oldest = survey.bases.front();
  for (const std::uint64_t after : starts) {
    if (after < oldest.segment || after > *survey.last_segment) continue;
    ASSIGN_OR_RETURN(
        const std::optional<SegmentHeader> header,
        NoteIfDamaged(catalog.ReadHeader(after), SegmentName(catalog.log(), after), survey));
    if (header && header->is_gap() && header->last.position > oldest.position)
      survey.gaps.push_back(*header);
  }
  std::vector<SegmentHeader> stops = survey.gaps;
  if (survey.head && starts.contains(survey.head->last.position)) {
    stops.push_back({.kind = SegmentKind::kGap,
                     .after = survey.head->last,
                     .last = {UINT64_MAX, 0},
                     .previous_time_ms = survey.head->last_time_ms});
  }
  return stops;
}

// Adds the log's holes to the gaps and to `stops`. They differ from those by their kind.
void AddHoles(LogId log, std::span<const SegmentHole> holes, std::vector<SegmentHeader>& stops,
              LogSurvey& survey) {
  std::uint64_t reported_end = 0;
  for (const SegmentHole& hole : holes) {
    // A hole that spans a base is found once before it, and once after it.
    if (hole.log != log || std::exchange(reported_end, hole.last) == hole.last) continue;
    if (std::ranges::any_of(survey.gaps, [&](const SegmentHeader& gap) {
          return gap.is_gap() && gap.after.position == hole.after;
        }))
      continue;
    const SegmentHeader stop{.log = log,
                             .after = {hole.after},
                             .last = {hole.last},
                             .previous_time_ms = hole.time_ms,
                             .last_time_ms = hole.time_ms};
    for (std::vector<SegmentHeader>* const list : {&stops, &survey.gaps}) {
      list->insert(std::ranges::upper_bound(*list, hole.after, {},
                                            [](const auto& gap) { return gap.after.position; }),
                   stop);
    }
    const std::string name = SegmentName(log, hole.after);
    if (std::ranges::count(survey.problems, name, &ObjectProblem::object) > 0) continue;
    survey.problems.push_back(
        {name,
         fmt::format("{}: the segment with the writes after position {} is missing or damaged",
                     name, hole.after)});
  }
}

Status SurveySteps(const LogCatalog& catalog, LogSurvey& survey) {
  if (survey.bases.empty() || !survey.head) return OkStatus();
  ASSIGN_OR_RETURN(survey.steps, ReadClockSteps(catalog));
  std::erase_if(survey.steps, [&](const ClockStep& step) {
    return step.position < survey.bases.front().position ||
           step.position > survey.head->after.position;
  });
  return OkStatus();
}

// Groups the bases by the gap at which a restore from them must stop.
void SurveyRanges(const std::vector<SegmentHeader>& gaps, LogSurvey& survey) {
  auto gap = gaps.begin();
  for (BaseSummary& base : survey.bases) {
    while (gap != gaps.end() && gap->last.position <= base.position) ++gap;
    // A restore reads on from its base, so a base at a hole restores no time.
    if (gap != gaps.end() && !gap->is_gap() &&
        (gap->after.position <= base.position || gap->previous_time_ms < base.time_ms))
      continue;
    std::optional<std::uint64_t> stop;
    std::uint64_t to_ms = survey.head ? survey.head->last_time_ms : 0;
    if (gap != gaps.end()) {
      stop = gap->after.position;
      to_ms = gap->previous_time_ms;
    }
    const auto first_step =
        std::ranges::lower_bound(survey.steps, base.position, {}, &ClockStep::position);
    const std::span<const ClockStep> steps(
        first_step, std::ranges::upper_bound(first_step, survey.steps.end(),
                                             stop.value_or(UINT64_MAX), {}, &ClockStep::position));
    // The base holds no batch after the next step or gap, so none of its batches is later than
    // that.
    if (!base.is_inherited && (stop || !steps.empty()))
      base.time_ms = std::min(base.time_ms, steps.empty() ? to_ms : steps.front().from_ms);
    if (survey.ranges.empty() || survey.ranges.back().gap != stop)
      survey.ranges.push_back({base.time_ms, to_ms, base.number, base.number, stop});
    RestorableRange& range = survey.ranges.back();
    range.from_ms = std::min(range.from_ms, base.time_ms);
    range.to_ms = std::max(range.to_ms, base.time_ms);
    range.last_base = base.number;
    for (const ClockStep& step : steps) {
      range.from_ms = std::min(range.from_ms, step.to_ms);
      range.to_ms = std::max(range.to_ms, step.from_ms);
    }
  }
}

Status SurveyDescription(const LogCatalog& catalog, LogSurvey& survey) {
  const std::string name = DescriptionName(catalog.log());
  const std::size_t problems = survey.problems.size();
  ASSIGN_OR_RETURN(std::optional<LogDescription> description,
                   NoteIfDamaged(catalog.ReadDescription(), name, survey));
  if (description) {
    survey.description = *std::move(description);
    return OkStatus();
  }
  if (survey.problems.size() == problems)
    survey.problems.push_back({name, name + ": it is missing"});
  // The rule for a cluster's histories also accepts every intact chain of a server.
  survey.description = {catalog.log(),
                        survey.last_segment ? SourceKind::kCluster : SourceKind::kBackups, "",
                        survey.bases.empty() ? 0 : survey.bases.front().time_ms};
  return OkStatus();
}

// Returns whether the log has the segment for which the event was created. If the segment is
// damaged, the event is all that an operator has, so it counts as confirmed.
Result<bool> IsEventConfirmed(const LogCatalog& catalog, const LogEvent& event) {
  const bool is_gap = event.kind == LogEventKind::kGap;
  const Result<std::optional<SegmentHeader>> read =
      is_gap ? catalog.ReadHeader(event.position) : catalog.Covering(event.position);
  if (!read.ok() && read.error().code() == Code::kCorruption) return true;
  if (!read.ok()) return read.error();
  const std::optional<SegmentHeader>& header = *read;
  if (!header || header->is_gap() != is_gap) return false;
  if (is_gap) return event.time_ms == header->previous_time_ms;
  return event.time_ms >= header->previous_time_ms && event.time_ms <= header->last_time_ms;
}

void NoteLostShards(std::span<const LogSurvey> logs, LogSurvey& survey) {
  const std::uint64_t timeline = survey.description.id.timeline;
  for (const BaseSummary& backup : survey.bases) {
    if (!backup.sharded) continue;
    for (const ShardBase& shard : backup.sharded->shards) {
      const Result<FoundShardBase> found = FindShardBase(logs, timeline, backup, shard);
      if (found.ok()) continue;
      survey.problems.push_back(
          {BaseName(LogOfShard(timeline, shard.shard), shard.number), found.error().message()});
    }
  }
}

}  // namespace

bool LogSurvey::is_shard_of_backups() const {
  return description.source == SourceKind::kBackups && IsLogOfChild(description.id);
}

Result<FoundShardBase> FindShardBase(std::span<const LogSurvey> logs, std::uint64_t timeline,
                                     const BaseSummary& backup, const ShardBase& shard) {
  const LogId id = LogOfShard(timeline, shard.shard);
  for (const LogSurvey& log : logs) {
    if (log.description.id != id) continue;
    // The numbers of a log start again after it was removed, so the time must match too.
    for (const BaseSummary& base : log.bases) {
      if (base.number == shard.number && base.time_ms == backup.time_ms)
        return FoundShardBase{&log, &base};
    }
  }
  return Error(Code::kCorruption,
               fmt::format("{}: it is missing or damaged, so backup {} lacks shard {}",
                           BaseName(id, shard.number), backup.number, shard.shard));
}

std::uint64_t LogSurvey::end_ms() const {
  if (!head && bases.empty()) return description.created_ms;
  const bool has_recent_base =
      !bases.empty() && (steps.empty() || steps.back().position < bases.back().position);
  return std::max(head ? head->last_time_ms : 0, has_recent_base ? bases.back().time_ms : 0);
}

std::uint64_t LogSurvey::EndOf(const RestorableRange& range) const {
  if (steps.empty()) return range.to_ms;
  for (const SegmentHeader& gap : gaps) {
    if (gap.after.position == range.gap) return gap.previous_time_ms;
  }
  return end_ms();
}

std::uint64_t LogSurvey::LastPositionOf(const RestorableRange& range) const {
  return range.gap.value_or(std::max(bases.back().position, head ? head->last.position : 0));
}

std::uint64_t LogSurvey::latest_from_ms() const {
  if (ranges.empty()) return 0;
  return ranges.size() == 1 && bases.front().is_inherited ? inherited_from_ms
                                                          : ListedRanges(*this).back().from_ms;
}

Result<LogSurvey> SurveyLog(const LogCatalog& catalog, const MissingObjects& missing) {
  LogSurvey survey;
  // A base is recorded after its segments, so this order finds no base beyond the head.
  RETURN_IF_ERROR(SurveyBases(catalog, survey));
  OmitIncompleteBases(catalog.log(), missing.pieces, survey);
  RETURN_IF_ERROR(SurveyParent(catalog, missing, survey));
  RETURN_IF_ERROR(SurveyHead(catalog, survey));
  ASSIGN_OR_RETURN(std::vector<SegmentHeader> stops, SurveyGaps(catalog, missing.holes, survey));
  AddHoles(catalog.log(), missing.holes, stops, survey);
  RETURN_IF_ERROR(SurveySteps(catalog, survey));
  RETURN_IF_ERROR(SurveyDescription(catalog, survey));
  SurveyRanges(stops, survey);
  return survey;
}

Result<std::vector<LogSurvey>> SurveyArchive(objects::ObjectStore& store,
                                             std::optional<std::uint64_t> timeline,
                                             const MissingObjects& missing) {
  ASSIGN_OR_RETURN(const std::set<LogId> logs, FindAllLogs(store));
  std::vector<LogSurvey> surveys;
  for (const LogId log : logs) {
    if (timeline && log.timeline != *timeline) continue;
    ASSIGN_OR_RETURN(LogSurvey survey, SurveyLog(LogCatalog(store, log), missing));
    surveys.push_back(std::move(survey));
  }
  for (LogSurvey& survey : surveys) NoteLostShards(surveys, survey);
  std::sort(surveys.begin(), surveys.end(), [](const LogSurvey& a, const LogSurvey& b) {
    return std::tie(a.description.created_ms, a.description.id) <
           std::tie(b.description.created_ms, b.description.id);
  });
  return surveys;
}

Result<EventList> NewestEvents(const LogCatalog& catalog, std::size_t count_max) {
  // The listing keeps more events than it needs, because some may be unconfirmed or duplicates.
  const std::size_t kept_max = std::min<std::size_t>(count_max, SIZE_MAX / 8) * 4 + 16;
  EventList list;
  std::multimap<std::uint64_t, LogEvent> kept;  // by position, because times can go back
  ObjectLister lister = catalog.Events();
  for (;;) {
    ASSIGN_OR_RETURN(const std::optional<objects::ObjectInfo> object, lister.Next());
    if (!object) break;
    const std::optional<LogEvent> event = ParseEventName(catalog.log(), object->name);
    if (event && event->kind != LogEventKind::kMassDelete) kept.emplace(event->position, *event);
    if (kept.size() <= kept_max) continue;
    kept.erase(kept.begin());
    list.has_older = true;
  }
  std::map<std::pair<std::uint64_t, std::string>, LogEvent> merged;
  for (auto entry = kept.rbegin(); entry != kept.rend(); ++entry) {
    const LogEvent& event = entry->second;
    const std::pair<std::uint64_t, std::string> key(event.position, EventKindText(event));
    if (merged.size() == count_max && !merged.contains(key)) {
      list.has_older = true;
      continue;
    }
    ASSIGN_OR_RETURN(const bool confirmed, IsEventConfirmed(catalog, event));
    if (confirmed) merged[key] = event;
  }
  for (const auto& entry : merged) list.events.push_back(entry.second);
  return list;
}

}  // namespace beachdb::archive
