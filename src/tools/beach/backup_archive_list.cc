// Implements `beach backup list` for an archive.
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "archive/catalog.h"
#include "archive/restore/shard_events.h"
#include "archive/restore/shard_tree.h"
#include "archive/restore/time_text.h"
#include "archive/shard_logs.h"
#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "text/encodings.h"
#include "tools/beach/backup_archive.h"

namespace beachdb::tools {
namespace {

constexpr std::size_t kListedEvents = 100;

bool IsLogOfBackups(const archive::LogSurvey& log) {
  return log.description.source == archive::SourceKind::kBackups;
}

// Returns the last time that can be restored without the event, or nullopt if no range has it.
std::optional<std::uint64_t> TimeBeforeEvent(const archive::LogSurvey& log,
                                             const archive::LogEvent& event) {
  const bool is_gap = event.kind == archive::LogEventKind::kGap;
  const std::uint64_t time_ms = is_gap ? event.time_ms : event.time_ms - 1;
  for (const archive::RestorableRange& range : log.ranges) {
    if (time_ms >= range.from_ms && time_ms <= range.to_ms) return time_ms;
  }
  return std::nullopt;
}

// Adds a time as text, which --at accepts, and as milliseconds.
JsonObject& AddTimeFields(JsonObject& json, const std::string& name, std::uint64_t time_ms) {
  return json.Add(name, archive::TimeText(time_ms)).Add(name + "_ms", time_ms);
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

JsonObject& AddEventFields(JsonObject& object, const archive::LogSurvey& log,
                           const archive::EventList& list) {
  const auto fill_event = [&log](const archive::LogEvent& event, JsonObject& json) {
    AddTimeFields(json.Add("kind", archive::EventKindText(event)), "time", event.time_ms);
    const std::optional<std::uint64_t> before = TimeBeforeEvent(log, event);
    json.Add("position", event.position);
    json.Raw("before", before ? JsonText(archive::TimeText(*before)) : "null");
  };
  return object.Raw("events", JsonArrayOfObjects(list.events, fill_event))
      .Add("has_older_events", list.has_older);
}

std::string ArchiveLogJson(const archive::LogSurvey& log, const archive::EventList& list) {
  const auto fill_range = [](const archive::RestorableRange& range, JsonObject& json) {
    AddTimeFields(json, "from", range.from_ms);
    AddTimeFields(json, "to", range.to_ms);
    json.Add("first_id", range.first_base).Add("last_id", range.last_base);
  };
  const auto fill_gap = [](const archive::SegmentHeader& gap, JsonObject& json) {
    AddTimeFields(json, "from", gap.previous_time_ms);
    AddTimeFields(json, "to", gap.last_time_ms);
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
      .Raw("bases", JsonArrayOfObjects(log.bases, fill_base));
  return AddEventFields(object, log, list)
      .Raw("problems", JsonArrayOfObjects(log.problems, fill_problem))
      .Text();
}

void PrintArchiveRanges(const archive::LogSurvey& log, Console& console) {
  for (std::size_t i = 0; i < log.ranges.size(); ++i) {
    const archive::RestorableRange& range = log.ranges[i];
    console.WriteLine(fmt::format("  restorable  {} to {}", archive::TimeText(range.from_ms),
                                  archive::TimeText(range.to_ms)));
    if (!range.gap) continue;
    const bool has_next = i + 1 < log.ranges.size();
    console.WriteLine(
        fmt::format("  gap         {} to {}", archive::TimeText(range.to_ms),
                    has_next ? archive::TimeText(log.ranges[i + 1].from_ms) : "the next base"));
  }
}

void PrintArchiveBases(const archive::LogSurvey& log, Console& console) {
  console.WriteLine(fmt::format("\n  {:>6}  {:<24}  {:>7}  {:>10}  {:>10}", "id",
                                IsLogOfBackups(log) ? "backup made" : "base made", "files", "size",
                                "new"));
  for (const archive::BaseSummary& base : log.bases) {
    if (base.is_inherited) {
      console.WriteLine(fmt::format("  {:>6}  {:<24}  the last state of shard {}", base.number,
                                    archive::TimeText(base.time_ms),
                                    cluster::ParentOf(log.description.id.log)));
      continue;
    }
    console.WriteLine(fmt::format(
        "  {:>6}  {:<24}  {:>7}  {:>10}  {:>10}{}", base.number, archive::TimeText(base.time_ms),
        base.files, FormatBytes(base.bytes), FormatBytes(base.new_bytes),
        base.sharded ? fmt::format("  in {} shards", base.sharded->shards.size()) : ""));
  }
}

void PrintArchiveEvents(const archive::LogSurvey& log, const archive::EventList& list,
                        Console& console) {
  console.WriteLine(
      fmt::format("\n  {:<12}  {:<24}  {}", "event", "time", "to restore the moment before"));
  if (list.has_older) console.WriteLine("  (--events N shows older events)");
  for (const archive::LogEvent& event : list.events) {
    const std::optional<std::uint64_t> before = TimeBeforeEvent(log, event);
    console.WriteLine(fmt::format(
        "  {:<12}  {:<24}  {}", archive::EventKindText(event), archive::TimeText(event.time_ms),
        before ? "--at " + archive::TimeText(*before) : "not restorable"));
  }
}

void PrintArchiveLog(const archive::LogSurvey& log, const archive::EventList& list,
                     Console& console) {
  const archive::LogDescription& description = log.description;
  console.WriteLine(fmt::format("timeline {}, log {}: {} of database {}, since {}",
                                archive::TimelineText(description.id.timeline), description.id.log,
                                archive::SourceKindName(description.source),
                                description.database.empty() ? "unknown" : description.database,
                                archive::TimeText(description.created_ms)));
  if (log.bases.empty()) {
    console.WriteLine("  there is no base, so nothing can be restored");
  } else {
    if (!IsLogOfBackups(log)) PrintArchiveRanges(log, console);
    PrintArchiveBases(log, console);
  }
  if (!list.events.empty()) PrintArchiveEvents(log, list, console);
  for (const archive::ObjectProblem& problem : log.problems)
    console.WriteLine(ForTerminal("damaged: " + problem.message));
}

struct ShardedTimeline {
  archive::LogSurvey summary;
  archive::EventList events;
};
using EventsOfShardedTimelines =
    std::map<std::uint64_t, std::map<cluster::ShardNumber, archive::EventList>>;

std::vector<ShardedTimeline> ShardedTimelines(const SurveyedArchive& opened,
                                              const EventsOfShardedTimelines& events,
                                              std::size_t events_max) {
  std::vector<ShardedTimeline> timelines;
  for (archive::LogSurvey& summary : archive::SummarizeTimelines(opened.logs)) {
    if (const auto found = events.find(summary.description.id.timeline); found != events.end())
      timelines.push_back(
          {std::move(summary), archive::JoinEventsOfShards(found->second, events_max)});
  }
  return timelines;
}

void FillShardedTimeline(const ShardedTimeline& timeline, JsonObject& object) {
  const archive::LogSurvey& summary = timeline.summary;
  const auto fill_range = [](const archive::RestorableRange& range, JsonObject& json) {
    AddTimeFields(json, "from", range.from_ms);
    AddTimeFields(json, "to", range.to_ms);
  };
  object.Add("timeline", archive::TimelineText(summary.description.id.timeline))
      .Raw("ranges", JsonArrayOfObjects(summary.ranges, fill_range));
  AddEventFields(object, summary, timeline.events);
}

void PrintShardedTimeline(const ShardedTimeline& timeline, Console& console) {
  const archive::LogSurvey& summary = timeline.summary;
  console.WriteLine(fmt::format("\ntimeline {}, all shards together:",
                                archive::TimelineText(summary.description.id.timeline)));
  if (summary.ranges.empty())
    console.WriteLine("  a shard has no base, so nothing can be restored");
  PrintArchiveRanges(summary, console);
  if (!timeline.events.events.empty()) PrintArchiveEvents(summary, timeline.events, console);
}

}  // namespace

Outcome ListArchive(const Common& common, const BackupArguments& arguments, Console& console) {
  ASSIGN_OR_RETURN(SurveyedArchive opened, OpenArchive(arguments, arguments.timeline));
  // The base of one shard is no backup. The log 0 lists the backups, and the shards that they lack.
  std::erase_if(opened.logs,
                [](const archive::LogSurvey& log) { return log.is_shard_of_backups(); });
  ExitCode code = kExitDone;
  const std::size_t events_max = arguments.events.value_or(kListedEvents);
  EventsOfShardedTimelines shard_events;
  std::vector<std::string> logs;
  for (const archive::LogSurvey& log : opened.logs) {
    if (!log.problems.empty()) code = kExitNotFound;
    const archive::LogCatalog catalog(*opened.store, log.description.id);
    ASSIGN_OR_RETURN(archive::EventList list, archive::NewestEvents(catalog, events_max));
    // The moment before one shard's event may follow the same event on another shard.
    if (const archive::LogId id = log.description.id;
        (id.log == 0 || archive::IsLogOfChild(id)) &&
        archive::ShardTree(opened.logs, id.timeline).is_sharded())
      shard_events[id.timeline][archive::ShardOfLog(id)] = std::exchange(list, {});
    if (common.json) {
      logs.push_back(ArchiveLogJson(log, list));
      continue;
    }
    if (&log != &opened.logs.front()) console.WriteLine("");
    PrintArchiveLog(log, list, console);
  }
  const std::vector<ShardedTimeline> sharded = ShardedTimelines(opened, shard_events, events_max);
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
