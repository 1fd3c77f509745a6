// Declares the functions that create the spanning commands. The table in spanning.cc chooses one by
// the name of the command.
#pragma once

#include "routing/spanning_command.h"

namespace beachdb::service {

// spanning_once.cc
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

// spanning_scan.cc
NewSpanning NewSpanningKeys(const SpanningContext& context);
NewSpanning NewSpanningScan(const SpanningContext& context);

// spanning_ranges.cc
NewSpanning NewSpanningRange(const SpanningContext& context);
NewSpanning NewSpanningOpen(const SpanningContext& context);
NewSpanning NewSpanningNext(const SpanningContext& context);
NewSpanning NewSpanningClose(const SpanningContext& context);
NewSpanning NewSpanningStored(const SpanningContext& context);

// spanning_admin.cc
NewSpanning NewSpanningAdministration(const SpanningContext& context);

}  // namespace beachdb::service
