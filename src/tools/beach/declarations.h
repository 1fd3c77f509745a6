// The command line of `beach` as CLI11 has it: one function a group of commands declares them, and
// what is given lands in CommandLine. Only command_line.cc and those functions need this.
#pragma once

#include <functional>
#include <string>

#include "tools/beach/commands.h"

namespace CLI {  // NOLINT(readability-identifier-naming): theirs
class App;
}  // namespace CLI

namespace beachdb::tools {

// Everything that the command line can say. Lives as long as the App that points into it.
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
  ExplainGetArguments explain_get;
  ScanArguments explain_scan;
  HistoryArguments history;
  TreeArguments tree;
  EventsArguments events;
  WhyArguments why;
  CompactArguments compact;
  CheckpointArguments checkpoint;
  BackupArguments backup;
  VerifyArguments verify;
  SalvageArguments salvage;
  DumpArguments dump;
  CompletionArguments completion;
  bool needs_database = true;
  std::function<Outcome(Console&)> run;  // set by the command that was given
};

CLI::App* AddCommand(CLI::App& app, const char* name, const char* what, const char* examples);
// A command without arguments of its own.
void AddPlain(CLI::App& app, CommandLine& line, const char* name, const char* what,
              const char* examples, Outcome (*run)(const Common&, Console&));
// --from, --to and --prefix.
void AddBounds(CLI::App& command, std::string& from, std::string& to, std::string& prefix);
// Those, --reverse and --limit.
void AddRange(CLI::App& command, ScanArguments& scan);

// put, get, delete, delete-range, scan, count, diff.
void AddRecordCommands(CLI::App& app, CommandLine& line);
// export, load.
void AddTransferCommands(CLI::App& app, CommandLine& line);
// explain, history, stats, tree, events, why, dump.
void AddInsideCommands(CLI::App& app, CommandLine& line);
// compact, flush, checkpoint, backup, verify, salvage.
void AddFileCommands(CLI::App& app, CommandLine& line);

}  // namespace beachdb::tools
