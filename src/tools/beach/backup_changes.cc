// Implements `beach backup changes`.
#include <algorithm>
#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "base/try.h"
#include "base/utc_time.h"
#include "history/change_summary.h"
#include "text/encodings.h"
#include "text/numbers.h"
#include "tools/beach/backup_commands.h"
#include "tools/beach/backup_query.h"
#include "tools/beach/interruption.h"
#include "tools/beach/scratch_directory.h"

namespace beachdb::tools {
namespace {

struct ChangesArguments {
  history::ChangeQuery query;
  std::vector<std::string> patterns;
  std::uint64_t limit = 200;
  bool lists = false;
  bool allows_incomplete = false;
};

history::ChangeQuery ChangeQueryOf(const ChangesArguments& arguments) {
  history::ChangeQuery query = arguments.query;
  for (std::size_t i = 0; i < arguments.patterns.size(); ++i) {
    (i == 0 ? query.filter.pattern : query.filter.other_patterns.emplace_back()) =
        history::ParsePattern(arguments.patterns[i]);
  }
  query.rows_max = arguments.limit;
  query.changes_max = arguments.lists ? arguments.limit : 0;
  return query;
}

JsonObject& AddChangeCounts(JsonObject& json, const history::ChangeRow& row) {
  return json.Add("created", row.count(history::Effect::kCreated))
      .Add("changed", row.count(history::Effect::kChanged))
      .Add("deleted", row.count(history::Effect::kDeleted));
}

std::string ChangeRowsJson(const std::vector<history::ChangeRow>& rows) {
  std::vector<std::string> objects;
  for (const history::ChangeRow& row : rows) {
    JsonObject json;
    json.Add("from", TimeText(row.first_ms - 1))
        .Add("to", TimeText(row.last_ms))
        .Add("database", row.database)
        .Bytes("match", history::PatternText(row.pattern));
    objects.push_back(AddChangeCounts(json, row).Text());
  }
  return JsonArray(objects);
}

std::string KeyChangesJson(const std::vector<history::KeyChange>& changes) {
  std::vector<std::string> objects;
  objects.reserve(changes.size());
  for (const history::KeyChange& change : changes) {
    objects.push_back(JsonObject()
                          .Add("time", TimeText(change.time_ms))
                          .Add("position", archive::PositionText(change.position))
                          .Add("action", history::NameOf(change.effect))
                          .Add("database", change.database)
                          .Bytes("key", change.key)
                          .Text());
  }
  return JsonArray(objects);
}

// Prints a summary in both forms.
class ChangesReport {
 public:
  ChangesReport(const BackupArguments& backup, const history::ChangeQuery& query,
                const history::ChangeSummary& summary, Console& console)
      : summary_(summary),
        console_(console),
        lists_(query.changes_max > 0),
        continue_ms_(lists_ ? summary.changes_continue_ms : summary.rows_continue_ms),
        undo_(CommandPartsOf(backup)) {
    if (!summary.bounds) return;
    undo_.filter = query.filter;
    undo_.from = archive::MomentText(summary.bounds->from);
    undo_.to = archive::MomentText(*summary.bounds->to);
    if (!query.only) return;
    undo_.options +=
        fmt::format("{}--only {}", undo_.options.empty() ? "" : " ", history::NameOf(*query.only));
  }

  void PrintJson(JsonObject json) {
    AddChangeCounts(json, summary_.total).Raw("prefixes", ChangeRowsJson(summary_.prefixes));
    if (lists_) {
      json.Raw("changes", KeyChangesJson(summary_.changes));
    } else {
      json.Add("step_ms", summary_.step_ms).Raw("rows", ChangeRowsJson(summary_.rows));
    }
    json.Raw("continue_from", continue_ms_ ? JsonText(TimeText(*continue_ms_)) : "null");
    if (summary_.bounds) {
      json.Add("from", undo_.from).Add("to", undo_.to).Bytes("undo", UndoCommand(undo_));
    } else {
      json.Raw("from", "null").Raw("to", "null").Raw("undo", "null");
    }
    console_.WriteLine(json.Text());
  }

  void PrintText() {
    constexpr std::size_t kShownPrefixesMax = 20;
    if (!summary_.bounds) {
      console_.WriteLine("no such change in this interval");
      return;
    }
    lists_ ? PrintChanges() : PrintRows(summary_.rows);
    if (continue_ms_) {
      // A time cannot divide the changes of one millisecond.
      const bool advances = !lists_ || *continue_ms_ >= summary_.total.first_ms;
      console_.WriteLine("to see the later rows, raise --limit" +
                         (advances ? ", or use --from " + TimeText(*continue_ms_) : ""));
    }
    const std::size_t shown = std::min(summary_.prefixes.size(), kShownPrefixesMax);
    console_.WriteLine("\nthe whole interval:");
    PrintRows(std::span(summary_.prefixes).first(shown));
    if (shown < summary_.prefixes.size())
      console_.WriteLine(fmt::format("and {} more", Grouped(summary_.prefixes.size() - shown)));
    if (summary_.bounds_only_flush) {
      console_.WriteLine(
          "\nthe first change is a flush; this undoes it, and keeps all later changes:");
    } else {
      console_.WriteLine(fmt::format(
          "\nnarrow --match, --from and --to until only the accident is left; this undoes the {}:",
          Counted(summary_.total.total(), "change")));
    }
    console_.WriteLine("  " + ForTerminal(UndoCommand(undo_)));
  }

