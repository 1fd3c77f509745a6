// Declares the options and the output that `beach backup history`, `changes` and `recover` share.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/json_object.h"
#include "history/command_text.h"
#include "history/query.h"
#include "tools/beach/backup_archive.h"
#include "tools/beach/declarations.h"
#include "tools/cli/option_value.h"
#include "tools/cli/progress.h"

namespace beachdb::tools {

struct QueryArguments {
  std::optional<int> database;
  std::optional<archive::Moment> from;
  std::optional<archive::Moment> to;
};

void AddBackupHistory(CLI::App& parent, CommandLine& line);
void AddBackupChanges(CLI::App& parent, CommandLine& line);

CLI::Option* AddMomentOption(CLI::App& command, const char* name,
                             std::optional<archive::Moment>& moment, const char* about);
CLI::Option* AddDatabaseOption(CLI::App& command, const char* name, std::optional<int>& database,
                               const char* about);
void AddIncompleteOption(CLI::App& command, bool& allows_incomplete);
// Throws a usage error for --select, which these commands would ignore.
void RefuseSelectOption(const CLI::App& backup);

// `opened` must outlive the result.
history::Source SourceOf(const SurveyedArchive& opened, const BackupArguments& arguments);
// Returns a source that shows the downloaded bytes in `progress`. Both must outlive it.
history::Source SourceOf(const SurveyedArchive& opened, const BackupArguments& arguments,
                         Progress& progress);
// Returns the parts that every printed command takes over from the user's own.
history::CommandParts CommandPartsOf(const BackupArguments& arguments);
// Returns the command that undoes the writes, with a placeholder for the server's address.
std::string UndoCommand(const history::CommandParts& parts);
// Returns the line that says what a query has read.
std::string CoverageText(const history::Coverage& coverage);
// Prints the warnings, and returns the fields that say what a query has read.
JsonObject ReportCoverage(const history::Coverage& coverage);

}  // namespace beachdb::tools
