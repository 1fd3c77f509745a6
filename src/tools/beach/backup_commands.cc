#include "tools/beach/backup_commands.h"

#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "archive/names.h"
#include "archive/text_object.h"
#include "base/strings.h"
#include "tools/beach/backup_keys.h"
#include "tools/beach/backup_query.h"
#include "tools/beach/backup_recover.h"
#include "tools/cli/option_value.h"

namespace beachdb::tools {
namespace {

void AddBackupCommand(CLI::App& command, CommandLine& line, bool needs_database,
                      Outcome (*run)(const Common&, const BackupArguments&, Console&)) {
  command.callback([&line, needs_database, run] {
    line.needs_database = needs_database;
    line.run = [&line, run](Console& c) { return run(line.common, line.backup, c); };
  });
}

CLI::App& AddBackupReader(CLI::App& parent, CommandLine& line, const char* name, const char* what,
                          const char* examples,
                          Outcome (*run)(const Common&, const BackupArguments&, Console&)) {
  CLI::App& command = AddBackupSubcommand(parent, line, name, what, examples);
  AddBackupCommand(command, line, false, run);
  return command;
}

CLI::Option* AddAtOption(CLI::App& command, BackupArguments& backup, const char* about) {
  const auto take = [&backup](const std::string& text) { backup.at = text; };
  return command.add_option_function<std::string>("--at", take, about)->type_name("TIME");
}

CLI::Option* AddMaxAgeOption(CLI::App& command, BackupArguments& backup) {
  const auto take = [&backup](const std::string& text) {
    constexpr std::string_view kUnits = "smhd";
    constexpr std::uint64_t kUnitMs[] = {1000, 60'000, 3'600'000, 86'400'000};
    std::uint32_t count = 0;
    const char* const end = text.data() + text.size();
    const char* const unit = std::from_chars(text.data(), end, count).ptr;
    if (count == 0 || unit + 1 != end || kUnits.find(*unit) == std::string_view::npos) {
      throw CLI::ValidationError(
          "--max-age",
          "expected a time such as 90s, 10m, 6h or 2d, found '" + EscapeBytes(text, 40) + "'");
    }
    backup.age_max_ms = count * kUnitMs[kUnits.find(*unit)];
  };
  return command
      .add_option_function<std::string>(
          "--max-age", take, "fail if an archive's last write is older than this, such as 10m")
      ->type_name("AGE");
}

void AddPartOptions(CLI::App& command, archive::PartChoice& part) {
  const auto take_part = [&part](const std::string& text) {
    std::string_view rest = text;
    const auto number = archive::ParsePlainNumber(archive::TakeField(rest, '/'));
    const auto count = archive::ParsePlainNumber(rest);
    if (!number || !count || *number == 0 || *number > *count ||
        *count > cluster::kShardedNodesMax) {
      throw CLI::ValidationError(
          "--part",
          fmt::format("expected K/N, such as 2/6, with K from 1 to N and N at most {}, found '{}'",
                      cluster::kShardedNodesMax, EscapeBytes(text, 40)));
    }
    part.number = static_cast<std::uint32_t>(*number);
    part.count = static_cast<std::uint32_t>(*count);
  };
  const auto take_id = [&part](const std::string& text) {
    part.cluster = archive::ParseHexDigits(text, 16);
    if (part.cluster) return;
    throw CLI::ValidationError(
        "--cluster-id", "expected 16 hex digits, as the restore of part 1 prints them, found '" +
                            EscapeBytes(text, 40) + "'");
  };
  CLI::Option* const option =
      command
          .add_option_function<std::string>("--part", take_part,
                                            "restore the share of node K of N of a sharded cluster")
          ->type_name("K/N");
  command
      .add_option_function<std::string>("--cluster-id", take_id,
                                        "the ID that the restore of part 1 has printed")
      ->type_name("ID")
      ->needs(option);
}

void AddBackupCreate(CLI::App& parent, CommandLine& line) {
  CLI::App& command = *AddCommand(
      parent, "create", "add a backup, copying only files that earlier backups lack",
      "  beach --db shells backup create /mnt/backups/shells\n"
      "  beach --db shells backup create s3://backups/shells\n"
      "  beach --connect db1:6379 backup create backups --download\n\n"
      "The first backup creates the repository. This command opens the database for writing. If a\n"
      "beachd has it open, use --connect. Any other program that has it open must make the backup\n"
      "itself, with CreateBackup or beachdb_create_backup.\n\n"
      "With --connect, a path is on the server's machine unless you add --download. For a bucket,\n"
      "beach uses its own credentials, and the server needs none.\n\n"
      "The nodes of a sharded cluster store its backup themselves. Name a directory that they\n"
      "all share, or a bucket for which they have credentials.");
  command
      .add_option("REPOSITORY", line.backup.repository,
                  "the directory that holds the backups, on any file system, or s3://bucket/prefix")
      ->required();
  command.add_flag("--download", line.backup.download,
                   "store the server's backup in a directory of this machine; requires --connect");
  command.add_flag("--force", line.backup.force,
                   "store the backup without a key although the server's archive is encrypted");
  AddKeyFileOption(command, line.backup);
  AddBackupCommand(command, line, true, CreateBackup);
}

void AddBackupBase(CLI::App& parent, CommandLine& line) {
  CLI::App& command = *AddCommand(
      parent, "base", "make a server upload a complete base to its archive now",
      "  beach --connect db1:6379 backup base\n\n"
      "The base shares no object with earlier ones, so it makes a damaged archive restorable\n"
      "again. Any node of a cluster passes the request to the leaders of all shards. The command\n"
      "does not wait for the upload. beach backup list shows the base when it is complete.");
  command.add_flag("--force", line.backup.force,
                   "continue an archive that has stopped because its directory is empty, or "
                   "because the cluster is a copy");
  AddBackupCommand(command, line, true, RequestArchiveBase);
}

void AddBackupList(CLI::App& parent, CommandLine& line) {
  CLI::App& command = AddBackupReader(
      parent, line, "list", "list the backups, or the times that an archive can restore",
      "  beach backup list /mnt/backups/shells\n"
      "  beach backup list /mnt/backups/shells --json | jq '.backups[-1].id'\n"
      "  beach backup list s3://backups/shells\n"
      "  beach backup list s3://backups/shells --json | jq -r '.logs[-1].events[-1].before'\n\n"
      "For each timeline of an archive, the command shows the ranges of time that can be\n"
      "restored, the gaps and the bases. It also shows the newest flushes, range deletes and\n"
      "mass deletions, each with the --at value for the position before it. Times are in UTC.",
      ListBackups);
  BackupArguments& backup = line.backup;
  AddAtOption(command, backup, "show only the positions that fit this time, oldest first");
  AddTimelineOption(command, backup, "list only this timeline of an archive");
  AddNumber(command, "--events", 0,
            "the number of events to show for each timeline; default: 100, and 10 mass deletions",
            [&backup](std::uint64_t count) { backup.events = count; });
}

void AddBackupVerify(CLI::App& parent, CommandLine& line) {
  CLI::App& command = AddBackupReader(
      parent, line, "verify", "read and check every byte of the backups or of an archive",
      "  beach backup verify /mnt/backups/shells && echo ok\n"
      "  beach backup verify /mnt/backups/shells --id 3\n"
      "  beach backup verify s3://backups/shells\n"
      "  beach backup verify s3://backups/shells --latest --temp-dir /mnt/scratch\n\n"
      "For an archive, the command reads every object that a restore can need. It then\n"
      "restores the latest state of each timeline into a temporary directory, verifies that\n"
      "database and its collections, and removes it. With --latest, --at or --id, it checks\n"
      "only that one restore. It names each damaged or missing object and the times that it\n"
      "affects, and then exits with 1. It also does so if the latest state lacks writes that\n"
      "the archive knows of. Only --max-age notices a server that has stopped uploading.",
      VerifyBackups);
  BackupArguments& backup = line.backup;
  CLI::Option* id = AddNumber(command, "--id", 1, "verify only this backup or base", backup.id);
  CLI::Option* at =
      AddAtOption(command, backup, "verify only the restore of this time or position");
  command.add_flag("--latest", backup.latest, "verify only the restore of the latest state")
      ->excludes(id)
      ->excludes(at);
  AddMaxAgeOption(command, backup)->excludes(id)->excludes(at);
  AddTimelineOption(command, backup, "verify only this timeline of an archive");
  CLI::Option* place =
      command
          .add_option("--temp-dir", backup.temp_directory,
                      "the place of an archive's trial restore; default: TMPDIR, or else /tmp")
          ->option_text("DIR");
  command.add_flag("--no-restore", backup.no_restore, "only read the objects of an archive")
      ->excludes(place);
}

void AddBackupRestore(CLI::App& parent, CommandLine& line) {
  CLI::App& command = AddBackupReader(
      parent, line, "restore",
      "restore a backup or a time into a new directory, and check every byte",
      "  beach backup restore /mnt/backups/shells shells-restored\n"
      "  beach backup restore /mnt/backups/shells shells-monday --id 3\n"
      "  beach backup restore s3://backups/shells shells-latest\n"
      "  beach backup restore s3://backups/shells shells-before --at 2026-01-31T09:30:00Z\n\n"
      "An archive restores the latest state, or with --at every write up to that time. TIME\n"
      "is now, 2026-01-31T09:30:00Z, 2026-01-31T10:30:00.250+01:00, '2026-01-31 09:30:00' or\n"
      "@1769851800. A time needs a zone unless this machine is in UTC. With --id alone, the\n"
      "result is that base without later writes. With --id and --at, the restore starts from "
      "it.\n\n"
      "--at also takes a position from `beach backup list`, such as 9f86d081884c7d65:1042. A\n"
      "time that has occurred twice, because a clock went back, is refused.\n\n"
      "The result starts as a standalone server or as the first node of a new cluster. If a\n"
      "restore from an archive fails or is interrupted, nothing opens DIR, and you can run it\n"
      "again. For an archive, DIR may hold lost+found, and needs free space for the base, the\n"
      "later writes and 64 MiB.\n\n"
      "A sharded cluster is restored as one node, or with --part as several. Restore part 1\n"
      "first. It prints the command for the other parts.",
      RestoreBackup);
  AddPartOptions(command, line.backup.part);
  BackupArguments& backup = line.backup;
  command.add_option("DIR", backup.directory, "the target; must be empty or not exist yet")
      ->required();
  AddNumber(command, "--id", 1, "the backup or base to restore; default: the newest", backup.id);
  AddAtOption(command, backup,
              "the time or position to restore from an archive; default: the latest state");
  AddTimelineOption(command, backup, "the timeline of an archive; default: the only one that fits");
  command.add_flag("--force", backup.force,
                   "restore as much as possible although the archive lacks writes");
}

void AddBackupPrune(CLI::App& parent, CommandLine& line) {
  CLI::App& command = AddBackupReader(
      parent, line, "prune", "remove old backups, or a timeline that has ended",
      "  beach backup prune /mnt/backups/shells --keep 7\n"
      "  beach backup prune s3://backups/shells --timeline 9f86d081884c7d65\n\n"
      "--keep applies to the backups of `beach backup create`. A server prunes its own\n"
      "timeline by archive-keep, but never another one. --timeline alone removes a whole\n"
      "timeline. It refuses unless a timeline with a base was written later, and this one has\n"
      "had no write for an hour.",
      PruneBackups);
  BackupArguments& backup = line.backup;
  AddNumber(command, "--keep", 1, "the number of backups to keep", backup.keep);
  AddTimelineOption(command, backup,
                    "the timeline to remove; with --keep, the timeline of the backups");
}

}  // namespace

CLI::App& AddBackupSubcommand(CLI::App& parent, CommandLine& line, const char* name,
                              const char* what, const char* examples) {
  CLI::App& command = *AddCommand(parent, name, what, examples);
  command
      .add_option("REPOSITORY", line.backup.repository,
                  "a directory of backups, or an archive: s3://bucket/prefix or a directory")
      ->required();
  AddKeyFileOption(command, line.backup);
  return command;
}

void AddTimelineOption(CLI::App& command, BackupArguments& backup, const char* about) {
  const auto take = [&backup](const std::string& text) {
    backup.timeline = archive::ParseTimeline(text);
    if (backup.timeline) return;
    throw CLI::ValidationError("--timeline",
                               "expected 16 hex digits, as beach backup list shows them, found '" +
                                   EscapeBytes(text, 40) + "'");
  };
  command.add_option_function<std::string>("--timeline", take, about)->type_name("ID");
}

void AddBackup(CLI::App& app, CommandLine& line) {
  CLI::App* command = AddCommand(
      app, "backup", "create, list, verify, restore and prune incremental backups",
      "  beach --db shells backup create /mnt/backups/shells\n"
      "  beach backup list /mnt/backups/shells\n"
      "  beach backup verify /mnt/backups/shells\n"
      "  beach backup restore /mnt/backups/shells shells-restored\n"
      "  beach backup prune /mnt/backups/shells --keep 7\n"
      "  beach backup list s3://backups/shells\n"
      "  beach backup restore s3://backups/shells before --at 2026-01-31T09:30:00Z\n\n"
      "The commands also work on an archive, which beachd --archive keeps in a bucket or a\n"
      "directory. A bucket's endpoint and credentials come from the AWS variables and files.");
  command->require_subcommand(1);
  AddBackupCreate(*command, line);
  AddBackupList(*command, line);
  AddBackupVerify(*command, line);
  AddBackupRestore(*command, line);
  AddBackupPrune(*command, line);
  AddBackupHistory(*command, line);
  AddBackupChanges(*command, line);
  AddBackupRecover(*command, line);
  AddBackupRotateKey(*command, line);
  AddBackupBase(*command, line);
}

}  // namespace beachdb::tools
