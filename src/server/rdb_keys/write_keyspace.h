// Writes the keys of all 16 logical databases as an RDB file that Redis 7 and Valkey load.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "beachdb/result.h"
#include "rdb/writer.h"
#include "types/records.h"

namespace beachdb::rdb_keys {

// Writes one key with its TTL. `stored` is a string, or the head of a collection in `records`.
Status WriteKey(types::Records& records, const types::Record& stored, std::string_view name,
                rdb::Writer& writer);

// Writes the file from `records`, usually a SnapshotRecords, and returns the number of keys. It has
// the keys that clients of a server see, so it has no stored scripts and no other records of the
// reserved key space (see service/keyspace.h). `on_key` is optional, and receives the number of
// keys that were written so far. An error of `sink` or `on_key` stops the function.
Result<std::uint64_t> WriteKeyspace(types::Records& records, rdb::ByteSink sink,
                                    const std::function<Status(std::uint64_t)>& on_key = nullptr);

}  // namespace beachdb::rdb_keys
