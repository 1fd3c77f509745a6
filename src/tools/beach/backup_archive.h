// Declares the code that the subcommands of `beach backup` share for an archive. An archive is the
// continuous backup of a server, or the backups in a bucket. backup.cc handles repositories.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "archive/restore/moment.h"
#include "archive/restore/restore.h"
#include "archive/survey.h"
#include "objects/object_store.h"
#include "tools/beach/commands.h"
#include "tools/cli/progress.h"

namespace beachdb::tools {

// Returns true if the arguments name an archive, and false if they name a repository or neither.
// Returns kInvalidArgument if they name a repository, but have an option that needs an archive.
Result<bool> NamesArchive(const BackupArguments& arguments);

struct SurveyedArchive {
  std::unique_ptr<objects::ObjectStore> store;
  std::vector<archive::LogSurvey> logs;
};

// Opens an archive, and surveys all of its logs or those of one timeline. Returns kInvalidArgument
// if there are none.
Result<SurveyedArchive> OpenArchive(const BackupArguments& arguments,
                                    std::optional<std::uint64_t> timeline);

std::uint64_t SystemTimeMs();
// Parses the time or position that the user has given for an option, such as "--at".
Result<archive::Moment> ParseMomentOption(const std::string& option, const std::string& text);
// Returns the state that --at, --timeline and --id choose.
Result<archive::RestoreRequest> RestoreRequestOf(const BackupArguments& arguments);

// Shows one progress line for each stage of a restore or a check.
class StageProgress {
 public:
  StageProgress(const Console& console, std::string what)
      : console_(console), what_(std::move(what)) {}

  void Show(const archive::RestoreProgress& done);

 private:
  const Console& console_;
  const std::string what_;
  std::optional<Progress> line_;
  archive::RestoreProgress::Stage stage_ = {};
  std::uint64_t bytes_ = 0;
};

// `progress` must outlive the options.
archive::RestoreOptions RestoreOptionsWith(StageProgress& progress);
// Prints the warnings on stderr, and returns them as a JSON array.
std::string SayWarnings(const std::vector<std::string>& warnings);

Outcome ListArchive(const Common& common, const BackupArguments& arguments, Console& console);
Outcome VerifyArchive(const Common& common, const BackupArguments& arguments, Console& console);
Outcome RestoreArchive(const Common& common, const BackupArguments& arguments, Console& console);
Outcome PruneArchive(const Common& common, const BackupArguments& arguments, Console& console);

}  // namespace beachdb::tools
