// Makes the server refuse other writers during a migration, as a replica of Redis does. A write
// that Redis has not seen would change the effect of the commands that `beach follow` replays.
//
// A migration lasts as long as the follower's record exists (see types/transfer/follow_state.h).
// Shard::is_following mirrors that, so that an ordinary command needs no lookup.
#pragma once

#include <string_view>

#include "beachdb/result.h"

namespace beachdb::service {

class Call;
struct Shard;

inline constexpr std::string_view kUnfinishedMigration =
    "a migration from Redis is unfinished, so writes are refused and the copied keys do not "
    "expire; complete it with `beach follow REDIS --finish`, or end it with `beach follow "
    "--detach`";

// Returns READONLY if the command can change data and is not the follower's, or EXECABORT for a
// transaction with such a command. REQUIRES: Shard::is_following is set.
Status CheckDuringMigration(const Call& call);
// Returns whether the command is BEACH.FOLLOW, or one that it replays.
bool IsFollowed(const Call& call);

// Set and clear Shard::is_following for a command that writes or deletes the record. The change
// is undone with the command.
void BeginMigration(Call& call);
void EndMigration(Call& call);
// Sets Shard::is_following from the database.
Status LoadFollowState(Shard& shard);

}  // namespace beachdb::service
