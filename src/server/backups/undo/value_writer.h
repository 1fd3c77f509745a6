// Turns the contents of a key into the requests BEACH.STAGE and BEACH.REPLACE.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "types/transfer/contents.h"
#include "undo/live_server.h"

namespace beachdb::undo {

// Returns the request that gives the key all of `value`, provided that it has this digest.
Result<Request> ReplaceRequest(const std::string& key, const std::string& digest,
                               const types::Contents& value);

struct StageTarget {
  int database = 0;
  std::string key;
  std::uint64_t token = 0;  // a random number below 2^63, which no other stage of the key has
};

// Stages all but the last part of `value`, and returns the request that completes it in a watched
// transaction. It calls `on_sent` with the size of each group of parts that the server has taken.
Result<Request> StageValue(LiveServer& server, const StageTarget& target,
                           const types::Contents& value,
                           const std::function<void(std::uint64_t bytes)>& on_sent);

// Returns the temporary error for a stage that FLUSHALL or its TTL has removed.
Error LostStage();

}  // namespace beachdb::undo
