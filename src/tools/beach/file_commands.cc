// The commands that work on the files of a database as a whole.
#include <CLI/CLI.hpp>

#include "tools/beach/declarations.h"
#include "tools/cli/option_value.h"

namespace beachdb::tools {
namespace {

void AddCompact(CLI::App& app, CommandLine& line) {
  CLI::App* command = AddCommand(app, "compact", "rewrite files so that dead records are gone",
                                 "  beach --db shells compact\n"
                                 "  beach --db shells compact --from a --to b");
  command->add_option("--from", line.compact.from, "the first key; default: the very first");
  command->add_option("--to", line.compact.to, "the last key; default: the very last");
  command->callback([&line] {
    line.run = [&line](Console& c) { return Compact(line.common, line.compact, c); };
  });
}

void AddCheckpoint(CLI::App& app, CommandLine& line) {
  CLI::App* command = AddCommand(
      app, "checkpoint", "make a second database that shares the table files, in a moment",
      "  beach --db shells checkpoint shells-monday\n"
      "  beach --db shells checkpoint /mnt/same-disk/copy && tar -C /mnt/same-disk -cz copy > "
      "b.tgz\n"
      "\n"
      "DIR must be on the same file system, and not exist yet or be empty. It opens like any\n"
      "database; neither of the two ever touches the other.");
  command->add_option("DIR", line.checkpoint.directory, "where")->required();
  command->callback([&line] {
    line.run = [&line](Console& c) { return Checkpoint(line.common, line.checkpoint, c); };
  });
}

void AddBackupCommand(CLI::App& command, CommandLine& line, bool needs_database,
                      Outcome (*run)(const Common&, const BackupArguments&, Console&)) {
  command.callback([&line, needs_database, run] {
    line.needs_database = needs_database;
    line.run = [&line, run](Console& c) { return run(line.common, line.backup, c); };
  });
}

void AddBackup(CLI::App& app, CommandLine& line) {
  CLI::App* command = AddCommand(
      app, "backup", "states of the database over time, in a directory of any file system",
      "  beach --db shells backup create /mnt/backups/shells\n"
      "  beach backup list /mnt/backups/shells\n"
      "  beach backup verify /mnt/backups/shells\n"
      "  beach backup restore /mnt/backups/shells shells-restored\n"
      "  beach backup prune /mnt/backups/shells --keep 7");
  command->require_subcommand(1);
  BackupArguments& backup = line.backup;
  const auto add = [&](const char* name, const char* what, const char* examples) {
    CLI::App* sub = AddCommand(*command, name, what, examples);
    sub->add_option("REPOSITORY", backup.repository, "the directory of the backups")->required();
    return sub;
  };
  CLI::App* create = add(
      "create", "add a backup; copies what no backup before it has",
      "  beach --db shells backup create /mnt/backups/shells\n\n"
      "The first one makes the repository. It opens the database itself: while a program has it\n"
      "open, that program must make the backup (CreateBackup, beachdb_create_backup).");
  AddBackupCommand(*create, line, true, CreateBackup);
  CLI::App* list = add("list", "the backups, the newest last",
                       "  beach backup list /mnt/backups/shells\n"
                       "  beach backup list /mnt/backups/shells --json | jq '.backups[-1].id'");
  AddBackupCommand(*list, line, false, ListBackups);
  CLI::App* verify = add("verify", "read and check every byte of the backups",
                         "  beach backup verify /mnt/backups/shells && echo sound\n"
                         "  beach backup verify /mnt/backups/shells --id 3");
  AddNumber(*verify, "--id", 1, "only this backup", backup.id);
  AddBackupCommand(*verify, line, false, VerifyBackups);
  CLI::App* restore = add("restore", "write a backup into a new directory, checking every byte",
                          "  beach backup restore /mnt/backups/shells shells-restored\n"
                          "  beach backup restore /mnt/backups/shells shells-monday --id 3");
  restore->add_option("DIR", backup.directory, "where; must not exist yet, or be empty")
      ->required();
  AddNumber(*restore, "--id", 1, "this backup; default: the newest", backup.id);
  AddBackupCommand(*restore, line, false, RestoreBackup);
  CLI::App* prune = add("prune", "remove all backups but the newest ones",
                        "  beach backup prune /mnt/backups/shells --keep 7");
  AddNumber(*prune, "--keep", 1, "so many stay", backup.keep)->required();
  AddBackupCommand(*prune, line, false, PruneBackups);
}

void AddVerify(CLI::App& app, CommandLine& line) {
  CLI::App* command =
      AddCommand(app, "verify", "read and check every byte of every file",
                 "  beach --db shells verify && echo sound\n"
                 "  beach --db shells verify --deep\n"
                 "  beach --db shells verify --json | jq -r '.problems[]'\n\n"
                 "Each problem names file, offset, what was expected and what was found.\n"
                 "Progress and rate are shown on a terminal.");
  command->add_flag("--deep", line.verify.deep,
                    "also hold the tables against each other: no key twice in a level, no newer "
                    "version below an older one");
  command->callback(
      [&line] { line.run = [&line](Console& c) { return Verify(line.common, line.verify, c); }; });
}

void AddSalvage(CLI::App& app, CommandLine& line) {
  CLI::App* command = AddCommand(
      app, "salvage", "copy what is readable of a damaged database into a new one",
      "  beach salvage shells shells-saved\n"
      "  beach salvage shells shells-saved --json | jq .losses\n\n"
      "Nothing in SRC is changed; no process may have it open. The newest readable version of "
      "each\n"
      "key counts. Each loss is told with file, bytes, keys around it and how many entries, as "
      "far\n"
      "as they are known. DST.unfinished is what an interrupted salvage leaves: remove it.\n"
      "Exit codes: 0 complete; 1 with losses, or with a MANIFEST that cannot be read.");
  command->add_option("SRC", line.salvage.source, "the damaged database")->required();
  command->add_option("DST", line.salvage.destination, "the new one; must not exist")->required();
  command->callback([&line] {
    line.needs_database = false;
    line.run = [&line](Console& c) { return SalvageDatabase(line.common, line.salvage, c); };
  });
}

}  // namespace

void AddFileCommands(CLI::App& app, CommandLine& line) {
  AddCompact(app, line);
  AddPlain(app, line, "flush", "write what is in memory into table files",
           "  beach --db shells flush", Flush);
  AddCheckpoint(app, line);
  AddBackup(app, line);
  AddVerify(app, line);
  AddSalvage(app, line);
}

}  // namespace beachdb::tools
