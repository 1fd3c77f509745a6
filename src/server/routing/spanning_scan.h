// Runs KEYS and SCAN over several shards. A cursor stands for a key, as on a single server, so it
// stays valid on every node and across splits. On redis-cluster-port it also holds the slots that
// the scan covers (see led_shards.h).
#pragma once

#include "routing/spanning_command.h"

namespace beachdb::service {

NewSpanning NewSpanningKeys(const SpanningContext& context);
NewSpanning NewSpanningScan(const SpanningContext& context);

}  // namespace beachdb::service
