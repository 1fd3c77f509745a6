// Checks the invariants of both layouts of a sorted set.
#include <algorithm>
#include <cmath>
#include <string>
#include <utility>

#include "base/try.h"
#include "types/member_records.h"
#include "types/sorted_set/packed_scores.h"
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

// The parts of a sorted set have the letters m, s and t, so other records are in three ranges.
Status CheckPartsOfSortedSet(const Collection& collection) {
  const std::pair<std::string, std::string> gaps[] = {
      {BodyKey(collection.metadata.id), collection.KeyOf(Part::kMembers)},
      {collection.EndOf(Part::kMembers), collection.KeyOf(Part::kScores)},
      {collection.EndOf(Part::kTreeNodes), BodyKey(collection.metadata.id + 1)}};
  for (const auto& [from, to] : gaps) {
    RETURN_IF_ERROR(collection.records().Scan(
        from, to, ScanOrder::kForward, [&](const Record& /*record*/) -> Result<bool> {
          return collection.Damaged("its body has a record that belongs to no sorted set");
        }));
  }
  return OkStatus();
}

}  // namespace

Status CheckSortedSet(const Collection& collection) {
  if (collection.metadata.count == 0) return collection.Damaged("it has no members");
  if (!collection.has_body()) return CheckPackedScores(collection);
  RETURN_IF_ERROR(CheckPartsOfSortedSet(collection));
  RETURN_IF_ERROR(CheckMembers(collection));
  Collection copy = collection;
  ScoreIndex index(copy);
  RETURN_IF_ERROR(index.Open());
  std::string value;
  return index.Check([&](std::string_view key) -> Result<bool> {
    RETURN_IF_ERROR(CheckScoreCode(collection, key));
    ASSIGN_OR_RETURN(const bool exists,
                     collection.records().Get(MemberKey(collection, MemberOfSortKey(key)), value));
    if (exists && value == key.substr(0, kScoreSize)) return true;
    return collection.Damaged("a sort key has no member with that score");
  });
}

}  // namespace beachdb::types
