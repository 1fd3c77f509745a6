#include "types/sorted_set/packed_scores.h"

#include <algorithm>
#include <string>

#include "base/bytes.h"
#include "base/coding.h"
#include "base/try.h"

namespace beachdb::types {
namespace {

// Calls `is_wanted` for each key until it returns true, and returns that key.
template <typename Predicate>
Result<std::optional<std::string_view>> FindPackedKey(const Collection& collection,
                                                      const Predicate& is_wanted) {
  constexpr std::uint64_t kWorkPerKey = 8;
  std::string_view in = collection.metadata.payload;
  RETURN_IF_ERROR(collection.records().Spend(
      std::min<std::uint64_t>(collection.metadata.count, in.size()) * kWorkPerKey + in.size() / 8));
  std::uint64_t count = 0;
  for (std::string_view key; !in.empty(); ++count) {
    if (!GetPackedString(in, key)) return collection.Damaged("a packed member is truncated");
    if (key.size() < kScoreSize) return collection.Damaged("a packed member has no score");
    if (is_wanted(key)) return std::optional(key);
  }
  if (count != collection.metadata.count)
    return collection.Damaged("the count in its metadata differs from its packed members");
  return std::optional<std::string_view>();
}

// Returns the offset in the payload of the length that precedes `key`.
std::size_t PackedOffsetOf(const Collection& collection, std::string_view key) {
  return static_cast<std::size_t>(key.data() - collection.metadata.payload.data() -
                                  VarintLength(key.size()));
}

}  // namespace

Result<std::vector<std::string_view>> UnpackSortKeys(const Collection& collection) {
  return UnpackSortKeys(collection, {0, collection.metadata.count});
}

// Only a range that includes the last member lets the search check the count.
Result<std::vector<std::string_view>> UnpackSortKeys(const Collection& collection,
                                                     RankRange ranks) {
  std::vector<std::string_view> keys;
  keys.reserve(std::min(ranks.size(), collection.metadata.payload.size() / kScoreSize));
  const std::uint64_t end = ranks.end == collection.metadata.count ? UINT64_MAX : ranks.end;
  std::uint64_t rank = 0;
  RETURN_IF_ERROR(FindPackedKey(collection, [&](std::string_view key) {
    if (rank >= ranks.begin) keys.emplace_back(key.data(), key.size());
    return ++rank == end;
  }));
  return keys;
}

Result<std::uint64_t> CountPackedBelow(const Collection& collection, std::string_view key) {
  std::uint64_t below = 0;
  RETURN_IF_ERROR(FindPackedKey(collection, [&](std::string_view other) {
    return !BytesLess(other, key) || ++below > collection.metadata.count;
  }));
  if (below <= collection.metadata.count) return below;
  return collection.Damaged("the count in its metadata differs from its packed members");
}

Result<std::optional<std::string_view>> FindPackedMember(const Collection& collection,
                                                         std::string_view member) {
  return FindPackedKey(
      collection, [&](std::string_view key) { return EqualBytes(MemberOfSortKey(key), member); });
}

Status InsertPackedKey(Collection& collection, std::string_view key) {
  ASSIGN_OR_RETURN(const auto next, FindPackedKey(collection, [&](std::string_view other) {
                     return BytesLess(key, other);
                   }));
  std::string& payload = collection.metadata.payload;
  const std::size_t offset = next ? PackedOffsetOf(collection, *next) : payload.size();
  payload.insert(offset, static_cast<std::size_t>(VarintLength(key.size())) + key.size(), '\0');
  key.copy(StoreVarint64(&payload[offset], key.size()), key.size());
  ++collection.metadata.count;
  return OkStatus();
}

void ErasePackedKeys(Collection& collection, std::string_view first, std::string_view last,
                     std::uint64_t count) {
  std::string& payload = collection.metadata.payload;
  const std::size_t offset = PackedOffsetOf(collection, first);
  payload.erase(offset,
                static_cast<std::size_t>(last.data() - payload.data()) + last.size() - offset);
  collection.metadata.count -= count;
}

}  // namespace beachdb::types
