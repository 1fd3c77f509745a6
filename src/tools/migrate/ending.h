// Ends a migration, and prints its verdict. `beach follow` and `beach copy` share this code, so
// that "safe to switch" has one meaning.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "beachdb/result.h"
#include "tools/beach/commands.h"
#include "tools/import/rdb_input.h"
#include "tools/migrate/follow_report.h"
#include "tools/migrate/follow_target.h"
#include "tools/migrate/redis_source.h"
#include "tools/migrate/write_mark.h"

namespace beachdb::tools {

// A primary of Redis, and a moment up to which the copy has its writes.
struct MarkedSource {
  RedisSource source;
  WriteMark mark;
};

struct Ending {
  std::span<const MarkedSource> sources;
  WriteEvidence evidence = WriteEvidence::kAll;
  IfUnsupported if_unsupported = IfUnsupported::kRefuse;
  std::string_view success;   // completes "safe to switch: "
  std::string_view retry;     // tells the user how to copy the missing writes
  std::string_view gap = {};  // names data that could not be read, if there is any
};

// Starts the TTLs, and then checks that no source has been written since its mark. If one has, the
// migration stays unfinished, and the result is kExitNotFound. It is also kExitNotFound if data was
// skipped, unless this run allows that. REQUIRES: the target is claimed, and stores `position`.
Outcome FinishMigration(FollowTarget& target, FollowPosition position, const Ending& ending,
                        FollowReport& report);

// Gives the same verdict for a sharded cluster, which stores no position and holds no TTLs back.
Outcome FinishShardedCopy(FollowTarget& target, std::uint64_t skipped, const Ending& ending,
                          FollowReport& report);

// Starts the TTLs and ends the migration, whatever the copy lacks. It has the same requirements.
Status DetachMigration(FollowTarget& target, const FollowPosition& position, FollowReport& report);

}  // namespace beachdb::tools
