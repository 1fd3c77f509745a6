// Declares the commands of `beach` to the CLI11 parser, with one function per group of commands.
// The parser stores the arguments in a CommandLine.
#pragma once

#include <functional>
#include <string>

#include "tools/beach/cluster.h"
#include "tools/beach/commands.h"
#include "tools/migrate/migrate.h"

namespace CLI {  // NOLINT(readability-identifier-naming): theirs
class App;
}  // namespace CLI

namespace beachdb::tools {

// The parsed arguments of all commands. The parser (CLI::App) holds pointers into this object, so
// the object must live as long as the parser.
struct CommandLine {
  Common common;
  PutArguments put;
  GetArguments get;
  DeleteArguments remove;
  DeleteRangeArguments remove_range;
  ScanArguments scan;
  ScanArguments count;
  DiffArguments diff;
  LoadArguments load;
  ExportArguments export_;
  FollowArguments follow;
  CopyArguments copy;
  CompareArguments compare;
  ExplainGetArguments explain_get;
  ScanArguments explain_scan;
  HistoryArguments history;
  TreeArguments tree;
  EventsArguments events;
  WhyArguments why;
  InspectArguments inspect;
  CompactArguments compact;
  CheckpointArguments checkpoint;
  BackupArguments backup;
  VerifyArguments verify;
  SalvageArguments salvage;
  DumpArguments dump;
  CompletionArguments completion;
  ClusterArguments cluster;
  bool needs_database = true;
  // The function that runs the chosen command. The parser sets this field when it recognizes the
  // command's name.
  std::function<Outcome(Console&)> run;
};

CLI::App* AddCommand(CLI::App& app, const char* name, const char* what, const char* examples);
// Adds a command that takes no arguments of its own.
CLI::App* AddPlain(CLI::App& app, CommandLine& line, const char* name, const char* what,
                   const char* examples, Outcome (*run)(const Common&, Console&));
inline constexpr cluster::ShardNumber kShardNumberMax = 2 * cluster::kSlots - 1;
// Adds the option --shard, which chooses one replica of a node in a sharded cluster.
void AddShardOption(CLI::App& command, CommandLine& line);
// Adds the options --from, --to and --prefix.
void AddBounds(CLI::App& command, std::string& from, std::string& to, std::string& prefix);
// Adds the options --from, --to, --prefix, --reverse and --limit.
void AddRange(CLI::App& command, ScanArguments& scan);

// Adds the commands put, get, delete, delete-range, scan, count and diff.
void AddRecordCommands(CLI::App& app, CommandLine& line);
// Adds the commands export and load.
void AddTransferCommands(CLI::App& app, CommandLine& line);
// Adds the commands follow, copy and compare.
void AddMigrationCommands(CLI::App& app, CommandLine& line);
// Adds the commands explain, history, stats, tree, events, why, inspect and dump.
void AddInsideCommands(CLI::App& app, CommandLine& line);
// Adds the commands compact, flush, checkpoint, backup, verify and salvage.
void AddFileCommands(CLI::App& app, CommandLine& line);
// Adds the command cluster and its subcommands.
void AddClusterCommands(CLI::App& app, CommandLine& line);

}  // namespace beachdb::tools
