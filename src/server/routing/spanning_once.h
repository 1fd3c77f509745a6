// The spanning commands that need one round. Each shard gets the client's command, or the part of
// it that has the shard's keys.
#pragma once

#include "routing/spanning_command.h"

namespace beachdb::service {

NewSpanning NewSpanningMGet(const SpanningContext& context);
NewSpanning NewSpanningMSet(const SpanningContext& context);
// Runs DEL, UNLINK, EXISTS or TOUCH.
NewSpanning NewSumOverKeys(const SpanningContext& context);
// Runs DBSIZE or BEACH.COUNT.
NewSpanning NewSpanningCount(const SpanningContext& context);
// Runs a command that replies 1 if any shard does, and otherwise 0.
NewSpanning NewAnyShardHas(const SpanningContext& context);
NewSpanning NewSpanningRandomKey(const SpanningContext& context);
// Runs a command that each shard must acknowledge, such as FLUSHALL.
NewSpanning NewOnEveryShard(const SpanningContext& context);
// Runs SCRIPT or FUNCTION. It returns null for the subcommands that any one shard can answer.
NewSpanning NewScriptManagement(const SpanningContext& context);

}  // namespace beachdb::service
