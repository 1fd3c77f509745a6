#include "daemon/purger.h"

#include <algorithm>
#include <memory>
#include <vector>

#include <fmt/format.h>

#include "base/try.h"
#include "commands/keys/sweep.h"
#include "service/keyspace.h"
#include "service/notify/key_events.h"
#include "service/service.h"
#include "service/sharded/ownership.h"
#include "service/time_units.h"
#include "types/body_keys.h"
#include "types/receipt.h"

namespace beachdb::server {
namespace {

constexpr std::uint64_t kPurgeBusyPause = 5 * service::kMillisecond;
constexpr std::uint64_t kPurgeWaitingPause = 100 * service::kMillisecond;
constexpr std::uint64_t kPurgeIdlePause = service::kSecond;

// Returns the next range of engine keys in which foreign records lie among the shard's own, without
// its part before `position`. REQUIRES: position < kPurgeEnd.
service::KeyRange NextMixedRange(const cluster::Layout& layout, const std::string& position) {
  std::vector<service::KeyRange> ranges = {
      // The receipts follow the owner records.
      {std::string(types::kOwnerPrefix), std::string(types::kReceiptsEnd)},
      {std::string(service::kExpiryByKeyPrefix), std::string(service::kPurgeEnd)}};
  for (int database = 0; database < service::kDatabases; ++database) {
    if (!layout.IsHashed(database)) continue;
    for (service::KeyRange& range : service::StoredRanges(database, {}))
      ranges.push_back(std::move(range));
  }
  std::erase_if(ranges, [&](const service::KeyRange& range) { return range.to <= position; });
  service::KeyRange next = std::ranges::min(ranges, {}, &service::KeyRange::from);
  next.NarrowTo({position, ""});
  return next;
}

// Returns whether a table begins or ends with a foreign key, which may be a deleted one. A large
// shard has many tables, so this shows whether it was compacted after the pass. The answer needs no
// record, and so holds after a restart and for the tables of a snapshot.
bool HasForeignTableBounds(const service::Shard& shard, const Db& db) {
  const Stats stats = db.GetStats();
  return std::ranges::any_of(stats.tables, [&](const TableStats& table) {
    return !shard.Owns(table.smallest_key) || !shard.Owns(table.largest_key);
  });
}

}  // namespace

std::uint64_t Purger::Tick(std::uint64_t now) {
  if (const std::uint64_t due = last_round_at_ + pause_; now < due) return due;
  if (!thread_.idle()) return now + std::max<std::uint64_t>(pause_, kPurgeBusyPause);
  last_round_at_ = now;
  if (std::string path = shard_.db.path(); path != db_path_) {
    db_path_ = std::move(path);
    next_compacted_key_.clear();
    // A replica that has seen the pass still compacts after a snapshot.
    if (stage_ == Stage::kDone) stage_ = Stage::kUnknown;
  }
  if (stage_ == Stage::kDone) {
    pause_ = kPurgeIdlePause;
    return now + kPurgeIdlePause;
  }
  thread_.Post([this] { RunRound(); });
  return now + std::max<std::uint64_t>(pause_, kPurgeBusyPause);
}

void Purger::RunRound() {
  const Result<std::uint64_t> pause = Advance();
  if (!pause.ok()) Warn(pause.error());
  pause_ = pause.ok() ? *pause : kPurgeIdlePause;
}

Result<std::uint64_t> Purger::Advance() {
  if (!sender_.idle()) return kPurgeBusyPause;
  // A step fails in a failover, for example. The stored position says where to continue.
  if (sender_.TakeFailure()) return kPurgeWaitingPause;
  const std::shared_ptr<Db> db = shard_.db.Current();
  ASSIGN_OR_RETURN(const std::optional<std::string> position, db->Get(service::kPurgeKey));
  if (position.value_or("") < service::kPurgeEnd) {
    // An empty replica has no position either, but its snapshot may come from a purged shard.
    if (position || sender_.leads()) stage_ = Stage::kDeleting;
    if (!shard_.may_purge || !sender_.leads()) return kPurgeWaitingPause;
    RETURN_IF_ERROR(SendStep(*db, position.value_or("")));
    return kPurgeBusyPause;
  }
  if (stage_ == Stage::kUnknown && !HasForeignTableBounds(shard_, *db)) stage_ = Stage::kDone;
  if (stage_ != Stage::kDone) {
    if (!shard_.may_purge) return kPurgeWaitingPause;
    RETURN_IF_ERROR(CompactSomeTables(*db));
  }
  shard_.is_purged = stage_ == Stage::kDone;
  return kPurgeBusyPause;
}

Status Purger::SendStep(const Db& db, const std::string& position) {
  // These limits keep a step within the work of a short command.
  constexpr std::size_t kKeysMax = 2048, kBytesMax = 128u << 10;
  const service::KeyRange range = NextMixedRange(*shard_.layout, position);
  // The sequencer reads the server's own records again, so it should find them in the cache.
  const bool has_client_keys = service::IsClientKey(range.from);
  const std::size_t seen_max = has_client_keys ? 16 * kKeysMax : service::kBodiesPerSweep;
  Iterator at = db.NewIterator(
      ScanOptions{.fill_cache = !has_client_keys, .lower = range.from, .upper = range.to});
  if (has_client_keys) at.SkipValues();
  std::vector<std::string> words = {"purge", position, range.to};
  std::size_t seen = 0, keys = 0, bytes = 0;
  for (at.SeekToFirst(); at.Valid(); at.Next()) {
    if (seen++ == seen_max || keys == kKeysMax || bytes > kBytesMax) {
      words[2] = at.key();
      break;
    }
    if (!has_client_keys) bytes += at.value().size();
    if (shard_.Owns(at.key()) && !IsForeignReceipt(shard_, at.key(), at.value())) continue;
    ++keys;
    bytes += words.emplace_back(at.key()).size();
  }
  RETURN_IF_ERROR(at.status());
  sender_.Sweep(std::move(words));
  return OkStatus();
}

// A compaction cannot be interrupted, and needs space for its output. Small ones let the replica
// stop soon, and free space as they go.
Status Purger::CompactSomeTables(Db& db) {
  constexpr std::size_t kTablesPerRound = 4;
  stage_ = Stage::kCompacting;
  const Stats stats = db.GetStats();
  int deepest = 0;
  for (const TableStats& table : stats.tables) deepest = std::max(deepest, table.level);
  std::vector<std::string> bounds;
  for (const TableStats& table : stats.tables) {
    if (table.level == deepest && table.smallest_key > next_compacted_key_)
      bounds.push_back(table.smallest_key);
  }
  std::ranges::sort(bounds);
  std::string to = bounds.size() > kTablesPerRound ? bounds[kTablesPerRound] : "";
  RETURN_IF_ERROR(db.CompactRange(next_compacted_key_, to));
  next_compacted_key_ = std::move(to);
  if (!next_compacted_key_.empty()) return OkStatus();
  stage_ = Stage::kDone;
  shard_.service.logger.Info(fmt::format("shard {} has purged its foreign keys", shard_.number));
  return OkStatus();
}

void Purger::Warn(const Error& error) {
  constexpr std::uint64_t kWarningInterval = 600 * service::kSecond;
  const std::uint64_t now = shard_.service.clock.MonotonicNanos();
  if (now < next_warning_at_) return;
  next_warning_at_ = now + kWarningInterval;
  shard_.service.logger.Warning(fmt::format("the purge of shard {} has failed, and is retried: {}",
                                            shard_.number, error.ToString()));
}

}  // namespace beachdb::server
