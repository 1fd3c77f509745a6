// After a split, each child still stores its sibling's keys until its purge has deleted them. No
// client may see those foreign keys, or learn of their deletion. Shard::Owns decides for one key,
// and this file decides for databases and for writes.
#pragma once

#include <string_view>

namespace beachdb::service {

struct Change;
struct Shard;

// The record that holds the engine key at which the purge continues. It is absent before the purge,
// and holds kPurgeEnd afterwards. See docs/internals/formats/shard-keys.md.
inline constexpr std::string_view kPurgeKey =
    "\xff\xff"
    "cpurge";
inline constexpr std::string_view kPurgeEnd = "\xff\xffz";

// Returns whether the shard can own any key of the logical database.
bool OwnsKeysOf(const Shard& shard, int database);
// Returns whether a range delete that starts at the stored key `from` can delete only foreign keys.
bool IsForeignRange(const Shard& shard, std::string_view from);
// Returns whether the record is the receipt of a foreign queue. A damaged receipt is not foreign.
bool IsForeignReceipt(const Shard& shard, std::string_view key, std::string_view value);
// Returns whether the change writes only foreign keys.
bool IsForeign(const Shard& shard, const Change& change);

}  // namespace beachdb::service
