// Runs BEACH.BACKUP on the node that has received it, and blocks the calling thread meanwhile.
//
// An attempt takes the leaders of all shards through the steps of backup_job.h. It asks for a step
// only when all have finished the previous one, so all shards are held at one instant. The record
// that lists their bases comes last, so a backup that fails leaves no part that passes for it.
#pragma once

#include <string>

#include "beachdb/result.h"
#include "server_base/shard_status.h"
#include "sharding/backup_desk.h"
#include "sharding/operator_call.h"
#include "sharding/sharding_context.h"

namespace beachdb::sharding {

// Returns the description of the new backup, in JSON. It makes up to five attempts while shards
// split or change their leaders. REQUIRES: the cluster is sharded.
Result<std::string> RunBackup(const ShardingContext& context,
                              const cluster::ShardingRequest& request,
                              const OperatorCall::Hooks& hooks, BackupDesk& desk);

}  // namespace beachdb::sharding
