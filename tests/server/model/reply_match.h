// Decides whether a reply of BeachDB is equivalent to one of Redis.
#pragma once

#include "tests/server/model/rows.h"
#include "tests/server/model/wire.h"

namespace beachdb::server_model {

struct MatchOptions {
  Match match = Match::kExact;
  // A native reply is compared with a RESP2 reply. It has maps as well, and only one kind of null.
  bool native = false;
  int peer_version = kRedis72;
};

// Returns whether the replies match. The part +any of `expected` matches anything.
bool RepliesMatch(const Response& ours, const Response& expected, const MatchOptions& options);

}  // namespace beachdb::server_model
