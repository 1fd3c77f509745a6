// Finds the engines that this node holds, for the commands and routes that inspect or maintain one.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "beachdb/result.h"
#include "server_base/slots.h"

namespace beachdb::service {

struct Service;
struct Shard;

// Returns the root, followed by the shards of which this node has a replica that serves reads.
std::vector<cluster::ShardNumber> LocalShardNumbers(const Service& service);
// Returns one of those shards, or an error that lists them. A replica cannot be deleted while the
// caller keeps the result.
Result<std::shared_ptr<Shard>> LocalShard(const Service& service, std::int64_t number);

}  // namespace beachdb::service
