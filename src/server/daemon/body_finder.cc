#include "daemon/body_finder.h"

#include <algorithm>
#include <string>

#include "commands/keys/sweep.h"
#include "service/limits/work.h"
#include "service/service.h"
#include "service/time_units.h"
#include "types/body_keys.h"
#include "types/metadata.h"

namespace beachdb::server {

BodyFinder::Round BodyFinder::RunRound(const Db& db) {
  CheckDueBlocks(db);
  CheckDeletedNames(db);
  const std::uint64_t now = shard_.service.clock.MonotonicNanos();
  const bool is_routine_due = now >= routine_due_at_;
  if (is_routine_due) {
    routine_due_at_ = now + service::kSecond / 2;
    CheckLargeBodies(db);
  }
  if (is_routine_due || walk_.has_found)
    walk_ = Examine(db, {walk_.next_id}, service::kBodiesPerSweep);
  if (walk_.has_found) round_.has_more = true;
  return std::exchange(round_, {});
}

void BodyFinder::CheckDueBlocks(const Db& db) {
  constexpr std::uint64_t kIds = service::BodySchedule::kBlockIds;
  for (std::uint64_t reads = 0; reads < service::kBodiesPerSweep;) {
    const std::optional<std::uint64_t> block =
        shard_.body_schedule.TakeDueBlock(shard_.log.EstimatedMs());
    if (!block) return;
    reads += 1 + Examine(db, {*block, *block + kIds}, kIds).lookups;
  }
  round_.has_more = true;
}

// A search runs to its end before the next one begins, so frequent deletes cannot starve high IDs.
void BodyFinder::CheckDeletedNames(const Db& db) {
  if (!deleted_names_) {
    std::optional<service::KeyRange> names = shard_.body_schedule.TakeNames();
    if (!names) return;
    deleted_names_ = Search{.names = *std::move(names)};
  }
  deleted_names_->first_id = Examine(db, *deleted_names_, 4 * service::kBodiesPerSweep).next_id;
  if (deleted_names_->first_id == 0) {
    deleted_names_.reset();
  } else {
    round_.has_more = true;
  }
}

void BodyFinder::CheckLargeBodies(const Db& db) {
  for (std::uint64_t i = 0; i < service::kBodiesPerSweep; ++i) {
    last_large_id_ = shard_.body_schedule.LargeAfter(last_large_id_);
    if (last_large_id_ == 0) return;
    if (Examine(db, {last_large_id_, last_large_id_ + 1}, 1).lookups == 0)
      shard_.body_schedule.ForgetLarge(last_large_id_);
  }
}

BodyFinder::Progress BodyFinder::Examine(const Db& db, const Search& search,
                                         std::uint64_t lookups_max) {
  constexpr std::uint64_t kOwnerWorkMax = 4u << 20;
  const std::string from = types::OwnerKey(search.first_id), to = types::OwnerKey(search.end_id);
  Iterator owner = db.NewIterator(ScanOptions{.lower = from, .upper = to});
  Progress progress;
  std::pair<std::uint64_t, std::uint64_t> run;
  std::uint64_t run_length = 0, passed_work = 0;
  const auto end_run = [&] {
    if (std::exchange(run_length, 0) > 0) round_.unreachable.insert(run);
  };
  for (owner.SeekToFirst(); owner.Valid(); owner.Next()) {
    const std::uint64_t id = types::IdOf(owner.key()).value_or(0);
    if (progress.lookups == lookups_max || passed_work > kOwnerWorkMax) {
      progress.next_id = id;
      break;
    }
    const std::string_view name = owner.value();
    if (name < search.names.from || (!search.names.to.empty() && name >= search.names.to)) {
      passed_work += service::kEntryWork + name.size();
      end_run();
      continue;
    }
    ++progress.lookups;
    const bool is_unreachable = CheckBody(db, id, name);
    if (is_unreachable) {
      run = {run_length++ == 0 ? id : run.first, id + 1};
      progress.has_found = true;
    }
    if (!is_unreachable || run_length == service::kBodiesPerSweep) end_run();
  }
  end_run();
  if (!owner.status().ok()) round_.status = owner.status();
  return progress;
}

bool BodyFinder::CheckBody(const Db& db, std::uint64_t id, std::string_view name) {
  constexpr std::uint64_t kRestMs = 1000;
  KeyLookup metadata{name};
  db.LookupKeys({&metadata, 1}, {}, UINT64_MAX, shard_.log.NowMs());
  if (!metadata.status.ok()) {
    round_.status = metadata.status;
    return false;
  }
  const std::uint64_t soonest_ms = shard_.log.EstimatedMs() + kRestMs;
  if (!metadata.value || !metadata.marked() || !types::MayHaveBody(metadata.value->view(), id)) {
    shard_.body_schedule.CheckAt(id, soonest_ms);  // The sweep may fail.
    return true;
  }
  const std::uint64_t expiry_ms = metadata.expires_at_ms;
  if (expiry_ms != 0) round_.first_expiry_ms = std::min(round_.first_expiry_ms, expiry_ms);
  shard_.body_schedule.NoteMetadata(metadata.value->view(),
                                    expiry_ms == 0 ? 0 : std::max(expiry_ms, soonest_ms));
  return false;
}

}  // namespace beachdb::server
