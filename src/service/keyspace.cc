#include "service/keyspace.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "base/try.h"

namespace beachdb::service {
namespace {

constexpr std::size_t kPrefixSize = 4;
constexpr auto kDatabasePrefixes = [] {
  std::array<std::array<char, kPrefixSize>, kDatabases + 1> all{};
  for (int n = 0; n <= kDatabases; ++n) all[n] = {'\xff', '\xff', 'd', static_cast<char>(n)};
  return all;
}();

// So many keys are counted however large their values are; further ones up to so many bytes.
constexpr std::uint64_t kKeysCountedMin = 10'000;
constexpr std::uint64_t kBytesCountedMax = 256u << 20;

// The entries that may be of the range, and of those the share that lives in its beginning.
Result<std::uint64_t> Estimate(const Db& db, const KeyRange& stored, std::uint64_t sample,
                               std::uint64_t record_bytes) {
  constexpr std::uint64_t kMemTableOverhead = 48;  // bytes an entry
  const Stats stats = db.GetStats();
  std::uint64_t entries = stats.memtable_bytes / (record_bytes + kMemTableOverhead);
  for (const TableStats& table : stats.tables) {
    if (table.largest_key >= stored.from && table.smallest_key < stored.to)
      entries += table.entries;
  }
  const ScanOptions bounds{.fill_cache = false, .lower = stored.from, .upper = stored.to};
  ASSIGN_OR_RETURN(const ScanExplanation seen, db.ExplainScan(bounds, ScanOrder::kForward, sample));
  const std::uint64_t dead =
      seen.tombstones + seen.older_versions + seen.range_deleted + seen.expired;
  return entries * seen.records / std::max<std::uint64_t>(seen.records + dead, 1);
}

}  // namespace

std::string_view PrefixOf(int database, std::string_view key) {
  return {kDatabasePrefixes[database].data(), database == 0 && !key.empty() ? 0 : kPrefixSize};
}

std::string_view ClientKey(std::string_view stored) {
  return stored.starts_with(kOwnPrefix) ? stored.substr(kPrefixSize) : stored;
}

Status CheckKey(int database, std::string_view key) {
  if (const std::size_t max = kMaxKeySize - PrefixOf(database, key).size(); key.size() > max) {
    return Error(Code::kInvalidArgument,
                 fmt::format("key of {} bytes: it may have {}", key.size(), max));
  }
  if (database == 0 && key.starts_with(kOwnPrefix)) {
    return Error(Code::kInvalidArgument,
                 R"(in database 0 keys that begin with \xff\xff are the server's own)");
  }
  return OkStatus();
}

KeyRange KeyRange::OfPrefix(std::string_view prefix) {
  KeyRange range{std::string(prefix),
                 std::string(prefix.substr(0, prefix.find_last_not_of('\xff') + 1))};
  if (!range.to.empty()) ++range.to.back();
  return range;
}

void KeyRange::NarrowTo(const KeyRange& other) {
  from = std::max(from, other.from);
  if (to.empty() || (!other.to.empty() && other.to < to)) to = other.to;
}

std::vector<KeyRange> StoredRanges(int database, const KeyRange& range) {
  const KeyRange behind_prefix = KeyRange::OfPrefix(PrefixOf(database, ""));
  std::vector<KeyRange> stored;
  if (database == 0) {
    if (range.from.empty()) stored.push_back(behind_prefix);
    stored.push_back({std::string(1, '\0'), std::string(kOwnPrefix)});
    stored.back().NarrowTo(range);
  } else {
    stored.push_back({StoredKey(database, range.from),
                      range.to.empty() ? behind_prefix.to : StoredKey(database, range.to)});
  }
  if (stored.back().from >= stored.back().to) stored.pop_back();
  return stored;
}

KeyWalk::KeyWalk(const Db& db, const Snapshot& state, int database, const KeyRange& range,
                 ScanOrder order)
    : order_(order) {
  for (const KeyRange& part : StoredRanges(database, range)) {
    parts_.push_back(db.NewIterator({.snapshot = &state, .lower = part.from, .upper = part.to}));
    order == ScanOrder::kForward ? parts_.back().SeekToFirst() : parts_.back().SeekToLast();
  }
  if (order == ScanOrder::kForward) std::reverse(parts_.begin(), parts_.end());
  DropFinished();
}

void KeyWalk::Next() {
  order_ == ScanOrder::kForward ? parts_.back().Next() : parts_.back().Prev();
  DropFinished();
}

void KeyWalk::DropFinished() {
  while (!parts_.empty() && !Valid() && status().ok()) parts_.pop_back();
}

Result<std::uint64_t> CountOrEstimate(const Db& db, int database, std::uint64_t keys_max) {
  std::uint64_t keys = 0;
  std::uint64_t bytes = 0;
  KeyWalk walk(db, database, {});
  for (; walk.Valid() && keys < keys_max && (keys < kKeysCountedMin || bytes < kBytesCountedMax);
       walk.Next()) {
    ++keys;
    bytes += walk.key().size() + walk.at().value().size();
  }
  RETURN_IF_ERROR(walk.status());
  if (!walk.Valid()) return keys;
  const std::uint64_t sample = std::min(keys, kKeysCountedMin);
  ASSIGN_OR_RETURN(const std::uint64_t all,
                   Estimate(db, StoredRanges(database, {}).back(), sample, bytes / keys));
  return std::max(all, keys + 1);
}

}  // namespace beachdb::service
