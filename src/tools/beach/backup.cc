#include "beachdb/backup.h"

#include <cstdio>
#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "archive/restore/expiry_clock.h"
#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "base/utc_time.h"
#include "file_views/event_file.h"
#include "io/environment.h"
#include "text/encodings.h"
#include "text/numbers.h"
#include "tools/beach/backup_archive.h"
#include "tools/beach/backup_keys.h"
#include "tools/beach/database.h"
#include "tools/beach/indexes.h"
#include "tools/beach/upload_backup.h"
#include "tools/cli/progress.h"

namespace beachdb::tools {
namespace {

BackupOptions OptionsWith(Progress& progress) {
  BackupOptions options;
  options.progress = [&progress](const BackupProgress& done) {
    progress.Show(done.bytes >> 20, done.bytes, done.bytes_all);
  };
  return options;
}

std::string IdsOf(const std::vector<std::uint64_t>& ids) {
  return fmt::format("{}", fmt::join(ids, ", "));
}

void PrintProblems(const std::vector<std::string>& problems, Console& console) {
  for (const std::string& problem : problems) console.WriteLine(ForTerminal("damaged: " + problem));
}

}  // namespace

Outcome CreateBackup(const Common& common, const BackupArguments& arguments, Console& console) {
  // A script that sets the variable wants encryption, even if the value is empty by mistake.
  if (arguments.key_file.empty() && std::getenv("BEACH_ARCHIVE_KEY_FILE") != nullptr) {
    return Error(Code::kInvalidArgument,
                 "BEACH_ARCHIVE_KEY_FILE is empty: name the key file, or unset the variable for a "
                 "backup without encryption");
  }
  ASSIGN_OR_RETURN(const bool is_uploaded, IsUploadedBackup(common, arguments));
  if (common.remote != nullptr)
    RETURN_IF_ERROR(CheckKeysOfServerBackup(*common.remote, arguments, is_uploaded));
  auto opened = OpenDatabase(common, IfMissing::kRefuse);
  if (!opened.ok() && opened.error().code() == Code::kBusy && !IsHeldByServer(opened.error())) {
    return Error(
        Code::kBusy,
        opened.error().message() +
            "; that program can make a live backup with CreateBackup or beachdb_create_backup");
  }
  ASSIGN_OR_RETURN(DatabaseUse db, std::move(opened));
  const auto make = [&]() -> Result<std::string> {
    if (is_uploaded) {
      ASSIGN_OR_RETURN(const BackupInfo sent, UploadBackup(common, db, arguments, console));
      return sent.ToJson();
    }
    if (common.remote != nullptr)
      return common.remote->AskText({"BEACH.BACKUP", arguments.repository});
    Progress progress(console, "copying", "MiB");
    ASSIGN_OR_RETURN(const BackupInfo info, beachdb::CreateBackup(db.local(), arguments.repository,
                                                                  OptionsWith(progress)));
    return info.ToJson();
  };
  ASSIGN_OR_RETURN(const std::string json, make());
  ASSIGN_OR_RETURN(const nlohmann::json made, ParseReport(json));
  RETURN_IF_ERROR(db.Close());
  if (common.json) {
    console.WriteLine(json);
  } else {
    console.WriteLine(fmt::format("backup {} in {}: {}, {} of them new", EventNumber(made, "id"),
                                  Readable(arguments.repository),
                                  Counted(EventNumber(made, "files"), "file"),
                                  Grouped(EventNumber(made, "new_files"))));
  }
  return kExitDone;
}

Outcome RequestArchiveBase(const Common& common, const BackupArguments& arguments,
                           Console& console) {
  if (common.remote == nullptr)
    return Error(Code::kInvalidArgument, "only a running server makes a base: use --connect");
  RETURN_IF_ERROR(arguments.force ? common.remote->Ask({"BEACH.ARCHIVE", "BASE", "FORCE"})
                                  : common.remote->Ask({"BEACH.ARCHIVE", "BASE"}));
  console.WriteLine(common.json
                        ? JsonObject().Add("requested", true).Text()
                        : "requested a complete base; beach backup list shows it after its upload");
  return kExitDone;
}

Outcome ListBackups(const Common& common, const BackupArguments& arguments, Console& console) {
  ASSIGN_OR_RETURN(const bool is_archive, NamesArchive(arguments));
  if (is_archive) return ListArchive(common, arguments, console);
  ASSIGN_OR_RETURN(const BackupList list, beachdb::ListBackups(arguments.repository));
  const ExitCode code = list.problems.empty() ? kExitDone : kExitNotFound;
  if (common.json) {
    console.WriteLine(list.ToJson());
    return code;
  }
  console.WriteLine(fmt::format("{:>6}  {:<19}  {:>7}  {:>10}  {:>10}  {:>12}", "id", "made (UTC)",
                                "files", "size", "new", "seqno"));
  for (const BackupInfo& info : list.backups) {
    console.WriteLine(fmt::format("{:>6}  {:<19}  {:>7}  {:>10}  {:>10}  {:>12}", info.id,
                                  FormatUtc("%F %T", info.created_micros / 1000), info.files,
                                  FormatBytes(info.bytes), FormatBytes(info.new_bytes),
                                  info.last_seqno));
  }
  PrintProblems(list.problems, console);
  return code;
}

Outcome VerifyBackups(const Common& common, const BackupArguments& arguments, Console& console) {
  ASSIGN_OR_RETURN(const bool is_archive, NamesArchive(arguments));
  if (is_archive) return VerifyArchive(common, arguments, console);
  const auto report = [&] {
    Progress progress(console, "verifying", "MiB");
    return beachdb::VerifyBackups(arguments.repository, arguments.id, OptionsWith(progress));
  }();
  if (!report.ok()) return report.error();
  const bool sound = report->problems.empty();
  if (common.json) {
    console.WriteLine(report->ToJson());
  } else {
    PrintProblems(report->problems, console);
    console.WriteLine(fmt::format(
        "{}: {}, {}, {}", sound ? "all is well" : Counted(report->problems.size(), "problem"),
        Counted(report->backups, "backup"), Counted(report->files, "file"),
        FormatBytes(report->bytes)));
    if (report->unused_files > 0) {
      console.WriteLine(
          fmt::format("{} left by an interrupted run: the next create or prune removes such files",
                      Counted(report->unused_files, "file")));
    }
  }
  return sound ? kExitDone : kExitNotFound;
}

Outcome RestoreBackup(const Common& common, const BackupArguments& arguments, Console& console) {
  ASSIGN_OR_RETURN(const bool is_archive, NamesArchive(arguments));
  if (is_archive) return RestoreArchive(common, arguments, console);
  // ID 0 means the newest backup. Look up its real ID before restoring, because another backup may
  // be added during the restore.
  std::uint64_t id = arguments.id;
  if (id == 0) {
    ASSIGN_OR_RETURN(const BackupList list, beachdb::ListBackups(arguments.repository));
    if (!list.backups.empty()) id = list.backups.back().id;
  }
  const Result<std::vector<std::string>> restored = [&] {
    Progress progress(console, "restoring", "MiB");
    Options options;
    options.environment = &SystemEnvironment();
    return archive::RestoreWithSystemClock(
        arguments.directory, options,
        [&](const std::string& folder) {
          return beachdb::RestoreBackup(arguments.repository, id, folder, OptionsWith(progress));
        },
        RestartIndexes);
  }();
  RETURN_IF_ERROR(restored);
  SayWarnings(*restored);
  if (common.json) {
    console.WriteLine(JsonObject().Add("id", id).Bytes("directory", arguments.directory).Text());
  } else {
    console.WriteLine(fmt::format("restored backup {} to {}", id, Readable(arguments.directory)));
  }
  return kExitDone;
}

Outcome PruneBackups(const Common& common, const BackupArguments& arguments, Console& console) {
  ASSIGN_OR_RETURN(const bool is_archive, NamesArchive(arguments));
  if (is_archive) return PruneArchive(common, arguments, console);
  if (arguments.keep == 0)
    return Error(Code::kInvalidArgument, "--keep is required; see beach backup prune --help");
  ASSIGN_OR_RETURN(const PruneReport report,
                   beachdb::PruneBackups(arguments.repository, arguments.keep));
  if (common.json) {
    console.WriteLine(report.ToJson());
    return kExitDone;
  }
  const std::string removed =
      report.removed.empty()
          ? "no backup removed"
          : fmt::format("removed {}: {}", Counted(report.removed.size(), "backup"),
                        IdsOf(report.removed));
  console.WriteLine(fmt::format("{}; {} freed, {} left", removed, FormatBytes(report.bytes),
                                Counted(report.kept, "backup")));
  return kExitDone;
}

}  // namespace beachdb::tools
