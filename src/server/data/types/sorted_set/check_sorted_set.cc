// Checks the invariants of both layouts of a sorted set.
#include <algorithm>
#include <cmath>
#include <string>
#include <utility>

#include "base/try.h"
#include "types/member_records.h"
#include "types/sorted_set/packed_scores.h"
#include "types/sorted_set/placed_keys.h"
#include "types/sorted_set/sorted_set.h"

namespace beachdb::types {
namespace {

Status CheckScoreCode(const Collection& collection, std::string_view key) {
  const double score = ScoreOfSortKey(key);
  if (!std::isnan(score) && CodeOfScore(score) == ReadBigEndian(key)) return OkStatus();
  return collection.Damaged("a score is NaN or a negative zero");
}

Status CheckPackedScores(const Collection& collection) {
  ASSIGN_OR_RETURN(auto keys, UnpackSortKeys(collection));
  if (!std::is_sorted(keys.begin(), keys.end()))
    return collection.Damaged("its packed members are out of order");
  for (std::string_view& key : keys) {
    RETURN_IF_ERROR(CheckScoreCode(collection, key));
    key = MemberOfSortKey(key);
  }
  std::sort(keys.begin(), keys.end());
  if (std::adjacent_find(keys.begin(), keys.end()) == keys.end()) return OkStatus();
  return collection.Damaged("a member occurs twice");
}

// The parts of a sorted set have the letters m, n, s and t, so other records are in three ranges.
Status CheckPartsOfSortedSet(const Collection& collection) {
  const std::pair<std::string, std::string> gaps[] = {
      {BodyKey(collection.metadata.id), collection.KeyOf(Part::kMembers)},
      {collection.EndOf(Part::kNames), collection.KeyOf(Part::kScores)},
      {collection.EndOf(Part::kTreeNodes), BodyKey(collection.metadata.id + 1)}};
  for (const auto& [from, to] : gaps) {
    RETURN_IF_ERROR(collection.records().Scan(
        from, to, ScanOrder::kForward, [&](const Record& /*record*/) -> Result<bool> {
          return collection.Damaged("its body has a record that belongs to no sorted set");
        }));
  }
  return OkStatus();
}

// Checks invariants 1 and 2 of placed_keys.h for the next key of the index. `previous` is the sort
// key of the member before it, and is updated.
Status CheckPlacement(const Collection& collection, PlacedKeys& keys, std::string_view key,
                      std::string& previous) {
  RETURN_IF_ERROR(keys.VisitName(key, [&](std::string_view name) -> Result<bool> {
    if (kScoreSize + name.size() > previous.capacity())
      RETURN_IF_ERROR(collection.records().Hold(2 * (kScoreSize + name.size())));
    const std::string_view code = key.substr(0, kScoreSize);
    if ((previous.starts_with(code) && MemberOfSortKey(previous) >= name) ||
        MemberOfSortKey(key.substr(0, kStemSize)) != name.substr(0, kStemSize - kScoreSize))
      return collection.Damaged("a placed key is in a wrong place");
    previous.assign(code).append(name);
    return true;
  }));
  return OkStatus();
}

}  // namespace

Status CheckSortedSet(const Collection& collection) {
  if (collection.metadata.count == 0) return collection.Damaged("it has no members");
  if (!collection.has_body()) return CheckPackedScores(collection);
  RETURN_IF_ERROR(CheckPartsOfSortedSet(collection));
  Collection copy = collection;
  ASSIGN_OR_RETURN(const std::uint64_t stale_records, SortedSet(copy).CountStaleRecords());
  Collection with_stale_records = collection;
  with_stale_records.metadata.count += stale_records;
  RETURN_IF_ERROR(CheckMembers(with_stale_records));
  ScoreIndex index(copy);
  RETURN_IF_ERROR(index.Open());
  PlacedKeys keys(copy, index);
  std::string previous;
  std::string value;
  return index.Check([&](std::string_view key) -> Result<bool> {
    RETURN_IF_ERROR(CheckScoreCode(collection, key));
    if (collection.metadata.has(kLongNames))
      RETURN_IF_ERROR(CheckPlacement(collection, keys, key, previous));
    ASSIGN_OR_RETURN(const std::string member_key, keys.MemberKeyOf(key));
    ASSIGN_OR_RETURN(const bool exists, collection.records().Get(member_key, value));
    if (exists && value == key.substr(0, kScoreSize)) return true;
    return collection.Damaged("a sort key has no member with that score");
  });
}

}  // namespace beachdb::types
