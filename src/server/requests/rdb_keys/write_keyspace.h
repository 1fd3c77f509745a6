// Writes the keys of all 16 logical databases as an RDB file that Redis 7 and Valkey load. A file
// with TTLs of hash fields needs Redis 7.4 or Valkey 9, depending on the product that it is for.
// A file for Redis needs Redis 8.8 if a stream has producers or released entries.
#pragma once

#include <cstdint>
#include <functional>

#include "beachdb/result.h"
#include "rdb/writer.h"
#include "types/records.h"

namespace beachdb::rdb_keys {

// Writes the file from `records`, usually a SnapshotRecords, and returns the number of keys. It has
// the keys that clients of a server see, the jobs of open receipts (see open_jobs.h), the libraries
// of functions and the definitions of indexes, but no other records of the reserved key space (see
// service/keyspace.h). `on_key` is optional, and receives the record of each stored key that was
// written. An error of `sink` or `on_key` stops the function.
Result<std::uint64_t> WriteKeyspace(
    types::Records& records, rdb::Product product, rdb::ByteSink sink,
    const std::function<Status(const types::Record&)>& on_key = nullptr);

}  // namespace beachdb::rdb_keys
