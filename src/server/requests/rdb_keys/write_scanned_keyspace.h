// Writes the keys of a sharded cluster as an RDB file. No node has a snapshot of all keys, so the
// file comes from scans of the logical databases, one after another. Each scan reads one snapshot
// of each shard.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "beachdb/result.h"
#include "rdb/writer.h"
#include "rdb_keys/remote_scan.h"

namespace beachdb::rdb_keys {

// Returns a connection to the logical database, or null if the database has no keys. It must return
// one for database 0.
using ConnectToDatabase = std::function<Result<std::unique_ptr<ScanConnection>>(int database)>;
using ScannedKeyVisitor = std::function<Status(int database, RemoteScan& at)>;

// Returns the number of keys in the file, or kConflict if a collection of at least 64 KiB expires
// while it is read.
Result<std::uint64_t> WriteScannedKeyspace(const ConnectToDatabase& connect, rdb::Product product,
                                           rdb::ByteSink sink,
                                           const ScannedKeyVisitor& on_key = nullptr);

}  // namespace beachdb::rdb_keys
