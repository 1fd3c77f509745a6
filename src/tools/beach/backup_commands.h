// Declares `beach backup` and its subcommands to the parser of the command line.
#pragma once

#include "tools/beach/declarations.h"

namespace beachdb::tools {

void AddBackup(CLI::App& app, CommandLine& line);

// Adds a subcommand whose first argument goes into `line.backup.repository`. The caller adds the
// callback, which sets `line.run` and `line.needs_database`.
CLI::App& AddBackupSubcommand(CLI::App& parent, CommandLine& line, const char* name,
                              const char* what, const char* examples);
void AddTimelineOption(CLI::App& command, BackupArguments& backup, const char* about);

}  // namespace beachdb::tools
