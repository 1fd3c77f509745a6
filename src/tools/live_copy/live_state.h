// The facts that a live copy stores in its target, so that another run can continue it. They take
// the place of the replication ID in a FollowPosition (see docs/internals/formats/follow.md).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "tools/migrate/follow_target.h"
#include "tools/migrate/redis_connection.h"

namespace beachdb::tools {

// Identifies the data of one node of the source.
struct SourceHistory {
  static Result<SourceHistory> Read(RedisConnection& node, std::string_view info);

  // Returns whether the server with this INFO is that node, another node of its BeachDB cluster, or
  // a replica that has taken over with all of its writes.
  bool IsContinuedBy(std::string_view info) const;

  std::string run_id;
  std::string cluster;
  std::string replication_id;
  std::uint64_t offset = 0;  // for a standalone BeachDB, its latest sequence number
};

struct LiveState {
  // Returns nullopt unless a live copy has stored the position.
  static std::optional<LiveState> Of(const FollowPosition& position);
  std::string Encode() const;

  std::vector<SourceHistory> histories;
  // Holds the earlier notify-keyspace-events of each node whose setting the copy has changed, by
  // the node's address.
  std::map<std::string, std::string> earlier_events;
  // Holds the number of writes by other clients that the copy may overwrite, by the run_id of each
  // node of the target.
  std::map<std::string, std::uint64_t> other_writes;
};

}  // namespace beachdb::tools
