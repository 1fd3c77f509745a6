// Derives what the batch of a turn does not show about watches (WATCH). With these records, the
// node of a client reaches the same verdict on a watch as the leader (see watch_keeper.h).
#pragma once

#include <string_view>
#include <vector>

#include "raft_store/entry.h"
#include "service/shard.h"
#include "service/write/write_set.h"

namespace beachdb::cluster {

// These functions return Entry::watched and Entry::cleaned. The keys are valid as long as `writes`.
std::vector<WatchedKey> WatchedKeysOf(const service::WriteSet& writes);
std::vector<std::string_view> CleanedKeysOf(const service::WriteSet& writes,
                                            const service::Shard& shard);

}  // namespace beachdb::cluster
