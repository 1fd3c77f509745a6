// Declares the maintenance commands: compact, flush, checkpoint, backup, verify and salvage.
#include <CLI/CLI.hpp>

#include "tools/beach/backup_commands.h"
#include "tools/beach/declarations.h"
#include "tools/cli/option_value.h"

namespace beachdb::tools {
namespace {

void AddCompact(CLI::App& app, CommandLine& line) {
  CLI::App* command =
      AddCommand(app, "compact", "compact table files to drop deleted and overwritten records",
                 "  beach --db shells compact\n"
                 "  beach --db shells compact --from a --to b");
  command->add_option("--from", line.compact.from,
                      "the first key (inclusive); default: no lower bound");
  command->add_option("--to", line.compact.to, "the last key (inclusive); default: no upper bound");
  AddShardOption(*command, line);
  command->callback([&line] {
    line.run = [&line](Console& c) { return Compact(line.common, line.compact, c); };
  });
}

void AddCheckpoint(CLI::App& app, CommandLine& line) {
  CLI::App* command = AddCommand(
      app, "checkpoint", "copy the database quickly, by hard-linking its table files",
      "  beach --db shells checkpoint shells-monday\n"
      "  beach --db shells checkpoint /mnt/same-disk/copy && tar -C /mnt/same-disk -cz copy > "
      "b.tgz\n"
      "\n"
      "DIR must be on the same file system, and must be empty or not exist yet. The checkpoint\n"
      "is an ordinary database. Later writes to either database do not affect the other.");
  command->add_option("DIR", line.checkpoint.directory, "the directory of the new checkpoint")
      ->required();
  command->callback([&line] {
    line.run = [&line](Console& c) { return Checkpoint(line.common, line.checkpoint, c); };
  });
}

void AddVerify(CLI::App& app, CommandLine& line) {
  CLI::App* command =
      AddCommand(app, "verify", "read and check every byte of every file",
                 "  beach --db shells verify && echo ok\n"
                 "  beach --db shells verify --deep\n"
                 "  beach --db shells verify --json | jq -r '.problems[]'\n\n"
                 "Each problem names the file, the offset, and the expected and actual contents.\n"
                 "On a terminal, the command shows its progress and throughput.");
  command->add_flag("--deep", line.verify.deep,
                    "also compare the tables: no key may occur twice in a level, and no newer "
                    "version may be below an older one");
  AddShardOption(*command, line);
  command->callback(
      [&line] { line.run = [&line](Console& c) { return Verify(line.common, line.verify, c); }; });
}

void AddSalvage(CLI::App& app, CommandLine& line) {
  CLI::App* command = AddCommand(
      app, "salvage", "copy the readable data of a corrupt database into a new one",
      "  beach salvage shells shells-saved\n"
      "  beach salvage shells shells-saved --json | jq .losses\n\n"
      "SRC is not changed, and no process may have it open. The newest readable version of each\n"
      "key is copied. Each loss is reported with its file, byte range, key range and number of\n"
      "entries, where known. An interrupted salvage leaves DST.unfinished, which you must remove.\n"
      "Exit codes: 0 nothing was lost; 1 data was lost, or the MANIFEST cannot be read.");
  command->add_option("SRC", line.salvage.source, "the damaged database")->required();
  command->add_option("DST", line.salvage.destination, "the new database; must not exist")
      ->required();
  command->callback([&line] {
    line.needs_database = false;
    line.run = [&line](Console& c) { return SalvageDatabase(line.common, line.salvage, c); };
  });
}

}  // namespace

void AddFileCommands(CLI::App& app, CommandLine& line) {
  AddCompact(app, line);
  AddPlain(app, line, "flush", "write the memtables to table files", "  beach --db shells flush",
           Flush);
  AddCheckpoint(app, line);
  AddBackup(app, line);
  AddVerify(app, line);
  AddSalvage(app, line);
}

}  // namespace beachdb::tools
