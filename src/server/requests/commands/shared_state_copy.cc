// Implements BEACH.SHARED and BEACH.USERS, with which the nodes copy the state that all shards
// share, store their flags, and store and read the users.
#include <cstdint>
#include <string>
#include <vector>

#include "base/try.h"
#include "commands/table.h"
#include "server_base/codec.h"
#include "service/auth/user_records.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/sharded/shared_state.h"
#include "service/stored_options.h"

namespace beachdb::service {
namespace {

Status CopySharedState(Call& call) {
  if (call.Is(1, "options")) {
    const auto updates = cluster::Decode<std::vector<OptionUpdate>>(call.args[2]);
    if (!updates) return SyntaxError();
    ASSIGN_OR_RETURN(const bool is_stored, UpdateStoredOptions(call, *updates));
    return call.ReplyInteger(is_stored ? 1 : 0);
  }
  if (call.Is(1, "users")) {
    const auto update = cluster::Decode<UserUpdate>(call.args[2]);
    if (!update) return SyntaxError();
    ASSIGN_OR_RETURN(const bool is_stored, UpdateStoredUsers(call, *update));
    return call.ReplyInteger(is_stored ? 1 : 0);
  }
  if (call.Is(1, "import")) {
    ASSIGN_OR_RETURN(const std::uint64_t newer, ImportSharedState(call, call.args[2]));
    return call.ReplyInteger(static_cast<std::int64_t>(newer));
  }
  ASSIGN_OR_RETURN(const std::int64_t revision, call.Integer(2));
  if (!call.Is(1, "export") || revision < 1) return SyntaxError();
  ASSIGN_OR_RETURN(const std::string copy,
                   ExportSharedState(call, static_cast<std::uint64_t>(revision)));
  return Call::Replied(call.reply.Bytes(copy));
}

Status ReplyStoredUsers(Call& call) {
  ASSIGN_OR_RETURN(const std::int64_t known, call.Integer(1));
  ASSIGN_OR_RETURN(const StoredUsers stored,
                   ReadStoredUsers(*call.db(), static_cast<std::uint64_t>(known)));
  return Call::Replied(call.reply.Bytes(cluster::Encode(stored)));
}

}  // namespace

std::span<const CommandRow> SharedStateCommands() {
  static constexpr CommandRow kCommands[] = {
      {{.name = "beach.shared",
        .arity = 3,
        .route = Route::kWrite,
        .run = CopySharedState,
        .flags = kAdmin | kServerOnly | kNotInScripts},
       {.syntax = "EXPORT revision|IMPORT copy|OPTIONS updates|USERS update",
        .summary = "Copies the functions, the users and the stored options between shards, and "
                   "stores changed flags and users. Only the server runs it.",
        .cost = "O(n) for n bytes in all libraries",
        .flags = kDocWrites}},
      {{.name = "beach.users",
        .arity = 2,
        .route = Route::kScan,
        .run = ReplyStoredUsers,
        .flags = kAdmin | kServerOnly | kNotInScripts},
       {.syntax = "revision",
        .summary = "Returns a shard's copy of the users, unless it has this revision. Only the "
                   "server runs it.",
        .cost = "O(u) for u users"}},
  };
  return kCommands;
}

}  // namespace beachdb::service
