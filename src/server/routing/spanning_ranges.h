// Runs the BEACH.* commands that read ranges in a sharded cluster.
//
// BEACH.RANGE reads each page from the present state of its shard. BEACH.OPEN holds a snapshot on
// one replica of each shard, and keeps the position in the connection's OpenScans. It does so for a
// whole database too, because that shard's replica may be on another node.
#pragma once

#include "routing/spanning_command.h"

namespace beachdb::service {

NewSpanning NewSpanningRange(const SpanningContext& context);
NewSpanning NewSpanningOpen(const SpanningContext& context);
NewSpanning NewSpanningNext(const SpanningContext& context);
NewSpanning NewSpanningClose(const SpanningContext& context);
NewSpanning NewSpanningStored(const SpanningContext& context);

}  // namespace beachdb::service
