// Lets a standalone server tell, even after a crash, whether its keys and functions have changed
// since a snapshot. A batch that changes neither, such as one of the sweeper, gets this record:
//
//   \xff\xff cown   the seqno at the end of the batch, and that of the last change of data
//
// Both numbers have 8 little-endian bytes. Any other write, even by a tool or an older release,
// raises the database's seqno above the first one, and therefore counts as a change.
//
// While the server has search indexes, every batch gets the record, and a further byte 1 says so. A
// higher seqno then proves that another program has written, which does not update the indexes.
#pragma once

#include <cstdint>
#include <span>

#include "beachdb/db.h"
#include "server_base/own_write_key.h"

namespace beachdb::service {

struct Change;
struct CommandSpec;
struct Shard;

// Returns whether the changes of a command may alter what a snapshot holds. Returning the jobs of a
// receipt on the server's own initiative does not count. `spec` may be null.
bool ChangesData(const CommandSpec* spec, std::span<const Change> changes);

enum class OwnWrite : std::uint8_t { kKeepsData, kChangesData };

// Adds the record to a batch that is not empty, if the shard has indexes, or if the batch keeps the
// data and Shard::marks_own_writes is set. Only the time stamp of an archive may follow.
// REQUIRES: no other write reaches the database before this batch.
void MarkOwnWrite(const Shard& shard, WriteBatch& batch, OwnWrite kind = OwnWrite::kKeepsData);

// Returns whether another program has written since the last batch of a server with indexes.
Result<bool> HasForeignWrites(const Db& db);

// Returns a seqno after which no key or function has changed.
std::uint64_t LastChangeOfData(const Db& db);

}  // namespace beachdb::service
