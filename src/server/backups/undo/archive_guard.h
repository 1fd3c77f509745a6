// Checks that an archive has all writes up to a time. The archive alone cannot tell an idle
// server from one whose uploads are late, and a recovery would silently miss the late writes.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "archive/survey.h"
#include "server_base/slots.h"
#include "undo/live_server.h"

namespace beachdb::undo {

struct ArchivedShard {
  cluster::ShardNumber shard = cluster::kRootShard;
  std::string timeline;        // 16 hex digits
  std::uint64_t position = 0;  // of the last archived batch
  bool has_backlog = false;
};

// The end of one shard's log, as a reader of the archive finds it.
struct LogEnd {
  cluster::ShardNumber shard = cluster::kRootShard;
  std::uint64_t position = 0;
  std::uint64_t time_ms = 0;
};

// Asks the leader of each shard once. The result is empty if the server has no archive. Returns
// kNotSupported if the server is too old to recover keys.
Result<std::vector<ArchivedShard>> AskArchived(LiveServer& server);
std::vector<LogEnd> LogEndsOf(std::span<const archive::LogSurvey> logs, std::uint64_t timeline);
// Returns kBusy if a write up to `time_ms` may still be on its way, and kInvalidArgument if the
// archive lacks one that was uploaded. It does not rely on the age of a backlog, which a server
// underestimates after a restart. REQUIRES: `logs` were read after `live`.
Status CheckReached(const std::vector<ArchivedShard>& live, const std::vector<LogEnd>& logs,
                    std::uint64_t time_ms);
// Surveys the timeline into `logs` until it has all writes that the server has acknowledged before
// the call, for about `seconds`. It ends with the error of `check`, or one of CheckReached.
Status AwaitArchive(LiveServer& server, objects::ObjectStore& store, std::uint64_t timeline,
                    std::uint64_t seconds, const std::function<Status()>& check,
                    std::vector<archive::LogSurvey>& logs);

}  // namespace beachdb::undo
