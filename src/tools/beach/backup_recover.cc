#include "tools/beach/backup_recover.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "archive/restore/timeline_plan.h"
#include "base/try.h"
#include "tools/beach/backup_commands.h"
#include "tools/beach/backup_query.h"
#include "tools/beach/database.h"
#include "tools/beach/interruption.h"
#include "tools/beach/recovery_report.h"
#include "tools/beach/remote.h"
#include "tools/beach/scratch_directory.h"
#include "tools/cli/option_value.h"
#include "undo/archive_guard.h"
#include "undo/recovery.h"

namespace beachdb::tools {
namespace {

constexpr const char* kHiddenConflicts =
    "--to now also undoes all later writes of these keys, instead of listing them as conflicts: "
    "find the end of the accident with beach backup changes, or name each key with --key, or add "
    "--undo-later-writes";

struct UndoArguments : undo::RecoveryRequest {
  bool hides_conflicts() const {
    const bool names_each_key = patterns.empty() && !keys.empty();
    return ends_now && !has_target() && !names_each_key && !undoes_later_writes;
  }

  QueryArguments query;
  std::vector<std::string> patterns;
  std::vector<std::string> keys;
  bool allows_other_timeline = false;
  bool ends_now = false;
  bool undoes_later_writes = false;
  bool allows_incomplete = false;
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
  } else if (arguments.yes && arguments.hides_conflicts()) {
    fault = kHiddenConflicts;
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
          "started a new timeline; only the values then show its later writes",
          timeline == 0 ? "no archive" : "another timeline, " + archive::TimelineText(timeline)));
}

bool BeginsIn(std::uint64_t timeline, const SurveyedArchive& opened, const archive::Moment& from) {
  archive::RestoreRequest request{.timeline = timeline};
  return request.SetMoment(from).ok() &&
         archive::PlanTimeline(opened.logs, request, SystemTimeMs()).ok();
}

// Opens the archive once it has the whole interval. If the server writes the timeline, the call
// sets `backup.timeline` to it, and otherwise clears `arguments.server_writes_timeline`.
Result<SurveyedArchive> OpenArchiveOfServer(undo::LiveServer& server, BackupArguments& backup,
                                            UndoArguments& arguments) {
  // The archive itself shows whether it has reached a position.
  const std::uint64_t* const time = std::get_if<std::uint64_t>(&*arguments.query.to);
  if (time != nullptr && *time > SystemTimeMs())
    return Error(Code::kInvalidArgument, "--to is in the future: check its zone, or write now");
  Result<SurveyedArchive> opened = SurveyedArchive();
  RETURN_IF_ERROR(server.Retry([&]() -> Status {
    ASSIGN_OR_RETURN(const auto live, undo::AskArchived(server));
    opened = OpenArchive(backup, backup.timeline);  // The store has retries of its own.
    if (!opened.ok()) return OkStatus();
    const Result<std::uint64_t> timeline = TimelineOfLiveServer(live, *opened, arguments.query);
    if (arguments.allows_other_timeline &&
        (!timeline.ok() || !BeginsIn(*timeline, *opened, *arguments.query.from))) {
      arguments.server_writes_timeline = false;
      return OkStatus();
    }
    ASSIGN_OR_RETURN(backup.timeline, timeline);
    if (time == nullptr) return OkStatus();
    return undo::CheckReached(live, undo::LogEndsOf(opened->logs, *backup.timeline), *time);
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

Outcome RecoverKeys(const Common& common, BackupArguments backup, UndoArguments arguments,
                    Console& console) {
  RETURN_IF_ERROR(CheckUndoArguments(common, arguments));
  ASSIGN_OR_RETURN(arguments.into_prefix, ArgumentBytes(common, arguments.into_prefix));
  ASSIGN_OR_RETURN(arguments.filter, UndoFilterOf(common, arguments));
  arguments.interval = {*arguments.query.from, arguments.query.to};
  arguments.is_dry_run = !arguments.yes;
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
  source.allows_incomplete = arguments.allows_incomplete;
  const undo::RecoveryObserver observer{
      .on_key = std::bind_front(&RecoveryReport::AddKey, &report),
      .on_definition = std::bind_front(&RecoveryReport::AddDefinition, &report),
      .on_staged = std::bind_front(&RecoveryReport::ShowStaged, &report),
      .check = &Interruption::Check};
  ScratchDirectory directory;
  ASSIGN_OR_RETURN(const std::string scratch, directory.Create(backup.temp_directory));
  Result<history::Coverage> read = undo::Recover(server, source, arguments, observer, scratch);
  if (read.ok() && arguments.hides_conflicts()) read->warnings.emplace_back(kHiddenConflicts);
  return report.Finish(read);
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
  AddIncompleteOption(command, arguments.allows_incomplete);
  command.add_flag("--allow-eviction", arguments.allows_eviction,
                   "recover keys even if the server must then evict some");
  command.add_flag("--undo-later-writes", arguments.undoes_later_writes,
                   "accept --to now for other keys than those of --key");
  command.add_flag("--yes", arguments.yes, "make the changes; without it, this is a dry run");
}

}  // namespace

void AddBackupRecover(CLI::App& parent, CommandLine& line) {
  CLI::App& command = AddBackupSubcommand(
      parent, line, "recover", "undo the changes between two moments in a running server",
      "  beach backup recover s3://backups/shop --connect db1:6379 --match 'user:*' \\\n"
      "      --from 2026-01-31T09:30:00Z --to 2026-01-31T09:31:00Z\n\n"
      "Each selected key that changed between the two moments gets the value that it had at\n"
      "--from, and a key that was created is removed. A key that a client has written since --to\n"
      "is a conflict, and stays as it is. Indexes, functions and the jobs of receipts return too.\n"
      "Nothing is written without --yes. After an interruption, run the same command again.\n\n"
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
