#include "archive/retired_logs.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "archive/base_ages.h"
#include "archive/restore/removal.h"
#include "archive/shard_logs.h"
#include "base/try.h"

namespace beachdb::archive {
namespace {

struct LogExpiry {
  // Returns whether no restore that must be kept needs the log of a shard that has split.
  Result<bool> HasExpired(cluster::ShardNumber shard) const {
    const auto descends = [&](LogId log) {
      return log.timeline == timeline && IsLogOfChild(log) && cluster::DescendsFrom(log.log, shard);
    };
    if (std::ranges::none_of(logs, descends)) return false;
    ASSIGN_OR_RETURN(const bool lower, OutlivesParent(cluster::LowerChildOf(shard)));
    // The other child is examined in any case, so that the ages of both grow at the same time.
    ASSIGN_OR_RETURN(const bool upper, OutlivesParent(cluster::UpperChildOf(shard)));
    return lower && upper;
  }

  // Returns whether the shard's slots can be restored without its parent at all kept times.
  Result<bool> OutlivesParent(cluster::ShardNumber shard) const {
    const LogCatalog catalog(store, LogOfShard(timeline, shard));
    ASSIGN_OR_RETURN(const BaseNumbers numbers, catalog.ListBases());
    if (numbers.usable.empty()) return HasExpired(shard);
    if (!numbers.ignored.empty()) return false;
    const Result<std::optional<BaseRecord>> oldest = catalog.ReadBase(numbers.usable.front());
    if (!oldest.ok() && oldest.error().code() != Code::kCorruption) return oldest.error();
    if (!oldest.ok() || !*oldest || IsInherited(**oldest)) return false;
    const BaseRecord& base = **oldest;
    const std::uint64_t age_ms = ages.Measure(base, 0);
    if (base.time_ms > now_ms || now_ms - base.time_ms < keep_ms) return false;
    if (age_ms >= keep_ms) return true;
    ASSIGN_OR_RETURN(const StoredAges stored, ReadStoredAges(catalog));
    return ages.Measure(base, stored.AgeMsOf(base.number, base.position)) >= keep_ms;
  }

  objects::ObjectStore& store;
  const std::vector<LogId>& logs;
  std::uint64_t timeline;
  std::uint64_t now_ms;
  std::uint64_t keep_ms;
  DescendantAges& ages;
};

}  // namespace

std::uint64_t DescendantAges::Measure(const BaseRecord& base, std::uint64_t stored_ms) {
  const std::uint64_t now_ms = clock_.MonotonicNanos() / 1'000'000;
  Entry& entry = bases_[base.log];
  const bool is_known = entry.number == base.number && entry.position == base.position;
  const std::uint64_t age_ms = is_known ? entry.age_ms + (now_ms - entry.at_ms) : 0;
  entry = {base.number, base.position, std::max(age_ms, stored_ms), now_ms};
  return entry.age_ms;
}

Result<bool> PruneAncestors(const LogCatalog& catalog, net::Network& network, std::uint64_t now_ms,
                            std::uint64_t keep_ms, DescendantAges& ages) {
  if (!IsLogOfChild(catalog.log())) return false;
  objects::ObjectStore& store = catalog.store();
  ASSIGN_OR_RETURN(const std::vector<LogId> logs, ListLogs(store));
  const LogExpiry expiry{store, logs, catalog.log().timeline, now_ms, keep_ms, ages};
  bool remains = false;
  for (LogId log = catalog.log(); IsLogOfChild(log);) {
    log = ParentLogOf(log);
    if (!std::ranges::binary_search(logs, log)) continue;
    ASSIGN_OR_RETURN(const bool has_expired, expiry.HasExpired(ShardOfLog(log)));
    if (!has_expired) {
      remains = true;
      continue;
    }
    ASSIGN_OR_RETURN(const Removal records, RemoveRecordsOfLog(store, log, {&network}));
    if (records.bases.empty()) {
      RETURN_IF_ERROR(RemoveObjectsOfLog(store, log, {&network}));
    } else {
      remains = true;
    }
  }
  return remains;
}

}  // namespace beachdb::archive
