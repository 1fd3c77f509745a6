// Finds the events of the archive in a batch, by its deletes. service/keyspace.h describes
// the keys that a server stores.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "archive/log_source.h"
#include "archive/names.h"
#include "beachdb/result.h"

namespace beachdb::archive {

// Returns the flushes and the range delete of the clients' keys that an encoded batch holds, each
// kind once. Their times and positions are 0. Returns kCorruption if the batch is malformed.
// In the log of `child`, the deletion of a database that another shard owns is no event.
Result<std::vector<LogEvent>> EventsOfBatch(std::string_view batch,
                                            const std::optional<ChildShard>& child = {});

// Returns the number of keys that clients have deleted one by one in the batch. Expired and evicted
// keys, the foreign keys of `child` and the server's own records do not count. REQUIRES: the batch
// is valid.
std::uint64_t DeletedKeysOfBatch(std::string_view batch, const std::optional<ChildShard>& child);

}  // namespace beachdb::archive
