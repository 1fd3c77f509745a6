// Implements the routes that show the LSM tree, its events and its table files.
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/coding.h"
#include "base/hash.h"
#include "base/json_object.h"
#include "base/try.h"
#include "file_views/event_tail.h"
#include "file_views/json_page.h"
#include "file_views/table_pages.h"
#include "format/file_names.h"
#include "inspector/views.h"

namespace beachdb::inspector {
namespace {

std::string TreeKeyJson(std::string_view key) {
  constexpr std::size_t kKeyBytesShown = 256;
  return key.empty() ? "null" : JsonText(CutBytes(key, kKeyBytesShown));
}

// The level that the routes report for a value table.
constexpr int kValueTableLevel = -1;

// Appends the value tables to stats.tables, newest first.
Stats StatsWithValueTables(const Db& db) {
  Stats stats = db.GetStats();
  ValueStats values = db.GetValueStats();
  for (auto table = values.tables.rbegin(); table != values.tables.rend(); ++table) {
    stats.tables.push_back({.number = table->number,
                            .level = kValueTableLevel,
                            .bytes = table->bytes,
                            .entries = table->live_values + table->dead_values,
                            .smallest_key = std::move(table->smallest_key),
                            .largest_key = std::move(table->largest_key)});
  }
  return stats;
}

std::string_view TableKindOf(const TableStats& table) {
  if (table.level == kValueTableLevel) return "values";
  return table.ingested ? "ingested" : "table";
}

std::string TreeVersion(const std::vector<TableStats>& tables) {
  std::string all;
  for (const TableStats& table : tables) {
    PutFixed64(all, table.number);
    PutFixed64(all, table.bytes);
    all += static_cast<char>(table.level);
  }
  return fmt::format("{:016x}", Hash64(all));
}

std::string ItemJson(const TableStats& table) {
  return fmt::format(R"([{},{},{},{},{},{},{},"{}"])", table.number, table.level, table.bytes,
                     table.entries, table.tombstones, TreeKeyJson(table.smallest_key),
                     TreeKeyJson(table.largest_key), TableKindOf(table));
}

std::string ItemJson(const MemTableStats& memtable) {
  return JsonObject()
      .Add("active", memtable.active)
      .Add("entries", memtable.entries)
      .Add("bytes", memtable.bytes)
      .Add("bytes_max", memtable.bytes_max)
      .Raw("smallest_key", TreeKeyJson(memtable.smallest_key))
      .Raw("largest_key", TreeKeyJson(memtable.largest_key))
      .Text();
}

std::string ItemJson(const LevelStats& level) {
  return JsonObject()
      .Add("level", level.level)
      .Add("tables", level.files)
      .Add("bytes", level.bytes)
      .Add("target_bytes", level.target_bytes)
      .Add("score", level.score)
      .Text();
}

std::string ItemJson(const JobStats& job) {
  return JsonObject()
      .Add("id", job.job)
      .Add("kind", EventKindName(job.kind))
      .Add("reason", job.reason)
      .Add("explanation", ExplainReason(job.reason))
      .Add("input_level", job.input_level)
      .Add("output_level", job.output_level)
      .Add("inputs", job.inputs)
      .Add("input_bytes", job.input_bytes)
      .Add("progress", job.progress)
      .Add("micros", job.micros)
      .Text();
}

template <typename Item>
std::string ItemsJson(const std::vector<Item>& items) {
  std::vector<std::string> all;
  all.reserve(items.size());
  for (const Item& item : items) all.push_back(ItemJson(item));
  return JsonArray(all);
}

struct LiveTable {
  TableStats stats;
  std::unique_ptr<File> file;
};

// Opens the table, or returns nullopt if it is not part of the database. Other files are never
// shown, because a table that a job is still writing would look damaged.
Result<std::optional<LiveTable>> OpenLiveTable(const Call& call, std::uint64_t number) {
  FileSystem& fs = call.subject().fs;
  const std::string path = JoinPath(call.subject().directory, TableName(number));
  Stats stats = StatsWithValueTables(call.db());
  for (TableStats& table : stats.tables) {
    if (table.number != number) continue;
    Result<std::unique_ptr<File>> file = fs.Open(path, OpenMode::kRead);
    if (file.ok()) return std::optional(LiveTable{std::move(table), *std::move(file)});
    // A compaction may have just removed the file.
    ASSIGN_OR_RETURN(const bool exists, fs.Exists(path));
    if (exists) return file.error();
  }
  return std::optional<LiveTable>();
}

server::HttpResponse NoSuchTable(std::uint64_t number) {
  return server::HttpError(404, TableName(number) + " is not part of the database");
}

// Replies with one page of the table that the request names. `describe` returns its JSON.
template <typename Describe>
Reply TablePageReply(const Call& call, std::uint64_t limit, std::uint64_t limit_max,
                     Describe describe) {
  ASSIGN_OR_RETURN(const std::uint64_t number, call.Number("number"));
  PageRange range;
  ASSIGN_OR_RETURN(range.first, call.Number("cursor", 0));
  ASSIGN_OR_RETURN(range.limit, call.Limit(limit, limit_max));
  ASSIGN_OR_RETURN(const std::optional<LiveTable> table, OpenLiveTable(call, number));
  if (!table) return NoSuchTable(number);
  ASSIGN_OR_RETURN(std::string json, describe(*table->file, range));
  return JsonReply(std::move(json));
}

}  // namespace

Reply TreeView(const Call& call) {
  const Stats stats = StatsWithValueTables(call.db());
  const std::string version = TreeVersion(stats.tables);
  return JsonReply(
      JsonObject()
          .Add("version", version)
          .Raw("memtables", ItemsJson(call.db().MemTables()))
          .Raw("levels", ItemsJson(stats.levels))
          .Raw("jobs", ItemsJson(call.db().RunningJobs()))
          .Raw("tables", call.Text("version") == version ? "null" : ItemsJson(stats.tables)));
}

Reply EventsView(const Call& call) {
  ASSIGN_OR_RETURN(std::string json,
                   EventTailJson(call.subject().fs, call.subject().directory, call.Text("cursor")));
  return JsonReply(std::move(json));
}

Reply TableView(const Call& call) {
  ASSIGN_OR_RETURN(const std::uint64_t number, call.Number("number"));
  ASSIGN_OR_RETURN(const std::optional<LiveTable> table, OpenLiveTable(call, number));
  ASSIGN_OR_RETURN(const std::string events,
                   TableEventsJson(call.subject().fs, call.subject().directory, number));
  if (!table && events == "[]") return NoSuchTable(number);
  JsonObject json;
  json.Add("number", number)
      .Add("file", TableName(number))
      .Add("alive", table.has_value())
      .Raw("events", events);
  if (table) {
    json.Add("level", table->stats.level).Add("bytes", table->stats.bytes);
    RETURN_IF_ERROR(AddTableSummary(*table->file, json));
  } else {
    json.Raw("level", "null").Raw("bytes", "null").Raw("origin", "null");
    json.Raw("properties", "{}").Raw("parts", "[]").Raw("problems", "[]");
  }
  return JsonReply(json);
}

Reply BlocksView(const Call& call) { return TablePageReply(call, 64, 256, TableBlocksJson); }

Reply EntriesView(const Call& call) {
  return TablePageReply(call, 100, 1000, [&](File& file, PageRange range) {
    return TableEntriesJson(file, call.Text("block"), range);
  });
}

Reply BytesView(const Call& call) {
  return TablePageReply(call, 512, 4096, [&](File& file, PageRange range) {
    return TableBytesJson(file, call.Text("part"), range);
  });
}

}  // namespace beachdb::inspector
