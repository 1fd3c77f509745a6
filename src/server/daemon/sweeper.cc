#include "daemon/sweeper.h"

#include <algorithm>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "commands/keys/sweep.h"
#include "raft_store/applied_state.h"
#include "replication/shards/replica_pools.h"
#include "search/index_state.h"
#include "service/limits/work.h"
#include "service/notify/key_events.h"
#include "service/search/index_updates.h"
#include "service/session/downloads.h"
#include "service/session/query_cursors.h"
#include "service/time_units.h"
#include "service/write/wait.h"
#include "types/body_keys.h"
#include "types/metadata.h"
#include "types/snapshot_records.h"

namespace beachdb::server {
namespace {

constexpr std::uint64_t kBusyRoundInterval = 50 * service::kMillisecond;
constexpr std::uint64_t kIdleRoundInterval = service::kSecond;
constexpr std::uint64_t kIndexRoundInterval = 2 * service::kMillisecond;
constexpr std::size_t kSweepsPerRound = 16;

}  // namespace

// ---- unreachable bodies ------------------------------------------------------------------------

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

// ---- search indexes ----------------------------------------------------------------------------

// The flag must not be false during a round, or a Tick would end the frequent rounds for a second.
Status IndexUpkeep::RunRound() {
  if (!sender_.idle()) return OkStatus();
  const Result<bool> has_sent = SendSteps();
  has_backlog_ = has_sent.ok() && *has_sent;
  return has_sent.ok() ? OkStatus() : has_sent.error();
}

Result<bool> IndexUpkeep::SendSteps() {
  // The writes of clients wait behind the steps of one round.
  constexpr std::size_t kStepsPerRound = 2;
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
  std::vector<const search::Index*> outdated;
  bool is_rebuilding = false;
  for (const search::Index& index : indexes) {
    if (!service::HoldsIndexesOf(shard_, index.database)) continue;
    ASSIGN_OR_RETURN(const auto backfill, search::Backfill::Read(records, index.keys));
    if (backfill) steps.push_back({"backfill", std::to_string(index.id)});
    if (backfill && index.previous != nullptr && !paused_until_.contains(steps.back()))
      is_rebuilding = true;
    ASSIGN_OR_RETURN(const bool needs_sweep, NeedsSweep(*db, records, index.serving()));
    if (needs_sweep) steps.push_back({"due", std::to_string(index.id)});
    if (index.schema.IsOutdated()) outdated.push_back(&index);
  }
  // A rebuild needs the disk space of a second index, so the upgrades run one after the other.
  Status upgraded;
  if (!is_rebuilding) upgraded = AddUpgrade(*db, outdated, steps);
  std::erase_if(steps, [this](const Step& step) { return paused_until_.contains(step); });
  if (steps.empty()) {
    RETURN_IF_ERROR(upgraded);
    return false;
  }
  // The indexes take turns. A round has only one kind of step, so that a failure names its cause.
  latest_step_ = steps[rounds_++ % steps.size()];
  for (std::size_t i = 0; i < kStepsPerRound; ++i) sender_.Sweep(latest_step_);
  return true;
}

Status IndexUpkeep::AddUpgrade(const Db& db, const std::vector<const search::Index*>& outdated,
                               std::vector<Step>& steps) const {
  if (outdated.empty() ||
      service::UsableIndexFormat(shard_.service) != search::IndexFormat::kLatest)
    return OkStatus();
  ASSIGN_OR_RETURN(const std::uint64_t free_bytes, shard_.db.fs().FreeSpace(shard_.directory));
  for (const search::Index* const index : outdated) {
    const std::string& prefix = index->keys.prefix();
    ASSIGN_OR_RETURN(const RangeEstimate size,
                     db.EstimateRange(prefix, search::EndOfPrefix(prefix)));
    if (2 * size.bytes > free_bytes) continue;
    steps.push_back({"upgrade", std::to_string(index->id)});
    return OkStatus();
  }
  return Error(Code::kNoSpace,
               fmt::format("the index '{}' keeps the slower format of an earlier release until "
                           "twice its size is free on the disk",
                           EscapeBytes(outdated.front()->name)));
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

// ---- commands that wait for a time -------------------------------------------------------------

std::uint64_t WaitAlarm::Tick(std::uint64_t now) {
  constexpr std::uint64_t kIntervalMin = 10 * service::kMillisecond;
  if (now < quiet_until_) return quiet_until_;
  const std::uint64_t due_ms = shard_.waiters.next_retry_ms();
  if (due_ms == service::kForever) return service::kForever;
  const std::uint64_t now_ms = shard_.log.EstimatedMs();
  if (due_ms > now_ms) return service::EndOfWait(now, due_ms - now_ms);
  if (!sender_.leads()) return service::kForever;
  // If the command fails, the time stays due.
  if (sender_.idle()) sender_.Sweep({"waiters"});
  quiet_until_ = now + kIntervalMin;
  return quiet_until_;
}

// ---- the sweeper -------------------------------------------------------------------------------

Sweeper::Sweeper(service::Shard& shard, net::Network& network, cluster::ReplicaPools* pools,
                 const Submit& submit)
    : service_(shard.service),
      shard_(shard),
      wait_alarm_(shard, submit),
      eviction_(shard, network, pools != nullptr ? &pools->upkeep : nullptr, submit),
      sender_(shard, submit),
      returner_(shard, submit),
      index_upkeep_(shard, submit),
      thread_(network, pools != nullptr ? &pools->upkeep : nullptr) {
  if (pools != nullptr) purger_.emplace(shard, network, pools->passes, submit);
}

Status Sweeper::Start() {
  RETURN_IF_ERROR(eviction_.Start());
  return thread_.Start("beachd-sweep");
}

std::uint64_t Sweeper::Tick(std::uint64_t now) {
  const std::uint64_t next = std::min({TickRounds(now), TickIndexes(now), wait_alarm_.Tick(now)});
  return purger_ ? std::min(next, purger_->Tick(now)) : next;
}

std::uint64_t Sweeper::TickIndexes(std::uint64_t now) {
  if (!leads_ || shard_.sealed || !index_upkeep_.has_backlog()) return service::kForever;
  if (thread_.idle()) thread_.Post([this] { RunIndexRound(); });
  return now + kIndexRoundInterval;
}

void Sweeper::RunIndexRound() {
  const bool had_backlog = index_upkeep_.has_backlog();
  if (const Status ran = index_upkeep_.RunRound(); !ran.ok())
    Warn(ran.error(), "maintain a search index");
  if (!had_backlog && index_upkeep_.has_backlog()) service_.host.WakeTimer();
}

bool Sweeper::IsAsleep() const {
  return shard_.group != nullptr && shard_.group->status()->is_asleep;
}

std::uint64_t Sweeper::TickRounds(std::uint64_t now) {
  const bool has_events =
      shard_.has_expiry_index != 0 || service::WantsExpiryEvents(shard_.keyspace_events);
  if (has_no_event_soon_ && !IsAsleep()) has_no_event_soon_ = false;
  const bool is_busy = has_more_ || has_cleanups_ || (returner_.has_backlog() && sender_.leads()) ||
                       (has_events && !has_no_event_soon_);
  const std::uint64_t interval =
      is_busy && !shard_.sealed ? kBusyRoundInterval : kIdleRoundInterval;
  if (now < last_round_at_ + interval) return last_round_at_ + interval;
  // The frequent rounds of the indexes must not make this one lose its turn.
  if (!thread_.idle() && index_upkeep_.has_backlog()) return now + kIndexRoundInterval;
  last_round_at_ = now;
  eviction_.Tick();
  if (!thread_.idle()) return now + interval;
  if (&shard_ == &service_.shard() && !service_.downloads->empty())
    thread_.Post([this] { service_.downloads->Sweep(); });
  if (!shard_.held_snapshots.empty() || !shard_.query_cursors->empty())
    thread_.Post([this, now] { ReleaseUnusedSnapshots(now); });
  // The schedule lacks the writes of earlier processes and of other leaders.
  const bool has_led = std::exchange(leads_, sender_.leads());
  if (leads_ && !has_led) shard_.body_schedule.CheckNames({});
  if (leads_) thread_.Post([this, now] { RunRound(now); });
  if (!leads_ && shard_.indexing_pass.began_ms() != 0)
    thread_.Post([this] { shard_.indexing_pass.End(); });
  return now + interval;
}

void Sweeper::ReleaseUnusedSnapshots(std::uint64_t now) {
  const std::uint64_t timeout = service_.settings.scan_timeout;
  shard_.held_snapshots.ReleaseUnused(now - std::min(now, timeout), shard_.db.Current().get());
  shard_.query_cursors->CloseUnused(now, shard_.db.Current().get());
}

void Sweeper::RunRound(std::uint64_t now) {
  if (const Status stepped = returner_.Step(now); !stepped.ok()) Warn(stepped.error());
  RunIndexRound();
  if (!sender_.idle()) return;
  const bool wants_events = service::WantsExpiryEvents(shard_.keyspace_events);
  // Keys that a failed command should have indexed would be missed, so the indexing starts again.
  // That also releases its snapshot, which could keep a full disk from being freed.
  const bool has_failed = sender_.TakeFailure().has_value();
  if ((has_failed || !wants_events) && shard_.indexing_pass.began_ms() != 0)
    shard_.indexing_pass.End();

  const std::shared_ptr<Db> db = shard_.db.Current();
  Commands commands;
  // The searches are independent, so an error in one does not stop the others.
  const auto search = [&](Status (Sweeper::*find)(const Db&, Commands&)) {
    if (const Status found = (this->*find)(*db, commands); !found.ok()) Warn(found.error());
  };
  search(&Sweeper::FindBodies);
  search(&Sweeper::FindCleanups);
  if (const Status watched = WatchTtls(*db); !watched.ok()) Warn(watched.error());
  // A cleanup that fails, such as on a full disk, stays due. It must not keep the sequencer busy.
  if (has_failed) has_cleanups_ = false;
  if (wants_events) {
    search(&Sweeper::FindExpiredKeys);
    search(&Sweeper::FindUnindexedKeys);
  }
  if (!wants_events && shard_.has_expiry_index != 0) commands.push_back({"unindex"});
  for (std::vector<std::string>& words : commands) sender_.Sweep(std::move(words));
}

void Sweeper::Warn(const Error& error, std::string_view failed_to) {
  constexpr std::uint64_t kWarningInterval = 600 * service::kSecond;
  const std::uint64_t now = service_.clock.MonotonicNanos();
  if (now < next_warning_at_) return;
  next_warning_at_ = now + kWarningInterval;
  service_.logger.Warning(fmt::format("the sweeper cannot {}: {}", failed_to, error.ToString()));
}

// The scan goes round all keys once after the latest entry. It continues where it has stopped, so
// that it also reaches the last keys of a shard that often wakes.
Status Sweeper::ScanTtls(const Db& db) {
  if (const std::uint64_t index = shard_.group->status()->applied_index; index != scanned_index_) {
    scanned_index_ = index;
    // Compactions count whole seconds, so a TTL that has ended within a second needs the next one.
    constexpr std::uint64_t kSecondMs = 1000;
    const std::uint64_t logged_ms = shard_.log.NowMs();
    const bool has_ended = first_expiry_ms_ <= logged_ms && first_expiry_ms_ % kSecondMs != 0;
    first_expiry_ms_ = has_ended ? (logged_ms / kSecondMs + 1) * kSecondMs : UINT64_MAX;
    ASSIGN_OR_RETURN(const auto has_no_ttl, db.Get(cluster::kNoTtlKey));
    ttl_scan_end_ = has_no_ttl ? std::nullopt : std::optional(next_ttl_key_);
  }
  std::uint64_t work = 0;
  while (ttl_scan_end_ && work < service::kSliceWork) {
    const std::string from = next_ttl_key_;
    const bool is_last_range = from < *ttl_scan_end_;
    const std::string to(is_last_range ? *ttl_scan_end_ : types::kBodyPrefix);
    Iterator at = db.NewIterator(ScanOptions{.fill_cache = false, .lower = from, .upper = to});
    at.SkipValues();
    for (at.SeekToFirst(); at.Valid() && work < service::kSliceWork; at.Next()) {
      work += service::kEntryWork + at.key().size() + at.value().size();
      if (at.expires_at_ms() != 0)
        first_expiry_ms_ = std::min(first_expiry_ms_, at.expires_at_ms());
    }
    RETURN_IF_ERROR(at.status());
    next_ttl_key_ = at.Valid() ? std::string(at.key()) : is_last_range ? to : "";
    if (!at.Valid() && next_ttl_key_ == *ttl_scan_end_) ttl_scan_end_.reset();
  }
  return OkStatus();
}

// A read asks for the time that it needs. Compactions and FindBodies see only the logged time.
Status Sweeper::WatchTtls(const Db& db) {
  if (!IsAsleep()) return OkStatus();
  RETURN_IF_ERROR(ScanTtls(db));
  const std::uint64_t now_ms = shard_.log.EstimatedMs();
  if (first_expiry_ms_ <= now_ms) shard_.log.RequestTime(first_expiry_ms_);
  if (shard_.has_expiry_index == 0) return OkStatus();

  const std::string from = service::ExpiryIndexKey(expired_from_ms_);
  const std::string to =
      service::ExpiryIndexKey(now_ms + 2 * kIdleRoundInterval / service::kMillisecond);
  Iterator due = db.NewIterator(ScanOptions{.lower = from, .upper = to});
  due.SeekToFirst();
  has_no_event_soon_ = !due.Valid() && shard_.indexing_pass.began_ms() == 0;
  return due.status();
}

Status Sweeper::FindBodies(const Db& db, Commands& commands) {
  const BodyFinder::Round round = body_finder_.RunRound(db);
  for (const auto& [first, end] : round.unreachable)
    commands.push_back({"bodies", std::to_string(first), std::to_string(end)});
  has_more_ = round.has_more;
  first_expiry_ms_ = std::min(first_expiry_ms_, round.first_expiry_ms);
  return round.status;
}

Status Sweeper::FindCleanups(const Db& db, Commands& commands) {
  constexpr std::size_t kCleanupsPerRound = 512;
  const std::string from = types::CleanupKey(0, 0);
  const std::string to = types::CleanupKey(shard_.log.EstimatedMs() + 1, 0);
  Iterator request = db.NewIterator(ScanOptions{.lower = from, .upper = to});
  std::size_t seen = 0;
  for (request.SeekToFirst(); request.Valid() && seen < kCleanupsPerRound; request.Next(), ++seen) {
    if (request.key().size() != from.size())
      return Error(Code::kCorruption, "the key of a cleanup request is malformed");
    const std::string_view numbers = request.key().substr(types::kCleanupPrefix.size());
    commands.push_back(
        {"cleanup", std::to_string(types::ReadBigEndian(numbers)),
         std::to_string(types::ReadBigEndian(numbers.substr(sizeof(std::uint64_t))))});
  }
  has_cleanups_ = seen > 0;
  return request.status();
}

// The scan starts shortly before the first key that was due in the previous round, so that it
// passes few deleted records. Now and then it starts at the beginning, for keys that were indexed
// late.
Status Sweeper::FindExpiredKeys(const Db& db, Commands& commands) {
  constexpr std::uint64_t kRoundsPerFullScan = 200, kMarginMs = 1000;
  const std::uint64_t now_ms = shard_.log.EstimatedMs();
  const std::string from =
      service::ExpiryIndexKey(rounds_++ % kRoundsPerFullScan == 0 ? 0 : expired_from_ms_);
  const std::string to = service::ExpiryIndexKey(now_ms + 1);
  expired_from_ms_ = now_ms - std::min(now_ms, kMarginMs);
  Iterator due = db.NewIterator(ScanOptions{.lower = from, .upper = to});
  due.SkipValues();
  std::uint64_t seen = 0;
  for (due.SeekToFirst(); due.Valid() && seen < kSweepsPerRound * service::kKeysPerSweep;
       due.Next()) {
    const std::uint64_t due_ms = types::IdOf(due.key()).value_or(0);
    expired_from_ms_ = std::min(expired_from_ms_, due_ms);
    if (seen++ % service::kKeysPerSweep == 0)
      commands.push_back({"expired", std::to_string(due_ms)});
  }
  return due.status();
}

Status Sweeper::FindUnindexedKeys(const Db& db, Commands& commands) {
  constexpr std::size_t kRoundBytes = 4u << 20, kRoundKeys = 4 * service::kKeysPerSweep;
  service::IndexingPass& pass = shard_.indexing_pass;
  if (pass.scan() == nullptr) {
    ASSIGN_OR_RETURN(const auto state, db.Get(service::kExpiryIndexStateKey));
    if (state && !state->empty()) return OkStatus();
    pass.Begin(shard_.db.Current(), shard_.log.NowMs());
  }
  const std::shared_ptr<service::IndexingPass::Scan> scan = pass.scan();
  if (scan->next_key == types::kBodyPrefix) {  // The commands of the last round have succeeded.
    pass.End();
    return OkStatus();
  }

  const std::string from = scan->next_key;
  Iterator at = scan->start.NewIterator(
      ScanOptions{.fill_cache = false, .lower = from, .upper = types::kBodyPrefix});
  at.SkipValues();
  std::vector<std::string> keys;
  std::size_t bytes = 0;
  for (at.SeekToFirst(); at.Valid() && bytes <= kRoundBytes && keys.size() < kRoundKeys;
       at.Next()) {
    bytes += service::kEntryWork + at.key().size() + at.value().size();
    if (at.expires_at_ms() == 0 || !service::IsClientKey(at.key()) || !shard_.Owns(at.key()))
      continue;
    keys.emplace_back(at.key());
    expired_from_ms_ = std::min(expired_from_ms_, at.expires_at_ms());
  }
  RETURN_IF_ERROR(at.status());
  // The index is marked as complete in a round of its own, after all keys were indexed.
  if (keys.empty() && !at.Valid()) {
    commands.push_back({"indexed"});
    scan->next_key = types::kBodyPrefix;
    return OkStatus();
  }
  scan->next_key = at.Valid() ? std::string(at.key()) : keys.back() + '\0';
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (i % service::kKeysPerSweep == 0) commands.push_back({"index"});
    commands.back().push_back(std::move(keys[i]));
  }
  return OkStatus();
}

}  // namespace beachdb::server
