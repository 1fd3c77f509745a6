// Implements `beach backup list` for an archive.
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "archive/listed_ranges.h"
#include "archive/missing_pieces.h"
#include "archive/missing_segments.h"
#include "archive/restore/shard_events.h"
#include "archive/restore/shard_tree.h"
#include "archive/restore/time_search.h"
#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "base/utc_time.h"
#include "text/encodings.h"
#include "text/numbers.h"
#include "tools/beach/backup_archive.h"

namespace beachdb::tools {
namespace {

bool IsLogOfBackups(const archive::LogSurvey& log) {
  return log.description.source == archive::SourceKind::kBackups;
}

// Adds a time as text, which --at accepts, and as milliseconds.
JsonObject& AddTimeFields(JsonObject& json, const std::string& name, std::uint64_t time_ms) {
  return json.Add(name, TimeText(time_ms)).Add(name + "_ms", time_ms);
}

template <typename Item, typename Fill>
std::string JsonArrayOfObjects(const std::vector<Item>& items, const Fill& fill) {
  std::vector<std::string> texts;
  texts.reserve(items.size());
  for (const Item& item : items) {
    JsonObject json;
    fill(item, json);
    texts.push_back(json.Text());
  }
  return JsonArray(texts);
}

JsonObject& AddEventFields(JsonObject& object, const archive::TimelineEvents& list) {
  const auto fill_event = [](const archive::TimelineEvent& event, JsonObject& json) {
    AddTimeFields(json.Add("kind", archive::EventKindText(event.first)), "time",
                  event.first.time_ms);
    json.Add("position", event.first.position);
    json.Raw("before", event.before ? JsonText(archive::MomentText(*event.before)) : "null");
    if (event.first.keys > 0) json.Add("keys", event.first.keys);
  };
  return object.Raw("events", JsonArrayOfObjects(list.events, fill_event))
      .Add("has_older_events", list.has_older);
}

std::string ArchiveLogJson(const archive::LogSurvey& log, const archive::TimelineEvents& list) {
  const auto fill_range = [](const archive::RestorableRange& range, JsonObject& json) {
    AddTimeFields(json, "from", range.from_ms);
    AddTimeFields(json, "to", range.to_ms);
    json.Add("first_id", range.first_base).Add("last_id", range.last_base);
  };
  const auto fill_gap = [](const archive::SegmentHeader& gap, JsonObject& json) {
    AddTimeFields(json, "from", gap.previous_time_ms);
    AddTimeFields(json, "to", gap.last_time_ms);
  };
  const auto fill_step = [](const archive::ClockStep& step, JsonObject& json) {
    AddTimeFields(json.Add("position", step.position), "from", step.from_ms);
    AddTimeFields(json, "to", step.to_ms);
  };
  const auto fill_base = [](const archive::BaseSummary& base, JsonObject& json) {
    AddTimeFields(json.Add("id", base.number), "time", base.time_ms);
    json.Add("position", base.position).Add("files", base.files);
    json.Add("bytes", base.bytes)
        .Add("new_bytes", base.new_bytes)
        .Add("inherited", base.is_inherited);
    if (!base.sharded) return;
    std::vector<std::uint64_t> shards;
    shards.reserve(base.sharded->shards.size());
    for (const archive::ShardBase& shard : base.sharded->shards) shards.push_back(shard.shard);
    json.Add("shards", shards);
  };
  const auto fill_problem = [](const archive::ObjectProblem& problem, JsonObject& json) {
    json.Add("object", problem.object).Add("message", problem.message);
  };
  JsonObject object;
  object.Add("timeline", archive::TimelineText(log.description.id.timeline))
      .Add("log", log.description.id.log)
      .Add("source", archive::SourceKindName(log.description.source))
      .Add("database", log.description.database);
  AddTimeFields(object, "created", log.description.created_ms);
  AddTimeFields(object, "end", log.end_ms())
      .Raw("ranges", IsLogOfBackups(log) ? "[]" : JsonArrayOfObjects(log.ranges, fill_range))
      .Raw("gaps", JsonArrayOfObjects(log.gaps, fill_gap))
      .Raw("clock_steps", JsonArrayOfObjects(log.steps, fill_step))
      .Raw("bases", JsonArrayOfObjects(log.bases, fill_base));
  return AddEventFields(object, list)
      .Raw("problems", JsonArrayOfObjects(log.problems, fill_problem))
      .Text();
}

void PrintArchiveRanges(const archive::LogSurvey& log, Console& console) {
  for (std::size_t i = 0; i < log.ranges.size(); ++i) {
    const archive::RestorableRange& range = log.ranges[i];
    console.WriteLine(
        fmt::format("  restorable  {} to {}", TimeText(range.from_ms), TimeText(range.to_ms)));
    if (!range.gap) continue;
    const bool has_next = i + 1 < log.ranges.size();
    console.WriteLine(
        fmt::format("  gap         {} to {}", TimeText(range.to_ms),
                    has_next ? TimeText(log.ranges[i + 1].from_ms) : "the next base"));
  }
  for (const archive::ClockStep& step : log.steps) {
    console.WriteLine(fmt::format("  clock step  {} {} to {}", TimeText(step.from_ms),
                                  step.to_ms < step.from_ms ? "back" : "forward",
                                  TimeText(step.to_ms)));
  }
}

void PrintArchiveBases(const archive::LogSurvey& log, Console& console) {
  console.WriteLine(fmt::format("\n  {:>6}  {:<24}  {:>7}  {:>10}  {:>10}", "id",
                                IsLogOfBackups(log) ? "backup made" : "base made", "files", "size",
                                "new"));
  for (const archive::BaseSummary& base : log.bases) {
    if (base.is_inherited) {
      console.WriteLine(fmt::format("  {:>6}  {:<24}  the last state of shard {}", base.number,
                                    TimeText(base.time_ms),
                                    cluster::ParentOf(log.description.id.log)));
      continue;
    }
    console.WriteLine(fmt::format(
        "  {:>6}  {:<24}  {:>7}  {:>10}  {:>10}{}", base.number, TimeText(base.time_ms), base.files,
        FormatBytes(base.bytes), FormatBytes(base.new_bytes),
        base.sharded ? fmt::format("  in {} shards", base.sharded->shards.size()) : ""));
  }
}

void PrintArchiveEvents(const archive::TimelineEvents& list, Console& console) {
  console.WriteLine(
      fmt::format("\n  {:<12}  {:<24}  {}", "event", "time", "to restore the moment before"));
  if (list.has_older) console.WriteLine("  (--events N shows older events)");
  for (const archive::TimelineEvent& event : list.events) {
    console.WriteLine(fmt::format(
        "  {:<12}  {:<24}  {}{}", archive::EventKindText(event.first),
        TimeText(event.first.time_ms),
        event.first.keys > 0 ? fmt::format("(at least {}) ", Counted(event.first.keys, "key")) : "",
        event.before ? "--at " + archive::MomentText(*event.before) : "not restorable"));
  }
}

void PrintArchiveLog(const archive::LogSurvey& log, const archive::TimelineEvents& list,
                     Console& console) {
  const archive::LogDescription& description = log.description;
  console.WriteLine(fmt::format("timeline {}, log {}: {} of database {}, since {}",
                                archive::TimelineText(description.id.timeline), description.id.log,
                                archive::SourceKindName(description.source),
                                description.database.empty() ? "unknown" : description.database,
                                TimeText(description.created_ms)));
  if (log.bases.empty()) {
    console.WriteLine("  there is no base, so nothing can be restored");
  } else {
    if (log.ranges.empty()) console.WriteLine("  segments are missing, so no time can be restored");
    if (!IsLogOfBackups(log)) PrintArchiveRanges(log, console);
    PrintArchiveBases(log, console);
  }
  if (!list.events.empty()) PrintArchiveEvents(list, console);
  for (const archive::ObjectProblem& problem : log.problems)
    console.WriteLine(ForTerminal("damaged: " + problem.message));
}

struct ShardedTimeline {
  archive::LogSurvey summary;
  archive::TimelineEvents events;
};

void FillShardedTimeline(const ShardedTimeline& timeline, JsonObject& object) {
  const archive::LogSurvey& summary = timeline.summary;
  const auto fill_range = [](const archive::RestorableRange& range, JsonObject& json) {
    AddTimeFields(json, "from", range.from_ms);
    AddTimeFields(json, "to", range.to_ms);
  };
  object.Add("timeline", archive::TimelineText(summary.description.id.timeline))
      .Raw("ranges", JsonArrayOfObjects(summary.ranges, fill_range));
  AddEventFields(object, timeline.events);
}

void PrintShardedTimeline(const ShardedTimeline& timeline, Console& console) {
  const archive::LogSurvey& summary = timeline.summary;
  console.WriteLine(fmt::format("\ntimeline {}, all shards together:",
                                archive::TimelineText(summary.description.id.timeline)));
  if (summary.ranges.empty())
    console.WriteLine("  a shard has no base, so nothing can be restored");
  PrintArchiveRanges(summary, console);
  if (!timeline.events.events.empty()) PrintArchiveEvents(timeline.events, console);
}

// Prints the positions that fit a time, in each timeline that has such a state.
Outcome ListPositions(const Common& common, const std::string& at, const SurveyedArchive& opened,
                      Console& console) {
  ASSIGN_OR_RETURN(const archive::Moment moment, ParseMomentOption("--at", at));
  const std::uint64_t* const time_ms = std::get_if<std::uint64_t>(&moment);
  if (time_ms == nullptr)
    return Error(Code::kInvalidArgument, "--at: expected a time, found a position");
  // A timeline that has ended fits every later time, so it counts only if a restore would take it.
  const std::vector<archive::LogSurvey> summaries = archive::SummarizeTimelines(opened.logs);
  const Result<archive::RestorePlan> chosen =
      archive::PlanRestore(summaries, {*time_ms}, SystemTimeMs());
  std::vector<std::string> quoted;
  for (const archive::LogSurvey& summary : summaries) {
    if (IsLogOfBackups(summary) ||
        (chosen.ok() && chosen->survey.description.id != summary.description.id))
      continue;
    const archive::ShardTree tree(opened.logs, summary.description.id.timeline);
    ASSIGN_OR_RETURN(const std::vector<archive::ArchivePosition> positions,
                     archive::PositionsAtTime(*opened.store, net::PosixNetwork(), tree, *time_ms));
    for (const archive::ArchivePosition& position : positions) {
      quoted.push_back(JsonText(archive::PositionText(position)));
      if (!common.json) console.WriteLine("--at " + archive::PositionText(position));
    }
  }
  if (quoted.empty()) {
    return Error(Code::kInvalidArgument,
                 fmt::format("no position fits {}: omit --at to see the times that can be restored",
                             TimeText(*time_ms)));
  }
  if (common.json) console.WriteLine(JsonObject().Raw("positions", JsonArray(quoted)).Text());
  return kExitDone;
}

// Returns the surveys of `opened`, without the times that need a missing segment or piece.
Result<std::vector<archive::LogSurvey>> SurveyWithLosses(const SurveyedArchive& opened,
                                                         std::optional<std::uint64_t> timeline) {
  constexpr std::uint64_t kSearchNanos = 20'000'000'000;
  ASSIGN_OR_RETURN(
      const archive::MissingSegments segments,
      archive::FindMissingSegments(*opened.store, net::PosixNetwork(), opened.logs, kSearchNanos));
  SayWarnings(segments.warnings);
  ASSIGN_OR_RETURN(const std::vector<archive::MissingPiece> pieces,
                   archive::FindMissingPieces(*opened.store, opened.logs));
  if (segments.holes.empty() && pieces.empty()) return opened.logs;
  return archive::SurveyArchive(*opened.store, timeline, {segments.holes, pieces});
}

}  // namespace

Outcome ListArchive(const Common& common, const BackupArguments& arguments, Console& console) {
  ASSIGN_OR_RETURN(SurveyedArchive opened, OpenArchive(arguments, arguments.timeline));
  // The base of one shard is no backup. The log 0 lists the backups, and the shards that they lack.
  std::erase_if(opened.logs, std::mem_fn(&archive::LogSurvey::is_shard_of_backups));
  if (arguments.at) return ListPositions(common, *arguments.at, opened, console);
  ExitCode code = kExitDone;
  archive::EventLimits limits;
  if (arguments.events) limits = {*arguments.events, *arguments.events};
  std::vector<ShardedTimeline> sharded;
  std::set<std::uint64_t> timelines;
  std::vector<std::string> logs;
  ASSIGN_OR_RETURN(std::vector<archive::LogSurvey> listed,
                   SurveyWithLosses(opened, arguments.timeline));
  std::erase_if(listed, std::mem_fn(&archive::LogSurvey::is_shard_of_backups));
  listed = archive::WithListedRanges(listed);
  for (const archive::LogSurvey& log : listed) {
    if (!log.problems.empty()) code = kExitNotFound;
    archive::TimelineEvents list;
    if (timelines.insert(log.description.id.timeline).second) {
      const archive::ShardTree tree(opened.logs, log.description.id.timeline);
      ASSIGN_OR_RETURN(
          list, archive::ListTimelineEvents(*opened.store, net::PosixNetwork(), tree, limits));
      SayWarnings(list.warnings);
      if (tree.is_sharded()) {
        sharded.push_back({archive::ShardTree(listed, log.description.id.timeline).Summary(),
                           std::exchange(list, {})});
      }
    }
    if (common.json) {
      logs.push_back(ArchiveLogJson(log, list));
      continue;
    }
    if (&log != &listed.front()) console.WriteLine("");
    PrintArchiveLog(log, list, console);
  }
  if (common.json) {
    console.WriteLine(
        JsonObject()
            .Raw("logs", JsonArray(logs))
            .Raw("sharded_timelines", JsonArrayOfObjects(sharded, FillShardedTimeline))
            .Text());
  } else {
    for (const ShardedTimeline& timeline : sharded) PrintShardedTimeline(timeline, console);
  }
  return code;
}

}  // namespace beachdb::tools
