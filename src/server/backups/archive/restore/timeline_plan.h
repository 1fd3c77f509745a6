// Plans the restore of a timeline that may be sharded. "Sharded clusters" in
// docs/internals/formats/archive.md states the rules. It works on surveys, and sends no request.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "archive/restore/restore_plan.h"
#include "server_base/slots.h"

namespace beachdb::archive {

struct TimelinePlan {
  bool is_sharded() const { return layout.has_value(); }
  // Returns a hash that differs between plans that lead to different states.
  std::uint64_t Fingerprint() const;

  std::uint64_t timeline = 0;
  std::uint64_t end_ms = 0;               // of the timeline
  std::optional<cluster::Layout> layout;  // is set if the planned state is sharded
  std::uint32_t replicas = 3;             // see ShardingSettings
  std::optional<std::uint64_t> backup;    // the number, if the state is a backup of shards
  // The shards cover each slot once, so a state that is not sharded has only the root. The plan of
  // a shard that cannot be restored from its own log is that of an ancestor.
  std::map<cluster::ShardNumber, RestorePlan> shards;
  std::vector<std::string> warnings;
  bool lacks_writes = false;  // see RestorePlan
};

// Works like PlanRestore, for any timeline. In a sharded one, `request.base` is the newest base
// from which a shard should start. The plan for an incomplete position has only the shards of that
// position.
Result<TimelinePlan> PlanTimeline(std::span<const LogSurvey> logs, const RestoreRequest& request,
                                  std::uint64_t now_ms);

}  // namespace beachdb::archive
