// Declares the arguments and the functions of `beach follow`, `beach copy` and `beach compare`.
#pragma once

#include <cstdint>
#include <string>

#include "base/try.h"
#include "tools/beach/commands.h"
#include "tools/migrate/redis_source.h"

namespace beachdb::tools {

struct FollowArguments {
  RedisSource source;
  bool replace = false;  // allows deleting keys that no earlier run has copied from this source
  bool skip_unsupported = false;
  bool finish = false;  // ends the migration when Redis receives no more writes
  bool detach = false;  // ends the migration at once, without contacting Redis
};

struct CopyArguments {
  RedisSource source;    // is the target with `back`
  bool replace = false;  // allows deleting the keys of the target
  bool skip_unsupported = false;
  bool back = false;    // copies from beachd to Redis
  bool live = false;    // follows the keyspace events after the copy
  bool finish = false;  // ends a live copy when the source receives no more writes
  bool detach = false;  // ends a live copy at once
};

struct CompareArguments {
  RedisSource source;
  std::uint32_t ttl_tolerance_ms = 0;
};

// Copies Redis to the server as its replica. Without `finish` or `detach`, it returns only errors.
Outcome Follow(const Common& common, const FollowArguments& arguments, Console& console);
// Copies a Redis or a Redis Cluster with SCAN and DUMP. Returns kExitNotFound if it was written in
// the meantime.
Outcome CopyRedis(const Common& common, const CopyArguments& arguments, Console& console);
// Runs `beach copy` with any of the flags from `back` on. It is defined in live_copy/.
Outcome CopyLive(const Common& common, const CopyArguments& arguments, Console& console);
// Prints the keys in which Redis and the server differ. Returns kExitNotFound if there are any.
Outcome Compare(const Common& common, const CompareArguments& arguments, Console& console);

// Returns kInvalidArgument unless the options name a whole server, which `command` needs.
inline Status CheckWholeServer(const Common& common, const std::string& command) {
  if (common.remote == nullptr) {
    return Error(Code::kInvalidArgument,
                 command + " needs a running beachd: use --connect instead of --db");
  }
  if (common.client.database == 0) return OkStatus();
  return Error(Code::kInvalidArgument, command + " covers all databases: remove --select");
}

// Works like CheckWholeServer, and also refuses --read-only.
inline Status CheckWritableServer(const Common& common, const std::string& command) {
  RETURN_IF_ERROR(CheckWholeServer(common, command));
  if (!common.read_only) return OkStatus();
  return Error(Code::kInvalidArgument,
               "this command changes the database: remove --read-only to run it");
}

}  // namespace beachdb::tools
