// Reads the databases of replicas directly, to check the state in which a test leaves the shards.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "beachdb/db.h"
#include "server_base/slots.h"

namespace beachdb::cluster_test {

// A hash of each record's value and TTL, by stored key.
using RecordHashes = std::map<std::string, std::uint64_t>;

// Omits the record of the shard's progress, which changes even while the shard is idle.
Result<RecordHashes> HashRecordsOf(const Db& db);
// Describes the first difference, or returns an empty string.
std::string DifferenceOf(const RecordHashes& one, const RecordHashes& other);

// Returns whether `stored` is the key of a client whose slot the shard does not have.
bool IsForeignKey(const cluster::Layout& layout, cluster::ShardNumber shard,
                  std::string_view stored);
// Describes a foreign key, a body without its key, or a damaged collection. Returns an empty string
// if there is none. Every key and every body is then in at most one shard. In the root, which owns
// nothing once it is retired, every key counts.
std::string FindLeftover(const cluster::Layout& layout, cluster::ShardNumber shard, const Db& db,
                         const RecordHashes& records);

}  // namespace beachdb::cluster_test
