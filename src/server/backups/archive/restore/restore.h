// Builds a database from an archive. It downloads a base, applies the later batches, and removes
// the state of the cluster. restore_target.h explains why an interrupted restore is never opened.
//
//   ASSIGN_OR_RETURN(const auto logs, SurveyArchive(store));
//   ASSIGN_OR_RETURN(const RestorePlan plan, PlanRestore(logs, {.time_ms = time_ms}, now_ms));
//   return RestoreFromArchive(store, plan, "/data", {database_options, &network});
//
// Limits: the memory is that of the database, one RequestWindow, one segment and one base record.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "archive/restore/expiry_clock.h"
#include "archive/restore/restore_plan.h"
#include "beachdb/options.h"
#include "beachdb/result.h"
#include "net/network.h"
#include "objects/object_store.h"

namespace beachdb::archive {

// A restore refuses to start unless this much space is free beyond the size of the base. The
// batches after the base may need more, but how much is unknown until they have been compacted.
inline constexpr std::uint64_t kRestoreSpareBytes = 64u << 20;

inline constexpr const char* kRemedyForMissingWrites =
    "keep the server's directory if it still exists, and choose an earlier time with --at, or add "
    "--force to restore what is there";

struct RestoreProgress {
  enum class Stage : std::uint8_t { kReadBase, kReadSegments, kCheckDatabase };

  Stage stage = Stage::kReadBase;
  std::uint64_t bytes = 0;  // read so far in this stage
  // The stage is done to the fraction part / whole, unless `whole` is 0.
  std::uint64_t part = 0;
  std::uint64_t whole = 0;
};

struct RestoreOptions {
  Options database;  // must name an environment
  net::Network* network = nullptr;
  // An optional callback, which runs on the calling thread.
  std::function<void(const RestoreProgress&)> progress = {};
  RestartIndexes restart_indexes = {};
  // If this is false, a gap that cuts the latest state short is an error instead of a warning.
  bool may_end_at_gap = true;
};

struct RestoreReport {
  // The state is that of this time. It is the requested time if there was one, unless the log
  // holds backups.
  std::uint64_t time_ms = 0;
  std::uint64_t position = 0;  // of the last batch that was applied, or else of the base
  std::uint64_t batches = 0;
  std::uint64_t bytes = 0;  // downloaded for the base and the segments
  std::vector<std::string> warnings;
};

// Restores the planned state into `directory`, which is durable when the call returns. kCorruption
// names a damaged or missing object, and a state that does not need it. kInvalidArgument means that
// the directory is in use, or that the state turned out to be in a gap, or that the base was pruned
// meanwhile. After any error, the call may be repeated with the same directory.
Result<RestoreReport> RestoreFromArchive(objects::ObjectStore& store, const RestorePlan& plan,
                                         const std::string& directory,
                                         const RestoreOptions& options);

}  // namespace beachdb::archive
