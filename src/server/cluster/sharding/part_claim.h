// Starts the shards that `beach backup restore --part` has left in a node's data directory (see
// archive/restore/part_directory.h).
//
// Invariant: a node lists those replicas only after the root has committed it as the owner of their
// part. An owner never changes, so a part that was restored twice runs on only one node.
#pragma once

#include <cstdint>
#include <string>

#include "beachdb/result.h"
#include "sharding/replica_directories.h"
#include "sharding/sharding_context.h"

namespace beachdb::sharding {

enum class PartClaim : std::uint8_t {
  kSettled,  // The node has no restored replicas that it has not listed.
  kAwaited,
  kLost,  // Another node owns the part. This node keeps the files, and never uses them.
};

// Asks the root for the part, or lists its replicas if the node owns it. Call it again after an
// error, and while it returns kAwaited.
Result<PartClaim> ClaimRestoredPart(const ShardingContext& context,
                                    ReplicaDirectories& directories);

// The marker restored.alone says that the node has started restored shards, and that some of them
// may have no second voter yet. Until they have, the loss of this node would lose their writes.
//
// Returns whether the marker exists and other nodes are expected, so that those shards must refuse
// writes. It removes the marker if no other node is expected.
Result<bool> AwaitsSecondVoters(const ShardingContext& context);
// Removes the marker.
Status NoteSecondVoters(const ShardingContext& context);

// Returns the sentences that explain kLost to an operator.
std::string LostPartProblem(const ShardingContext& context);

}  // namespace beachdb::sharding
