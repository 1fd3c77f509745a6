// Runs BEACH.CLUSTER COMPARE and STEP-TIME in a sharded cluster. Each shard has its own replicas
// and its own time, so one replica of each carries out the request for its Raft group.
#pragma once

#include "routing/spanning_command.h"

namespace beachdb::service {

NewSpanning NewSpanningAdministration(const SpanningContext& context);

}  // namespace beachdb::service
