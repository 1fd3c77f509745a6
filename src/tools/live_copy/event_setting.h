// Turns on the keyspace events that a live copy needs, and turns them off again.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "tools/migrate/redis_connection.h"

namespace beachdb::tools {

// These are the classes of events that a copy needs. A target that holds the TTLs also needs to
// learn of each expiry, which costs BeachDB an index.
inline constexpr std::string_view kEventsOfWrites = "g$lshzted";
inline constexpr std::string_view kEventsOfWritesAndExpiry = "A";

// Adds `classes` to the node's notify-keyspace-events, and returns the pattern of the channels that
// then carry the events. It first passes the earlier value to `remember`, unless that suffices. If
// the node refuses the change, the error says what to set.
Result<std::string> EnableEvents(RedisConnection& node, std::string_view classes,
                                 const std::function<Status(const std::string&)>& remember);
Status RestoreEvents(RedisConnection& node, std::string_view earlier);

}  // namespace beachdb::tools