 private:
  void PrintRows(std::span<const history::ChangeRow> rows) {
    constexpr std::string_view kRow = "{:<24}  {:<24}  {:>10}  {:>10}  {:>10}  {:>2}  {}";
    console_.WriteLine(
        fmt::format(kRow, "from", "to", "created", "changed", "deleted", "db", "match"));
    for (const history::ChangeRow& row : rows) {
      console_.WriteLine(fmt::format(kRow, TimeText(row.first_ms - 1), TimeText(row.last_ms),
                                     Grouped(row.count(history::Effect::kCreated)),
                                     Grouped(row.count(history::Effect::kChanged)),
                                     Grouped(row.count(history::Effect::kDeleted)), row.database,
                                     history::ShellWord(history::PatternText(row.pattern))));
    }
  }

  void PrintChanges() {
    constexpr std::string_view kRow = "{:<24}  {:<30}  {:<7}  {:>2}  {}";
    console_.WriteLine(fmt::format(kRow, "time", "position", "action", "db", "key"));
    for (const history::KeyChange& change : summary_.changes) {
      console_.WriteLine(
          fmt::format(kRow, TimeText(change.time_ms), archive::PositionText(change.position),
                      history::NameOf(change.effect), change.database, Readable(change.key)));
    }
  }

  const history::ChangeSummary& summary_;
  Console& console_;
  const bool lists_;
  const std::optional<std::uint64_t> continue_ms_;
  history::CommandParts undo_;
};

Outcome ShowChanges(const Common& common, const BackupArguments& backup,
                    const ChangesArguments& arguments, Console& console) {
  const history::ChangeQuery query = ChangeQueryOf(arguments);
  ASSIGN_OR_RETURN(const SurveyedArchive opened, OpenArchive(backup, backup.timeline));
  const auto read = [&]() -> Result<history::ChangeSummary> {
    const Interruption interruption;
    ScratchDirectory directory;
    ASSIGN_OR_RETURN(const std::string scratch, directory.Create(backup.temp_directory));
    Progress progress(console, "reading", Progress::kBytes);
    history::Source source = SourceOf(opened, backup, progress);
    source.allows_incomplete = arguments.allows_incomplete;
    return history::SummarizeChanges(source, query, scratch);
  };
  ASSIGN_OR_RETURN(const history::ChangeSummary summary, read());
  const JsonObject coverage = ReportCoverage(summary.coverage);
  ChangesReport report(backup, query, summary, console);
  if (common.json) {
    report.PrintJson(coverage);
  } else {
    report.PrintText();
    console.WriteLine(CoverageText(summary.coverage));
  }
  return kExitDone;
}

}  // namespace

void AddBackupChanges(CLI::App& parent, CommandLine& line) {
  CLI::App& command = AddBackupSubcommand(
      parent, line, "changes", "count the created, changed and deleted keys by prefix and time",
      "  beach backup changes s3://backups/shells\n"
      "  beach backup changes s3://backups/shells --match 'user:*' --only deleted\n"
      "  beach backup changes s3://backups/shells --from 2026-01-31T09:30:00Z --to now --list\n\n"
      "A row covers a minute, or a second if all changes lie within two minutes. Its columns\n"
      "from, to and match are the options that narrow the next run to it. The command also\n"
      "prints how to undo the changes that it has counted. Expiry is no change. MOMENT is a\n"
      "time or a position, as for the option --at of beach backup restore.");
  const auto arguments = std::make_shared<ChangesArguments>();
  history::ChangeQuery& query = arguments->query;
  command
      .add_option("--match", arguments->patterns,
                  "a pattern as in KEYS, with \\xHH for any byte; repeatable; default: all keys")
      ->allow_extra_args(false)
      ->option_text("PATTERN");
  AddDatabaseOption(command, "--database", query.filter.database,
                    "the logical database; default: all");
  AddMomentOption(command, "--from", query.from,
                  "count the writes after this moment; default: 15 minutes before the end");
  AddMomentOption(command, "--to", query.to, "and up to this one; default: the latest state");
  AddWord(command, "--only", {"created", "changed", "deleted"}, "count only this kind of change",
          [&query](std::size_t index) { query.only = static_cast<history::Effect>(index); });
  CLI::Option* const step =
      AddSeconds(command, "--step", "the time that a row covers, such as 1s or 1h",
                 [&query](std::uint64_t seconds) {
                   query.step_ms = std::min(seconds, UINT64_MAX / 1000) * 1000;
                 });
  command.add_flag("--list", arguments->lists, "show a row for each single change")->excludes(step);
  AddNumber(command, "--limit", 1, "show about this many of the earliest rows; default: 200",
            arguments->limit);
  AddIncompleteOption(command, arguments->allows_incomplete);
  AddTimelineOption(command, line.backup, "the timeline; default: the only one that fits");
  command
      .add_option("--temp-dir", line.backup.temp_directory,
                  "the place for temporary files; default: TMPDIR, or else /tmp")
      ->option_text("DIR");
  command.callback([&line, &parent, arguments] {
    RefuseSelectOption(parent);
    line.needs_database = false;
    line.run = [&line, arguments](Console& console) {
      return ShowChanges(line.common, line.backup, *arguments, console);
    };
  });
}

}  // namespace beachdb::tools
