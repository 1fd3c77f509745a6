// Implements `beach backup history`.
#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "base/try.h"
#include "base/utc_time.h"
#include "history/key_history.h"
#include "text/encodings.h"
#include "tools/beach/backup_commands.h"
#include "tools/beach/backup_query.h"
#include "tools/beach/database.h"

namespace beachdb::tools {
namespace {

struct KeyHistoryArguments : QueryArguments {
  std::string key;
  std::uint64_t limit = history::KeyQuery().writes_max;
  bool allows_incomplete = false;
};

std::string UndoOfWrite(history::CommandParts parts, const history::KeyWrite& write) {
  parts.from = write.before;
  parts.to = write.position;
  return UndoCommand(parts);
}

std::string KeyWritesJson(const history::KeyHistory& found, const history::CommandParts& parts) {
  std::vector<std::string> writes;
  writes.reserve(found.writes.size());
  for (const history::KeyWrite& write : found.writes) {
    writes.push_back(JsonObject()
                         .Add("time", TimeText(write.time_ms))
                         .Add("time_ms", write.time_ms)
                         .Add("before", write.before)
                         .Add("position", write.position)
                         .Add("action", write.action)
                         .Add("type", write.type)
                         .Bytes("description", write.description)
                         .Bytes("undo", UndoOfWrite(parts, write))
                         .Text());
  }
  return JsonArray(writes);
}

void PrintKeyWrites(const history::KeyHistory& found, const history::CommandParts& parts,
                    Console& console) {
  std::size_t width = 0;
  for (const history::KeyWrite& write : found.writes)
    width = std::max(width, write.position.size());
  const auto row = [&](std::string_view time, const history::KeyWrite& write) {
    console.WriteLine(fmt::format("{:<24}  {:<{}}  {:<7}  {:<6}  {}", time, write.position, width,
                                  write.action, write.type, write.description));
  };
  row("time", {0, "", "position", "action", "type", "value"});
  row("earlier", {0, "", found.writes.front().before, "", "", found.initial});
  const history::KeyWrite* last = nullptr;
  for (const history::KeyWrite& write : found.writes) {
    row(TimeText(write.time_ms), write);
    if (write.action != "expired" && write.action != "swept") last = &write;
  }
  if (last == nullptr) return;
  console.WriteLine("\nto undo the last write (give --from an earlier position to undo more):");
  console.WriteLine("  " + ForTerminal(UndoOfWrite(parts, *last)));
}

Outcome ShowKeyHistory(const Common& common, const BackupArguments& backup,
                       const KeyHistoryArguments& arguments, Console& console) {
  ASSIGN_OR_RETURN(const std::string key, ArgumentBytes(common, arguments.key));
  const history::KeyQuery query{arguments.database.value_or(0), key, arguments.from, arguments.to,
                                arguments.limit};
  ASSIGN_OR_RETURN(const SurveyedArchive opened, OpenArchive(backup, backup.timeline));
  const auto read = [&] {
    Progress progress(console, "reading", Progress::kBytes);
    history::Source source = SourceOf(opened, backup, progress);
    source.allows_incomplete = arguments.allows_incomplete;
    return history::ReadKeyHistory(source, query);
  };
  ASSIGN_OR_RETURN(const history::KeyHistory found, read());
  history::CommandParts parts = CommandPartsOf(backup);
  parts.filter = {query.database, history::PatternOfKey(key)};
  JsonObject json = ReportCoverage(found.coverage);
  if (common.json) {
    console.WriteLine(json.Add("database", query.database)
                          .Bytes("key", key)
                          .Bytes("initial", found.initial)
                          .Raw("writes", KeyWritesJson(found, parts))
                          .Raw("older", found.older ? JsonText(*found.older) : "null")
                          .Text());
    return kExitDone;
  }
  if (found.writes.empty()) {
    console.WriteLine(fmt::format("no write of this key in database {}; its state: {}",
                                  query.database, found.initial));
  } else {
    PrintKeyWrites(found, parts, console);
  }
  if (found.older) console.WriteLine("to look for earlier writes, use --to " + *found.older);
  const auto is_other_timeline = [&found](const archive::LogSurvey& log) {
    return log.description.id.timeline != found.coverage.timeline && log.head.has_value();
  };
  if (!found.older && std::ranges::any_of(opened.logs, is_other_timeline))
    console.WriteLine("the archive has other timelines: see beach backup list, and add --timeline");
  console.WriteLine(CoverageText(found.coverage));
  return kExitDone;
}

}  // namespace

void AddBackupHistory(CLI::App& parent, CommandLine& line) {
  CLI::App& command = AddBackupSubcommand(
      parent, line, "history", "show the writes of one key that an archive holds",
      "  beach backup history s3://backups/shells user:42\n"
      "  beach backup history s3://backups/shells cart:7 --database 2 --limit 500\n"
      "  beach backup history s3://backups/shells user:42 --from 2026-01-31T09:00:00Z\n\n"
      "Each row has the time and the position of a write, and what it left. The command also\n"
      "prints how to undo the last write. Without --from, it goes back base by base until it\n"
      "finds a write or has downloaded 256 MiB. MOMENT is a time or a position, as for the\n"
      "option --at of beach backup restore.");
  const auto arguments = std::make_shared<KeyHistoryArguments>();
  command.add_option("KEY", arguments->key, "the key, as clients know it")->required();
  AddDatabaseOption(command, "--database", arguments->database, "the logical database; default: 0");
  AddMomentOption(command, "--from", arguments->from, "show the writes after this moment");
  AddMomentOption(command, "--to", arguments->to, "and up to this one; default: the latest state");
  AddNumber(command, "--limit", 1, "show this many of the newest writes; default: 50",
            arguments->limit);
  AddIncompleteOption(command, arguments->allows_incomplete);
  AddTimelineOption(command, line.backup, "the timeline; default: the only one that fits");
  command.callback([&line, &parent, arguments] {
    RefuseSelectOption(parent);
    line.needs_database = false;
    line.run = [&line, arguments](Console& console) {
      return ShowKeyHistory(line.common, line.backup, *arguments, console);
    };
  });
}

}  // namespace beachdb::tools
