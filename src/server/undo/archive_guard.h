// Asks a running server how far it has archived its writes. The archive alone cannot tell an idle
// server from one whose uploads are late, and a recovery would silently miss the late writes.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server_base/slots.h"
#include "undo/live_server.h"

namespace beachdb::undo {

struct ArchivedShard {
  cluster::ShardNumber shard = cluster::kRootShard;
  std::string timeline;        // 16 hex digits
  std::uint64_t position = 0;  // of the last archived batch
};

// Waits until the leader of each shard has archived its writes up to `time_ms`, and returns their
// answers. The result is empty if the server has no archive. Returns kBusy if the archive is still
// behind after a minute, and kNotSupported if the server is too old to recover keys.
Result<std::vector<ArchivedShard>> AwaitArchived(LiveServer& server, std::uint64_t time_ms);

}  // namespace beachdb::undo
