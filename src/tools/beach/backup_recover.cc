#include "tools/beach/backup_recover.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "archive/shard_logs.h"
#include "base/try.h"
#include "history/differences.h"
#include "text/numbers.h"
#include "tools/beach/backup_commands.h"
#include "tools/beach/backup_query.h"
#include "tools/beach/database.h"
#include "tools/beach/interruption.h"
#include "tools/beach/recovery_report.h"
#include "tools/beach/remote.h"
#include "tools/cli/option_value.h"
#include "undo/archive_guard.h"
#include "undo/key_recovery.h"

namespace beachdb::tools {
namespace {

struct UndoArguments {
  bool has_target() const { return into_database || !into_prefix.empty(); }

  QueryArguments query;
  std::vector<std::string> patterns;
  std::vector<std::string> keys;
  std::vector<std::string> kinds;  // of change; all if it is empty
  std::string into_prefix;
  std::optional<int> into_database;
  undo::TtlChoice ttl = undo::TtlChoice::kKeep;
  bool allows_other_timeline = false;
  bool ends_now = false;
  bool lists_all = false;
  bool yes = false;
};

Status CheckUndoArguments(const Common& common, const UndoArguments& arguments) {
  const char* fault = nullptr;
  if (common.server.empty()) {
    fault = "--connect is required, because keys are recovered into a running server";
  } else if (common.read_only && arguments.yes) {
    fault = "--read-only allows only a dry run: remove it, or remove --yes";
  } else if (arguments.into_database && arguments.into_database == arguments.query.database &&
             arguments.into_prefix.empty()) {
    fault = "--into-database names the keys' own database: remove it, or add --into-prefix";
  }
  return fault == nullptr ? OkStatus() : Error(Code::kInvalidArgument, fault);
}

Result<history::KeyFilter> UndoFilterOf(const Common& common, const UndoArguments& arguments) {
  std::vector<std::string> patterns(arguments.patterns.size());
  std::transform(arguments.patterns.begin(), arguments.patterns.end(), patterns.begin(),
                 history::ParsePattern);
  for (const std::string& text : arguments.keys) {
    ASSIGN_OR_RETURN(const std::string key, ArgumentBytes(common, text));
    patterns.push_back(history::PatternOfKey(key));
  }
  if (patterns.empty()) return history::KeyFilter{arguments.query.database};
  return history::KeyFilter{
      arguments.query.database, patterns.front(), {patterns.begin() + 1, patterns.end()}};
}

// ---- the guards ---------------------------------------------------------------------------------

// Returns the timeline that the server writes, if it is in the archive and the user names no other.
Result<std::uint64_t> TimelineOfLiveServer(const std::vector<undo::ArchivedShard>& live,
                                           const SurveyedArchive& opened,
                                           const QueryArguments& query) {
  const std::uint64_t timeline =
      live.empty() ? 0 : archive::ParseTimeline(live.front().timeline).value_or(0);
  if (!live.empty() && timeline == 0)
    return Error(Code::kBusy, "the server has no timeline yet: look at its archive in beach stats");
  const auto is_its_log = [&](const auto& log) { return log.description.id.timeline == timeline; };
  const auto fits = [&](const archive::Moment& moment) {
    const auto* const position = std::get_if<archive::ArchivePosition>(&moment);
    return position == nullptr || position->timeline == timeline;
  };
  if (std::any_of(opened.logs.begin(), opened.logs.end(), is_its_log) && fits(*query.from) &&
      fits(*query.to))
    return timeline;
  return Error(
      Code::kInvalidArgument,
      fmt::format(
          "these changes may belong to another database, because the server writes "
          "{}: check the archive's address and --connect, or add "
          "--allow-other-timeline if the server is a restored copy or has "
          "started a new timeline",
          timeline == 0 ? "no archive" : "another timeline, " + archive::TimelineText(timeline)));
}

std::vector<undo::LogEnd> LogEndsOf(const SurveyedArchive& opened, std::uint64_t timeline) {
  std::vector<undo::LogEnd> ends;
  for (const archive::LogSurvey& log : opened.logs) {
    const archive::LogId id = log.description.id;
    if (id.timeline == timeline && log.head)
      ends.push_back({archive::ShardOfLog(id), log.head->last.position, log.head->last_time_ms});
  }
  return ends;
}

// Opens the archive once it has the whole interval, and sets `backup.timeline` to the server's.
Result<SurveyedArchive> OpenArchiveOfServer(undo::LiveServer& server, BackupArguments& backup,
                                            const UndoArguments& arguments) {
  // The archive itself shows whether it has reached a position.
  const std::uint64_t* const time = std::get_if<std::uint64_t>(&*arguments.query.to);
  if (time != nullptr && *time > SystemTimeMs())
    return Error(Code::kInvalidArgument, "--to is in the future; a time without a zone is in UTC");
  Result<SurveyedArchive> opened = SurveyedArchive();
  RETURN_IF_ERROR(server.Retry([&]() -> Status {
    ASSIGN_OR_RETURN(const auto live, undo::AskArchived(server));
    opened = OpenArchive(backup, backup.timeline);  // The store has retries of its own.
    if (!opened.ok() || arguments.allows_other_timeline) return OkStatus();
    ASSIGN_OR_RETURN(backup.timeline, TimelineOfLiveServer(live, *opened, arguments.query));
    if (time == nullptr) return OkStatus();
    return undo::CheckReached(live, LogEndsOf(*opened, *backup.timeline), *time);
  }));
  return opened;
}

// ---- the recovery -------------------------------------------------------------------------------

Result<std::unique_ptr<rdb_keys::ScanConnection>> ConnectForUndo(Common common, int database) {
  constexpr std::uint32_t kDeadlineMs = 20'000;
  common.client.database = database;
  ASSIGN_OR_RETURN(std::unique_ptr<Remote> remote, Remote::Connect(common, kDeadlineMs));
  RETURN_IF_ERROR(remote->IsSharded());  // It refuses the redis-cluster-port.
  return std::unique_ptr<rdb_keys::ScanConnection>(std::move(remote));
}

Result<types::Contents> ContentsOfState(const history::KeyState& state) {
  if (!state.record) return types::Contents();
  ASSIGN_OR_RETURN(types::Contents contents, types::ContentsOf(*state.records, *state.record));
  contents.visit = [visit_all = std::move(contents.visit)](const types::RowVisitor& visit) {
    return visit_all([&](types::Row row) -> Result<bool> {
      RETURN_IF_ERROR(Interruption::Check());
      return visit(row);
    });
  };
  return contents;
}

bool IsOfChosenKind(const history::KeyDifference& key, const std::vector<std::string>& kinds) {
  const char* const kind = !key.before.record ? "created"
                           : key.after.record ? "changed"
                                              : "deleted";
  return kinds.empty() || std::find(kinds.begin(), kinds.end(), kind) != kinds.end();
}

Status UndoDifference(const history::KeyDifference& key, const UndoArguments& arguments,
                      undo::KeyRecovery& recovery) {
  if (arguments.has_target() && !key.before.record) return OkStatus();
  undo::KeyChange change{.database = arguments.into_database.value_or(key.database),
                         .key = arguments.into_prefix + std::string(key.key),
                         .before_ms = key.before.expiry_now_ms};
  ASSIGN_OR_RETURN(change.before, ContentsOfState(key.before));
  // A key under another name must not exist yet.
  if (!arguments.has_target()) {
    ASSIGN_OR_RETURN(change.after, ContentsOfState(key.after));
  }
  return recovery.Add(std::move(change));
}

Outcome RecoverKeys(const Common& common, BackupArguments backup, UndoArguments arguments,
                    Console& console) {
  RETURN_IF_ERROR(CheckUndoArguments(common, arguments));
  ASSIGN_OR_RETURN(arguments.into_prefix, ArgumentBytes(common, arguments.into_prefix));
  ASSIGN_OR_RETURN(const history::KeyFilter filter, UndoFilterOf(common, arguments));
  RecoveryReport report(console, {common.json, !arguments.yes, arguments.lists_all});
  undo::LiveServer server([&common](int database) { return ConnectForUndo(common, database); },
                          net::PosixNetwork().clock());
  RETURN_IF_ERROR(server.ConnectionTo(0));  // A wrong address fails at once.
  ASSIGN_OR_RETURN(const SurveyedArchive opened, OpenArchiveOfServer(server, backup, arguments));

  const Interruption interruption;
  history::Source source = SourceOf(opened, backup);
  source.progress = [&report](const history::Progress& done) {
    report.ShowReading(done);
    return Interruption::Check();
  };
  undo::KeyRecovery recovery(
      server, {.is_dry_run = !arguments.yes,
               .ttl = arguments.ttl,
               .seed = source.environment->Seed(),
               .report = [&report](const auto& change,
                                   const auto& result) { report.AddKey(change, result); },
               .on_staged = [&report](std::uint64_t bytes) { report.ShowStaged(bytes); }});
  ASSIGN_OR_RETURN(const std::string scratch, MakeScratchDirectory(backup.temp_directory));
  std::uint64_t left_out = 0;
  Result<history::Coverage> read =
      history::VisitDifferences(source, {*arguments.query.from, arguments.query.to}, filter,
                                scratch, [&](const history::KeyDifference& key) {
                                  if (IsOfChosenKind(key, arguments.kinds))
                                    return UndoDifference(key, arguments, recovery);
                                  ++left_out;
                                  return OkStatus();
                                });
  if (read.ok() && left_out > 0) {
    read->warnings.push_back(
        fmt::format("--only leaves out {} with another kind of change from --from to --to; use "
                    "--list without --only to see all keys",
                    Counted(left_out, "key")));
  }
  if (read.ok() && arguments.ends_now && !arguments.has_target()) {
    read->warnings.emplace_back(
        "--to now also undoes all later writes of these keys, instead of listing them as "
        "conflicts: find the end of the accident with beach backup changes");
  }
  const Status flushed = read.ok() ? recovery.Flush() : OkStatus();
  return report.Finish(flushed.ok() ? read : flushed.error());
}

// ---- the options --------------------------------------------------------------------------------

void AddUndoOptions(CLI::App& command, UndoArguments& arguments) {
  const auto add_list = [&](const char* name, const char* value, std::vector<std::string>& list,
                            const char* about) {
    // The parser would divide a value in brackets, such as the pattern [ab], if it filled a vector.
    const auto take = [&list](const std::string& text) { list.push_back(text); };
    return command.add_option_function<std::string>(name, take, about)
        ->trigger_on_parse()
        ->option_text(value);
  };
  QueryArguments& query = arguments.query;
  AddMomentOption(command, "--from", query.from, "the last good time or position")->required();
  AddMomentOption(command, "--to", query.to, "the end of the accident")
      ->required()
      ->each([&arguments](const std::string& text) { arguments.ends_now = text == "now"; });
  add_list("--match", "PATTERN", arguments.patterns,
           "recover the keys that match, as in KEYS; repeatable; default: all keys");
  add_list("--key", "KEY", arguments.keys, "recover exactly this key; repeatable");
  CLI::Option* const database = AddDatabaseOption(command, "--database", query.database,
                                                  "recover only this database; default: all");
  add_list("--only", "KIND", arguments.kinds,
           "recover only the keys that were deleted, changed or created; repeatable")
      ->check(CLI::IsMember({"deleted", "changed", "created"}));
  command
      .add_option("--into-prefix", arguments.into_prefix,
                  "store the old values under this prefix, and leave the keys alone")
      ->option_text("PREFIX")
      ->check([](const std::string& text) { return text.empty() ? "it must not be empty" : ""; });
  AddDatabaseOption(command, "--into-database", arguments.into_database,
                    "store the old values in this database; requires --database")
      ->needs(database);
  AddChoice<undo::TtlChoice>(
      command, "--ttl",
      {{"keep", undo::TtlChoice::kKeep},
       {"remaining", undo::TtlChoice::kRemaining},
       {"none", undo::TtlChoice::kNone}},
      "the old expiry times (default), the time that was left at --from, or no TTLs",
      arguments.ttl);
  command.add_flag("--list", arguments.lists_all, "list every key, not only the conflicts");
  command.add_flag("--allow-other-timeline", arguments.allows_other_timeline,
                   "accept a server that does not write this timeline of the archive");
  command.add_flag("--yes", arguments.yes, "make the changes; without it, this is a dry run");
}

}  // namespace

void AddBackupRecover(CLI::App& parent, CommandLine& line) {
  CLI::App& command = AddBackupSubcommand(
      parent, line, "recover", "undo the changes between two moments in a running server",
      "  beach backup recover s3://backups/shop --connect db1:6379 --match 'user:*' \\\n"
      "      --from 2026-01-31T09:30:00Z --to 2026-01-31T09:31:00Z\n\n"
      "Each selected key that changed between the two moments gets the value that it had at\n"
      "--from, and a key that was created is removed. A key that no longer has its value of --to\n"
      "is a conflict, and stays as it is. Nothing is written without --yes. After an\n"
      "interruption, run the same command again.\n\n"
      "The exit code is 1 if there are conflicts, and 7 if some keys could not be recovered.");
  const auto arguments = std::make_shared<UndoArguments>();
  AddUndoOptions(command, *arguments);
  AddTimelineOption(command, line.backup, "the timeline of the accident; default: the server's");
  command
      .add_option("--temp-dir", line.backup.temp_directory,
                  "the place for temporary files; default: TMPDIR, or else /tmp")
      ->option_text("DIR");
  command.callback([&line, &parent, arguments] {
    RefuseSelectOption(parent);
    line.needs_database = false;
    line.run = [&line, arguments](Console& console) {
      return RecoverKeys(line.common, line.backup, *arguments, console);
    };
  });
}

}  // namespace beachdb::tools
