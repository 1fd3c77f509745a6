// Declares the arguments and the functions of `beach follow` and `beach compare`.
#pragma once

#include <string>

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

// Copies Redis to the server as its replica. Without `finish` or `detach`, it returns only errors.
Outcome Follow(const Common& common, const FollowArguments& arguments, Console& console);
// Prints the keys in which Redis and the server differ. Returns kExitNotFound if there are any.
Outcome Compare(const Common& common, const RedisSource& source, Console& console);

// Returns kInvalidArgument unless the options name a whole server, which `command` needs.
inline Status CheckWholeServer(const Common& common, const std::string& command) {
  if (common.remote == nullptr) {
    return Error(Code::kInvalidArgument,
                 command + " needs a running beachd: use --connect instead of --db");
  }
  if (common.client.database == 0) return OkStatus();
  return Error(Code::kInvalidArgument, command + " covers all databases: remove --select");
}

}  // namespace beachdb::tools
