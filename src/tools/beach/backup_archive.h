// The commands `beach backup list`, `verify`, `restore` and `prune` for an archive, which is the
// continuous backup of a server or the backups in a bucket. backup.cc has them for a repository.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "archive/survey.h"
#include "objects/object_store.h"
#include "tools/beach/commands.h"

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
Result<SurveyedArchive> OpenArchive(const std::string& address,
                                    std::optional<std::uint64_t> timeline);

Outcome ListArchive(const Common& common, const BackupArguments& arguments, Console& console);
Outcome VerifyArchive(const Common& common, const BackupArguments& arguments, Console& console);
Outcome RestoreArchive(const Common& common, const BackupArguments& arguments, Console& console);
Outcome PruneArchive(const Common& common, const BackupArguments& arguments, Console& console);

}  // namespace beachdb::tools
