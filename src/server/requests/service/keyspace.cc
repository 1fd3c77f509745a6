#include "service/keyspace.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "service/limits/work.h"

namespace beachdb::service {
namespace {

constexpr auto kDatabasePrefixes = [] {
  std::array<std::array<char, kDatabasePrefixSize>, kDatabases + 1> all{};
  for (int n = 0; n <= kDatabases; ++n) all[n] = {'\xff', '\xff', 'd', static_cast<char>(n)};
  return all;
}();

}  // namespace

std::string_view PrefixOfDatabase(int database) {
  return {kDatabasePrefixes[database].data(), kDatabasePrefixSize};
}

std::string_view ClientKey(std::string_view stored) {
  return stored.starts_with(kReservedPrefix) ? stored.substr(kDatabasePrefixSize) : stored;
}

int DatabaseOf(std::string_view stored) {
  return stored.starts_with(kReservedPrefix) ? stored[kDatabasePrefixSize - 1] : 0;
}

Status CheckUnusualKey(int database, std::string_view key) {
  if (const std::size_t max = kMaxKeySize - PrefixOf(database, key).size(); key.size() > max) {
    return Error(
        Code::kInvalidArgument,
        fmt::format("key of {} bytes is too long: the limit is {} bytes", key.size(), max));
  }
  if (database == 0 && key.starts_with(kReservedPrefix)) {
    return Error(Code::kInvalidArgument,
                 R"(in database 0 keys that begin with \xff\xff are reserved for the server)");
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
  const KeyRange under_prefix = KeyRange::OfPrefix(PrefixOf(database, ""));
  std::vector<KeyRange> stored;
  if (database == 0) {
    if (range.from.empty()) stored.push_back(under_prefix);
    stored.push_back({std::string(1, '\0'), std::string(kReservedPrefix)});
    stored.back().NarrowTo(range);
  } else {
    stored.push_back({StoredKey(database, range.from),
                      range.to.empty() ? under_prefix.to : StoredKey(database, range.to)});
  }
  if (stored.back().from >= stored.back().to) stored.pop_back();
  return stored;
}

KeyIterator::KeyIterator(const Db& db, const Snapshot& state, int database, const KeyRange& range,
                         ScanOrder order, types::ScanValues values, std::uint64_t& work)
    : database_(database), order_(order), work_(work) {
  work_ += kSeekWork;
  for (const KeyRange& part : StoredRanges(database, range)) {
    parts_.push_back(db.NewIterator({.snapshot = &state, .lower = part.from, .upper = part.to}));
    if (values == types::ScanValues::kSkip) parts_.back().SkipValues();
    order == ScanOrder::kForward ? parts_.back().SeekToFirst() : parts_.back().SeekToLast();
  }
  if (order == ScanOrder::kForward) std::reverse(parts_.begin(), parts_.end());
  FinishMove();
}

void KeyIterator::Next() {
  order_ == ScanOrder::kForward ? parts_.back().Next() : parts_.back().Prev();
  FinishMove();
}

void KeyIterator::Seek(std::string_view key) {
  // The iterator has two parts only while it is at the empty key of database 0, which is stored
  // apart from the other keys. `key` sorts after the empty key, so drop that part.
  if (parts_.size() > 1) parts_.pop_back();
  parts_.back().Seek(StoredKey(database_, key));
  work_ += kSeekWork;
  FinishMove();
}

void KeyIterator::FinishMove() {
  while (!parts_.empty() && !Valid() && status().ok()) parts_.pop_back();
  if (Valid()) work_ += kEntryWork + at().key().size() + at().value().size();
}

}  // namespace beachdb::service
