#include "daemon/startup/copied_clock.h"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "archive/restore/expiry_clock.h"
#include "base/logger.h"
#include "base/try.h"
#include "format/file_names.h"
#include "format/member_files.h"
#include "io/environment.h"
#include "raft_store/applied_state.h"
#include "raft_store/member_directory.h"
#include "raft_store/offline.h"
#include "search/catalog.h"
#include "server_base/clock_records.h"
#include "types/direct_records.h"

namespace beachdb::server {
namespace {

// Returns the lead that the directory's expiry times need to lose, in milliseconds.
Result<std::int64_t> LeadToRemove(const std::string& directory, Options options) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names,
                   options.environment->file_system().List(directory));
  const auto has = [&](std::string_view name) { return std::ranges::count(names, name) > 0; };
  const auto is_log = [](const std::string& name) {
    const auto file = ParseFileName(name);
    return file && file->type == FileType::kLog;
  };
  // A copy has no WAL, and reading one twice would slow down the start after a crash.
  if (!has(kCurrentName) || has(kNodeName) || std::ranges::any_of(names, is_log)) {
    return std::int64_t{0};
  }
  options.log = [](LogLevel, std::string_view) {};
  ASSIGN_OR_RETURN(const Db db, Db::OpenReadOnly(directory, options));
  ASSIGN_OR_RETURN(const std::int64_t lead_ms, ReadClockLead(db));
  // A database that has been opened for writing may have TTLs by the system clock, which must not
  // get shorter. It may also be the server's own, whose restart resets its clock.
  if (lead_ms == 0 || (lead_ms > 0 && has(kEventsName))) return std::int64_t{0};
  ASSIGN_OR_RETURN(const cluster::AppliedState state, cluster::ReadAppliedState(db));
  return state.shard || state.seal ? std::int64_t{0} : lead_ms;  // No server accepts one shard.
}

Status RestartIndexesOfCopy(Db& db) {
  types::DirectRecords records(db);
  return search::RestartBackfills(records);
}

}  // namespace

Status ConvertCopiedClock(const std::string& directory, const Options& options) {
  // The server opens the database next, and then reports why it cannot be read.
  const Result<std::int64_t> lead = LeadToRemove(directory, options);
  if (!lead.ok() || *lead == 0) return OkStatus();
  const Logger logger(options.log);
  logger.Info(fmt::format("{} is a copy whose TTLs refer to another clock: moving them by {} s",
                          directory, -*lead / 1000));
  // The last member of a cluster converts its times in a way that survives a crash when it leaves.
  // The copy therefore becomes such a member for the time of the conversion.
  RETURN_IF_ERROR(cluster::InitCluster(directory, options, {}));
  return cluster::Leave(directory, options, [&](Db& db, std::int64_t lead_ms) -> Status {
    ASSIGN_OR_RETURN(const std::vector<std::string> warnings,
                     archive::RemoveClockLead(db, lead_ms, RestartIndexesOfCopy));
    for (const std::string& warning : warnings) logger.Warning(warning);
    return OkStatus();
  });
}

}  // namespace beachdb::server
