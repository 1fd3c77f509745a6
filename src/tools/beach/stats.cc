#include <array>
#include <string>
#include <string_view>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/strings.h"
#include "base/try.h"
#include "server_base/stats_report.h"
#include "text/numbers.h"
#include "tools/beach/database.h"
#include "tools/inspect/running_writer.h"

namespace beachdb::tools {
namespace {

// Copies the counters of background jobs from `work`. `work` describes another
// process that has the database open for writing, and was reconstructed from the event log.
void AddWork(const WriterWork& work, Stats& stats, ValueStats& values) {
  values.collections = work.collections;
  values.bytes_read = work.value_bytes_read;
  values.bytes_copied = work.value_bytes_copied;
  stats.flushes = work.flushes;
  for (LevelStats& level : stats.levels) {
    const LevelWork& done = work.levels[static_cast<std::size_t>(level.level)];
    level.bytes_read = done.bytes_read;
    level.bytes_written = done.bytes_written;
    level.compactions = done.compactions;
    level.trivial_moves = done.trivial_moves;
    level.entries_dropped = done.entries_dropped;
  }
}

// Returns the statistics as JSON when another process has the database open for writing. That
// process's in-memory counters are not accessible. The JSON therefore includes only values that can
// be derived from the database files and the event log.
std::string JsonBeside(const RunningWriter& writer, const Stats& stats, const ValueStats& values) {
  using Json = nlohmann::ordered_json;
  constexpr std::array<std::string_view, 8> kOfTheFiles = {"levels",
                                                           "tables",
                                                           "last_seqno",
                                                           "applied_index",
                                                           "durable_index",
                                                           "pending_compaction_bytes",
                                                           "space_amplification",
                                                           "flushes"};
  const Json all = Json::parse(stats.ToJson());
  Json json = {{"writer", writer.who}};
  for (const std::string_view name : kOfTheFiles) json[std::string(name)] = all[std::string(name)];
  for (Json& level : json["levels"]) level.erase("write_amplification");
  json["values"] = Json::parse(values.ToJson());
  json["values"].erase("bytes_separated");
  if (writer.work) {
    json["long_stalls"] = writer.work->long_stalls;
    json["stall_reason"] = writer.work->stall_reason;
  } else {
    json.erase("flushes");
    for (const char* work : {"collections", "bytes_read", "bytes_copied"})
      json["values"].erase(work);
    for (Json& level : json["levels"]) {
      for (const char* work :
           {"bytes_read", "bytes_written", "compactions", "trivial_moves", "entries_dropped"}) {
        level.erase(work);
      }
    }
  }
  if (writer.background_error) json["background_error"] = *writer.background_error;
  return json.dump();
}

std::string LevelsBeside(const RunningWriter& writer, const Stats& stats) {
  std::string text = fmt::format("{:<6}{:>6}{:>12}{:>12}{:>7}{:>12}{:>11}{:>8}", "level", "files",
                                 "size", "target", "score", "entries", "tombst.", "ranges");
  if (writer.work) text += fmt::format("{:>12}{:>12}{:>7}", "read", "written", "moves");
  text += "\n";
  for (const LevelStats& level : stats.levels) {
    if (level.files == 0 && level.bytes_written == 0) continue;
    text += fmt::format("{:<6}{:>6}{:>12}{:>12}{:>7.2f}{:>12}{:>11}{:>8}", level.level, level.files,
                        FormatBytes(level.bytes),
                        level.target_bytes == 0 ? "-" : FormatBytes(level.target_bytes),
                        level.score, level.entries, level.tombstones, level.range_tombstones);
    if (writer.work) {
      text += fmt::format("{:>12}{:>12}{:>7}", FormatBytes(level.bytes_read),
                          FormatBytes(level.bytes_written), level.trivial_moves);
    }
    text += "\n";
  }
  return text;
}

std::string ValuesBeside(const RunningWriter& writer, const ValueStats& values) {
  if (values.tables.empty() && values.collections == 0) return "";
  std::string text = fmt::format("value tables: {} of {}; values {} live, {} dead",
                                 values.tables.size(), FormatBytes(values.bytes),
                                 FormatBytes(values.live_bytes), FormatBytes(values.dead_bytes));
  if (writer.work) {
    text += fmt::format("; {} copied by {}", FormatBytes(values.bytes_copied),
                        Counted(values.collections, "collection"));
  }
  return text + "\n";
}

std::string TextBeside(const RunningWriter& writer, const Stats& stats, const ValueStats& values) {
  std::string text = LevelsBeside(writer, stats) + ValuesBeside(writer, values);
  text += fmt::format("amplification: space {:.2f}\n", stats.space_amplification);
  if (writer.work) {
    text += "delays: " + Counted(writer.work->long_stalls, "delay") + " of 10 ms or more";
    if (writer.work->long_stalls > 0) {
      text += fmt::format(", longest {} ms, latest by {}", writer.work->stall_micros_max / 1000,
                          writer.work->stall_reason);
    }
    text += "\n";
  }
  text += fmt::format("state: seqno {}, applied index {}, durable index {}, compaction debt {}\n",
                      stats.last_seqno, stats.applied_index, stats.durable_index,
                      FormatBytes(stats.pending_compaction_bytes));
  if (writer.background_error && !writer.background_error->empty()) {
    text += "background error: " + *writer.background_error + "\n";
  }
  return text + "in use by " + writer.who +
         ": only that process has the statistics of memory, reads, writes and syncs (Db::GetStats)";
}

}  // namespace

Outcome PrintStats(const Common& common, Console& console) {
  if (common.remote != nullptr) {
    Client::Words words = {"BEACH.STATS"};
    if (common.json) words.emplace_back("JSON");
    ASSIGN_OR_RETURN(const Answer answer, common.remote->AskEngine(words));
    const std::string told = answer.bytes.value_or("");
    console.WriteBytes(told.ends_with('\n') ? told : told + "\n");
    return kExitDone;
  }
  ASSIGN_OR_RETURN(DatabaseUse db, OpenToRead(common));
  Stats stats = db.local().GetStats();
  ValueStats values = db.local().GetValueStats();
  RETURN_IF_ERROR(db.Close());
  // Look for another writing process only if this repl session does not have the database open for
  // writing itself. If the session is the writer, `stats` is already complete.
  const bool is_own = common.kept != nullptr && common.kept->db;
  std::optional<RunningWriter> writer;
  if (!is_own) {
    ASSIGN_OR_RETURN(writer, RunningWriter::Of(common.directory));
  }
  std::string text;
  if (writer) {
    if (writer->work) AddWork(*writer->work, stats, values);
    text = common.json ? JsonBeside(*writer, stats, values) : TextBeside(*writer, stats, values);
  } else {
    text = common.json ? cluster::StatsJson(stats, values) : cluster::StatsText(stats, values);
  }
  while (text.ends_with('\n')) text.pop_back();
  console.WriteLine(text);
  return kExitDone;
}

}  // namespace beachdb::tools
