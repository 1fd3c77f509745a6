// The layout of a small sorted set. The payload of its metadata is the sequence of its
// length-prefixed sort keys, in ascending order.
//
// Lifetime: views are valid until the payload changes.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "types/collection.h"
#include "types/sorted_set/sort_key.h"

namespace beachdb::types {

// Returns all sort keys.
Result<std::vector<std::string_view>> UnpackSortKeys(const Collection& collection);
// Returns the sort keys with these ranks. REQUIRES: ranks.end is at most the number of members.
Result<std::vector<std::string_view>> UnpackSortKeys(const Collection& collection, RankRange ranks);
// Returns the number of sort keys that are less than `key`.
Result<std::uint64_t> CountPackedBelow(const Collection& collection, std::string_view key);
// Returns the sort key of `member`, or nullopt if it is absent.
Result<std::optional<std::string_view>> FindPackedMember(const Collection& collection,
                                                         std::string_view member);

// These functions also update the count in the metadata.
// REQUIRES: the member is absent.
Status InsertPackedKey(Collection& collection, std::string_view key);
// Removes the `count` adjacent keys from `first` to `last`, which are views of the payload.
void ErasePackedKeys(Collection& collection, std::string_view first, std::string_view last,
                     std::uint64_t count);

}  // namespace beachdb::types
