#include "service/key_counts.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/try.h"
#include "service/limits/work.h"
#include "service/shard.h"
#include "service/sharded/ownership.h"
#include "service/time_units.h"
#include "types/body_keys.h"
#include "types/receipt.h"

namespace beachdb::service {
namespace {

constexpr std::uint64_t kQuickCountWork = 256u << 10;
constexpr std::uint64_t kThoroughCountWork = 192u << 20;

// Counts the keys of a logical database, and stops early once it has spent `work_max` units of
// work. If it stops early, the result is marked as inexact.
Result<KeyCount> CountWithin(const Shard& shard, const Db& db, int database, std::uint64_t work_max,
                             std::uint64_t now_ms, std::uint64_t& work) {
  const std::uint64_t work_end = work + work_max;
  KeyCount count;
  if (!OwnsKeysOf(shard, database)) return count;
  KeyIterator keys(db, db.GetSnapshot(), database, {}, ScanOrder::kForward,
                   types::ScanValues::kSkip, work);
  for (bool first = true; keys.Valid() && (first || work < work_end); keys.Next(), first = false) {
    if (shard.Owns(keys.at().key())) count.Add(keys.at(), now_ms);
  }
  RETURN_IF_ERROR(keys.status());
  count.exact = !keys.Valid();
  return count;
}

// Counts the records with a reserved prefix, as far as a quick count may read.
Result<KeyCount> CountServerRecords(const Db& db, std::string_view prefix) {
  const KeyRange range = KeyRange::OfPrefix(prefix);
  Iterator records = db.NewIterator({.fill_cache = false, .lower = range.from, .upper = range.to});
  records.SkipValues();
  KeyCount count;
  std::uint64_t work = 0;
  for (records.SeekToFirst(); records.Valid() && work < kQuickCountWork; records.Next()) {
    ++count.keys;
    work += kEntryWork + records.key().size() + records.value().size();
  }
  RETURN_IF_ERROR(records.status());
  count.exact = !records.Valid();
  return count;
}

// Returns how many records of `bounds` a sample may read, up to `limit`. Db::ExplainScan reads
// large values too, so each of them counts as `value_bytes` against the work of a quick count.
Result<std::uint64_t> SampleSize(const Db& db, const ScanOptions& bounds, std::uint64_t limit,
                                 std::uint64_t value_bytes) {
  if (value_bytes == 0) return limit;
  Iterator at = db.NewIterator(bounds);
  at.SkipValues();
  std::uint64_t records = 0;
  std::uint64_t work = 0;
  for (at.SeekToFirst(); at.Valid() && records < limit && work < kQuickCountWork; at.Next()) {
    ++records;
    if (at.value().empty()) work += value_bytes;
  }
  RETURN_IF_ERROR(at.status());
  return std::max<std::uint64_t>(records, 1);
}

// Returns the highest average size of the live values of a value table, or 0 if there are none.
std::uint64_t LargeValueSize(const Db& db) {
  std::uint64_t bytes = 0;
  for (const ValueTableStats& table : db.GetValueStats().tables)
    bytes = std::max(bytes, table.live_bytes / std::max<std::uint64_t>(table.live_values, 1));
  return bytes;
}

// Estimates the fraction of stored values that are still live, rather than overwritten, expired or
// covered by a range delete. It samples the first entries of a few SSTables. Values hidden by
// tombstones are left out of the estimate, because the caller subtracts those itself.
Result<double> LiveFraction(const Db& db, const KeyRange& stored,
                            const std::vector<const TableStats*>& tables) {
  constexpr std::size_t kSamplesMax = 8;
  const std::uint64_t value_bytes = LargeValueSize(db);
  std::vector<double> fractions;
  for (std::size_t i = 0; i < tables.size(); i += tables.size() / kSamplesMax + 1) {
    const TableStats& table = *tables[i];
    const std::uint64_t entry_bytes =
        kEntryWork + table.bytes / std::max<std::uint64_t>(table.entries, 1);
    const ScanOptions bounds{.fill_cache = false,
                             .lower = std::max(stored.from, table.smallest_key),
                             .upper = stored.to};
    ASSIGN_OR_RETURN(const std::uint64_t limit,
                     SampleSize(db, bounds, kQuickCountWork / entry_bytes + 1, value_bytes));
    ASSIGN_OR_RETURN(const ScanExplanation seen,
                     db.ExplainScan(bounds, ScanOrder::kForward, limit));
    const std::uint64_t dead = seen.older_versions -
                               std::min(seen.older_versions, seen.tombstones) + seen.range_deleted +
                               seen.expired;
    if (seen.records > 0)
      fractions.push_back(static_cast<double>(seen.records) /
                          static_cast<double>(seen.records + dead));
  }
  std::sort(fractions.begin(), fractions.end());
  return fractions.empty() ? 1.0 : fractions[fractions.size() / 2];
}

// Estimates the fraction of the live keys of `stored` that the shard owns. It samples the first
// keys of the range and of a few SSTables.
Result<double> OwnedFraction(const Shard& shard, const Db& db, const KeyRange& stored,
                             const std::vector<const TableStats*>& tables) {
  constexpr std::size_t kSamplesMax = 8;
  if (!shard.layout || shard.is_purged) return 1.0;
  std::vector<std::string> starts = {stored.from};
  for (std::size_t i = 0; i < tables.size(); i += tables.size() / kSamplesMax + 1)
    starts.push_back(std::max(stored.from, tables[i]->smallest_key));
  Iterator at =
      db.NewIterator(ScanOptions{.fill_cache = false, .lower = stored.from, .upper = stored.to});
  at.SkipValues();
  double seen = 0;
  double owned = 0;
  for (const std::string& start : starts) {
    std::uint64_t work = 0;
    for (at.Seek(start); at.Valid() && work < kQuickCountWork; at.Next()) {
      ++seen;
      if (shard.Owns(at.key())) ++owned;
      work += kEntryWork + at.key().size() + at.value().size();
    }
    RETURN_IF_ERROR(at.status());
  }
  return seen > 0 ? owned / seen : 1.0;
}

// Estimates the stored values of a database whose batches have time stamps. The stamps are
// tombstones that delete nothing, so only the tombstones of the tables inside `stored` count.
Result<double> ValuesAmongStamps(const Db& db, const KeyRange& stored,
                                 const std::vector<const TableStats*>& tables) {
  ASSIGN_OR_RETURN(const RangeEstimate estimate, db.EstimateRange(stored.from, stored.to));
  auto values = static_cast<double>(estimate.keys);
  for (const TableStats* table : tables) {
    if (table->smallest_key >= stored.from && table->largest_key < stored.to)
      values -= static_cast<double>(table->tombstones);
  }
  return values;
}

}  // namespace

void KeyCount::Add(const Iterator& entry, std::uint64_t now_ms) {
  ++keys;
  const std::uint64_t expires_at_ms = entry.expires_at_ms();
  if (expires_at_ms == 0) return;
  ++expiring;
  first_expiry_ms = std::min(first_expiry_ms, expires_at_ms);
  ttl_ms_sum += static_cast<double>(expires_at_ms - std::min(expires_at_ms, now_ms));
}

double KeyCount::AverageTtlMs() const {
  return ttl_ms_sum / static_cast<double>(std::max<std::uint64_t>(expiring, 1));
}

Result<std::uint64_t> KeyCounts::Estimate(const Db& db, int database, std::uint64_t counted) {
  const KeyRange stored = StoredRanges(database, {}).back();
  const Stats stats = db.GetStats();
  // `own` counts the entries of tables that lie entirely within this database's key range. `shared`
  // counts the entries of memtables and of other overlapping tables, which may also belong to other
  // databases, to the bodies of collections, or to indexes.
  double own = 0;
  double shared = 0;
  ASSIGN_OR_RETURN(const GetExplanation explanation, db.Explain(kReservedPrefix));
  for (const ExplainedMemTable& memtable : explanation.memtables)
    shared += static_cast<double>(memtable.entries);
  std::vector<const TableStats*> tables;
  for (const TableStats& table : stats.tables) {
    if (table.largest_key < stored.from || table.smallest_key >= stored.to) continue;
    tables.push_back(&table);
    const bool inside = table.smallest_key >= stored.from && table.largest_key < stored.to;
    (inside ? own : shared) +=
        static_cast<double>(table.entries) - 2 * static_cast<double>(table.tombstones);
  }
  double sharers = 1;
  const auto leave_out = [&](const KeyCount& other) {
    if (other.exact) {
      shared = std::max(shared - static_cast<double>(other.keys), std::min(shared, 0.0));
    } else {
      ++sharers;
    }
  };
  for (const std::string_view prefix : {types::kBodyPrefix, types::kLastIndexKey}) {
    ASSIGN_OR_RETURN(const KeyCount records, CountServerRecords(db, prefix));
    leave_out(records);
  }
  {
    MutexLock lock(mu_);
    for (int other = 0; other < kDatabases; ++other) {
      if (other != database && cached_[other]) leave_out(cached_[other]->count);
    }
  }
  ASSIGN_OR_RETURN(const double live, LiveFraction(db, stored, tables));
  ASSIGN_OR_RETURN(const double owned, OwnedFraction(shard_, db, stored, tables));
  double values = own + shared / sharers;
  // Confirmed receipts and indexes also leave tombstones that delete no key.
  ASSIGN_OR_RETURN(const std::optional<std::string> last_receipt, db.Get(types::kLastReceiptKey));
  ASSIGN_OR_RETURN(const std::optional<std::string> last_index, db.Get(types::kLastIndexKey));
  if (has_time_stamps_ || last_receipt || last_index) {
    ASSIGN_OR_RETURN(values, ValuesAmongStamps(db, stored, tables));
  }
  return std::max(static_cast<std::uint64_t>(std::max(values * live * owned, 0.0)), counted + 1);
}

Result<KeyCount> KeyCounts::Of(const Db& db, int database, Effort effort, Clock& clock,
                               std::uint64_t now_ms, std::uint64_t& work) {
  const ExactCount state{{}, db.GetSnapshot().seqno(), db.AppliedIndex(), now_ms};
  {
    MutexLock lock(mu_);
    const std::optional<ExactCount>& exact = exact_[database];
    if (exact && exact->seqno == state.seqno && exact->applied_index == state.applied_index &&
        now_ms >= exact->counted_at_ms && now_ms < exact->count.first_expiry_ms) {
      KeyCount count = exact->count;
      count.ttl_ms_sum -=
          static_cast<double>(count.expiring) * static_cast<double>(now_ms - exact->counted_at_ms);
      return count;
    }
  }
  return CountOrEstimate(db, database, effort, clock, state, work);
}

Result<KeyCount> KeyCounts::CountOrEstimate(const Db& db, int database, Effort effort, Clock& clock,
                                            ExactCount state, std::uint64_t& work) {
  const std::uint64_t now_ms = state.counted_at_ms, seqno = state.seqno;
  Result<KeyCount> count = CountWithin(shard_, db, database, kQuickCountWork, now_ms, work);
  RETURN_IF_ERROR(count);
  std::optional<CachedCount> cached;
  {
    MutexLock lock(mu_);
    if (count->exact) {
      cached_[database].reset();
      state.count = *count;
      exact_[database] = state;
      return count;
    }
    cached = cached_[database];
  }
  const std::uint64_t began = clock.MonotonicNanos();
  if (cached && began < cached->valid_until && seqno - cached->seqno < cached->count.keys / 8)
    return cached->count;
  const bool thorough = effort == Effort::kThorough && !counting_.exchange(true);
  if (!thorough && cached && effort != Effort::kEstimate) return cached->count;
  if (thorough) {
    // Do not count this scan against the command's work limit. Its result is cached for all
    // clients, and only one thread at a time runs such a scan.
    std::uint64_t shared_work = 0;
    count = CountWithin(shard_, db, database, kThoroughCountWork, now_ms, shared_work);
    counting_ = false;
    RETURN_IF_ERROR(count);
  }
  if (!count->exact) {
    ASSIGN_OR_RETURN(const std::uint64_t keys, Estimate(db, database, count->keys));
    const double scale =
        static_cast<double>(keys) / static_cast<double>(std::max<std::uint64_t>(count->keys, 1));
    count->expiring = static_cast<std::uint64_t>(static_cast<double>(count->expiring) * scale);
    count->ttl_ms_sum *= scale;
    count->keys = keys;
  }
  const std::uint64_t ended = clock.MonotonicNanos();
  MutexLock lock(mu_);
  state.count = *count;
  if (count->exact) exact_[database] = state;
  cached_[database] = {*count, seqno,
                       thorough ? ended + std::max(kSecond, 20 * (ended - began)) : 0};
  return count;
}

Result<std::vector<cluster::DatabaseReport>> KeyCounts::OfAll(const Db& db, Effort effort,
                                                              Clock& clock, std::uint64_t now_ms,
                                                              std::uint64_t& work) {
  std::vector<cluster::DatabaseReport> databases;
  for (int database = 0; database < kDatabases; ++database) {
    ASSIGN_OR_RETURN(const KeyCount count, Of(db, database, effort, clock, now_ms, work));
    if (count.keys == 0) continue;
    databases.push_back({static_cast<std::uint8_t>(database), count.keys, count.expiring,
                         static_cast<std::uint64_t>(count.AverageTtlMs())});
  }
  return databases;
}

}  // namespace beachdb::service
