// Proves that an archive can be restored. It reads and checks the objects that restores need, and
// makes a trial restore whose database it verifies. It also requires that the latest state has the
// newest write that the archive knows of. It changes nothing in the archive, and ignores the
// objects that a server prunes meanwhile.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "archive/names.h"
#include "archive/restore/restore.h"
#include "archive/restore/restore_plan.h"
#include "archive/restore/shard_tree.h"
#include "archive/survey.h"
#include "beachdb/db.h"
#include "beachdb/result.h"
#include "objects/object_store.h"

namespace beachdb::archive {

struct ArchiveCheck {
  RestoreOptions restore;
  // The one restore to check. Without it, the check reads the objects of all restorable ranges,
  // and makes a trial restore of the latest state of each timeline, shard by shard.
  std::optional<RestoreRequest> only = {};
  // Each trial restore uses, and then removes, a new subdirectory of this directory. If the name is
  // empty, there is no trial restore.
  std::string scratch = {};
  // An optional further check of the restored database, which returns the problems that it finds.
  std::function<Result<std::vector<std::string>>(const Db&)> check_database = {};
  // The latest state is a problem if its last write or base is older than this.
  std::optional<std::uint64_t> age_max_ms = {};
};

struct ArchiveProblem {
  // The last two kinds concern the latest state, although its objects may be intact.
  enum class Kind : std::uint8_t { kDamaged, kIncomplete, kOutdated };

  std::string object;  // empty if the problem is not that of one object
  std::string message;
  // The span that holds the times whose restore fails, or nullopt if every restore still works.
  std::optional<TimeSpan> affects;
  Kind kind = Kind::kDamaged;
};

struct TrialRestore {
  LogId log;
  std::uint64_t base = 0;
  std::uint64_t time_ms = 0;
  std::uint64_t entries = 0;  // in the verified tables
};

struct ArchiveCheckReport {
  // These fields count what was checked apart from the trial restores.
  std::uint64_t bases = 0;
  std::uint64_t files = 0;
  std::uint64_t segments = 0;
  std::uint64_t bytes = 0;
  std::vector<TrialRestore> restores;  // those that succeeded
  std::vector<ArchiveProblem> problems;
  std::vector<std::string> warnings;
  std::vector<std::string> remedies;  // for the damage; the other problems name their own
};

// Checks `logs`, which is the result of SurveyArchive, and returns the damage in the report. An
// error means that the check could not run, or that PlanTimeline refuses `check.only`.
Result<ArchiveCheckReport> VerifyArchive(objects::ObjectStore& store,
                                         std::span<const LogSurvey> logs,
                                         const ArchiveCheck& check);

}  // namespace beachdb::archive
