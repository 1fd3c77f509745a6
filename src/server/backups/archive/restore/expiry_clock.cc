#include "archive/restore/expiry_clock.h"

#include <algorithm>
#include <optional>

#include <fmt/format.h>

#include "archive/clock_steps.h"
#include "archive/restore/restore_target.h"
#include "base/try.h"
#include "format/file_names.h"
#include "io/environment.h"
#include "raft_store/applied_state.h"
#include "server_base/clock_records.h"
#include "types/body_keys.h"
#include "types/expiry_shift.h"

namespace beachdb::archive {
namespace {

Status ShiftRestoredTimes(Db& db, std::int64_t shift_ms, const RestartIndexes& restart_indexes) {
  if (restart_indexes) {
    RETURN_IF_ERROR(restart_indexes(db));
  } else {
    ASSIGN_OR_RETURN(const std::optional<std::string> last_index, db.Get(types::kLastIndexKey));
    if (last_index)
      return Error(Code::kNotSupported, "the database has search indexes: restore it with beach");
  }
  return types::ShiftExpiryTimes(db, shift_ms);
}

// The copy of a single shard is not converted, because no server accepts it.
Result<std::int64_t> LeadOfCopy(const std::string& directory, const Options& options) {
  ASSIGN_OR_RETURN(const Db db, Db::OpenReadOnly(directory, options));
  ASSIGN_OR_RETURN(const std::int64_t lead_ms, ReadClockLead(db));
  if (lead_ms == 0) return lead_ms;
  ASSIGN_OR_RETURN(const cluster::AppliedState state, cluster::ReadAppliedState(db));
  return state.shard || state.seal ? std::int64_t{0} : lead_ms;
}

}  // namespace

Result<std::vector<std::string>> RemoveClockLead(Db& db, std::int64_t lead_ms,
                                                 const RestartIndexes& restart_indexes) {
  if (lead_ms != 0) RETURN_IF_ERROR(ShiftRestoredTimes(db, -lead_ms, restart_indexes));
  RETURN_IF_ERROR(db.Delete(kClockLeadKey));
  if (lead_ms < 1000) return std::vector<std::string>();
  return std::vector{fmt::format(
      "the expiry times were moved {} s back, because the server's system clock had been set back: "
      "if that clock was wrong, keys expire too early, so restore a state from before the change",
      lead_ms / 1000)};
}

Result<std::vector<std::string>> AdoptSystemClock(Db& db, const LogSurvey& log,
                                                  std::uint64_t position,
                                                  const RestartIndexes& restart_indexes) {
  ASSIGN_OR_RETURN(const std::int64_t stored_ms, ReadClockLead(db));
  auto stepped_ms = static_cast<std::uint64_t>(stored_ms);
  for (const ClockStep& step : log.steps) {
    if (step.position >= position) stepped_ms += step.from_ms - step.to_ms;
  }
  // A later step back may be a mistake, so it must not shorten the TTLs of an earlier state.
  std::int64_t lead_ms =
      std::min(static_cast<std::int64_t>(stepped_ms), std::max<std::int64_t>(stored_ms, 0));
  // The expiry clock of a standalone server follows a step forward, but that of a cluster does not.
  if (log.description.source != SourceKind::kCluster)
    lead_ms = std::max(lead_ms, std::min<std::int64_t>(stored_ms, 0));
  if (stored_ms == 0 && lead_ms > -1000) return std::vector<std::string>();
  return RemoveClockLead(db, lead_ms, restart_indexes);
}

Result<std::vector<std::string>> RestoreWithSystemClock(
    const std::string& directory, Options options,
    const std::function<Status(const std::string& folder)>& copy,
    const RestartIndexes& restart_indexes) {
  RETURN_IF_ERROR(copy(directory));
  ASSIGN_OR_RETURN(const std::int64_t lead_ms, LeadOfCopy(directory, options));
  if (lead_ms == 0) return std::vector<std::string>();

  // The rename turns the copy into an unfinished restore, which the target clears.
  FileSystem& fs = options.environment->file_system();
  RETURN_IF_ERROR(
      fs.Rename(JoinPath(directory, kCurrentName), JoinPath(directory, kRestoringName)));
  RETURN_IF_ERROR(fs.SyncDirectory(directory));
  RestoreTarget target(fs, directory);
  RETURN_IF_ERROR(target.Begin(""));
  RETURN_IF_ERROR(copy(target.work()));
  options.log_owner = LogOwner::kCaller;
  ASSIGN_OR_RETURN(Db db, Db::Open(target.work(), options));
  RETURN_IF_ERROR(db.SetClockMs([] { return std::uint64_t{0}; }));
  ASSIGN_OR_RETURN(std::vector<std::string> warnings,
                   RemoveClockLead(db, lead_ms, restart_indexes));
  // A new cluster would otherwise continue at the time of the old expiry clock.
  RETURN_IF_ERROR(db.DeleteRange(cluster::kStatePrefix, cluster::kStateEnd));
  RETURN_IF_ERROR(db.Flush());
  RETURN_IF_ERROR(db.Close());
  RETURN_IF_ERROR(target.Publish());
  return warnings;
}

}  // namespace beachdb::archive
