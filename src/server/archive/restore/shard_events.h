// Joins the events that one command has caused in the logs of several shards. The shards run their
// parts of FLUSHALL at slightly different times, and only a time before the first part restores all
// keys.
#pragma once

#include <cstddef>
#include <map>

#include "archive/survey.h"
#include "server_base/slots.h"

namespace beachdb::archive {

// Returns the earliest event of each of the newest `count_max` commands, in the order of their
// times. Events count as one command if they have the same kind and different slots, and occur
// within the default deadline of a request. Each list must have been read with `count_max` too.
EventList JoinEventsOfShards(const std::map<cluster::ShardNumber, EventList>& shards,
                             std::size_t count_max);

}  // namespace beachdb::archive
