#include "daemon/index_upkeep.h"

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/try.h"
#include "search/index_state.h"
#include "service/search/index_updates.h"
#include "types/snapshot_records.h"

namespace beachdb::server {

Status IndexUpkeep::RunRound() {
  // The writes of clients wait behind the steps of one round.
  constexpr std::size_t kStepsPerRound = 2;
  if (!sender_.idle()) return OkStatus();
  has_backlog_ = false;
  const std::uint64_t now = shard_.service.clock.MonotonicNanos();
  std::erase_if(paused_until_, [now](const auto& pause) { return pause.second <= now; });
  if (const std::optional<std::string> failure = sender_.TakeFailure()) {
    // A step that has met a limit may have taken long, and fails again until an operator acts.
    const bool is_lasting = failure->find("': ERR") != std::string::npos;
    paused_until_[latest_step_] = now + (is_lasting ? 10 * service::kSecond : service::kSecond / 2);
    const bool is_passing = failure->find("TRYAGAIN") != std::string::npos ||
                            failure->find("UNKNOWN") != std::string::npos;
    if (!is_passing) return Error(Code::kIoError, *failure);
  }
  const std::shared_ptr<Db> db = shard_.db.Current();
  types::SnapshotRecords records(*db);
  ASSIGN_OR_RETURN(const std::vector<search::Index> indexes,
                   search::ListIndexes(records, std::nullopt));
  std::vector<Step> steps;
  for (const search::Index& index : indexes) {
    if (!service::HoldsIndexesOf(shard_, index.database)) continue;
    ASSIGN_OR_RETURN(const auto backfill, search::Backfill::Read(records, index.keys));
    if (backfill) steps.push_back({"backfill", std::to_string(index.id)});
    ASSIGN_OR_RETURN(const bool needs_sweep, NeedsSweep(*db, records, index));
    if (needs_sweep) steps.push_back({"due", std::to_string(index.id)});
  }
  std::erase_if(steps, [this](const Step& step) { return paused_until_.contains(step); });
  if (steps.empty()) return OkStatus();
  // The indexes take turns. A round has only one kind of step, so that a failure names its cause.
  latest_step_ = steps[rounds_++ % steps.size()];
  for (std::size_t i = 0; i < kStepsPerRound; ++i) sender_.Sweep(latest_step_);
  has_backlog_ = true;
  return OkStatus();
}

Result<bool> IndexUpkeep::NeedsSweep(const Db& db, types::Records& records,
                                     const search::Index& index) const {
  constexpr std::uint64_t kPassedRecordsMax = 256;
  ASSIGN_OR_RETURN(const auto counters, search::Counters::Read(records, index.keys));
  const std::string from = index.keys.DueKey(counters.due_from());
  const std::string to = index.keys.DueKey({shard_.log.EstimatedMs() + 1, 0, 0});
  if (from >= to) return false;
  Iterator at = db.NewIterator(ScanOptions{.lower = from, .upper = to});
  at.SeekToFirst();
  if (at.skipped_entries() > kPassedRecordsMax) return true;
  // The due records of fields wait for the cleanup of their hashes.
  for (std::uint64_t seen = 0; at.Valid() && seen < kPassedRecordsMax; at.Next(), ++seen) {
    ASSIGN_OR_RETURN(const search::Due due, index.keys.DueOf(at.key()));
    if (due.field == search::Due::kWholeDocument) return true;
  }
  RETURN_IF_ERROR(at.status());
  return false;
}

}  // namespace beachdb::server
