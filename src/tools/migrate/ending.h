// Ends a migration, and prints its verdict. `beach follow` and `beach copy` share this code, so
// that "safe to switch" has one meaning.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "tools/beach/commands.h"
#include "tools/import/rdb_input.h"
#include "tools/migrate/follow_report.h"
#include "tools/migrate/follow_target.h"
#include "tools/migrate/redis_nodes.h"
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
  std::string_view success;                // completes "safe to switch: "
  std::string_view retry;                  // tells the user how to copy the missing writes
  std::span<const std::string> gaps = {};  // name data that could not be read or checked
  std::string_view source_name = "Redis";
  // Looks for evidence of writes other than the marks, if it is set.
  std::function<Result<WriteFinding>()> find_other_writes = nullptr;
};

// Marks the primaries of Redis, or all members of BeachDB, each of which counts only the commands
// of its own clients. It adds the members that do not answer to `gaps`.
Result<std::vector<MarkedSource>> MarkSources(RedisNodes& nodes, std::vector<std::string>& gaps);
// Returns the strongest evidence that one of the servers has been written since its mark. The text
// starts with the server's name.
Result<WriteFinding> FindWritesSinceMarks(std::span<const MarkedSource> sources,
                                          WriteEvidence evidence, FollowTarget& beachd);

// Starts the TTLs, and then checks that no source has been written since its mark. If one has, the
// migration stays unfinished, and the result is kExitNotFound. It is also kExitNotFound if data was
// skipped, unless this run allows that. REQUIRES: the target is claimed, and stores `position`.
Outcome FinishMigration(FollowTarget& target, FollowPosition position, const Ending& ending,
                        FollowReport& report);

// Gives the same verdict for a sharded cluster or a Redis, which accept other writers and hold no
// TTLs back. It calls `end` before a verdict that ends the migration.
Outcome FinishUnguardedCopy(FollowTarget& beachd, std::uint64_t skipped, const Ending& ending,
                            const std::function<Status()>& end, FollowReport& report);

// Gives the verdict for a copy that still differs. It names a write to the source as the cause if
// there is one, and otherwise `obstacle`.
Outcome RefuseSwitch(FollowTarget& beachd, const Ending& ending, std::string_view obstacle,
                     FollowReport& report);

// Starts the TTLs and ends the migration, whatever the copy lacks.
// REQUIRES: the target is claimed, and stores `position`.
Status DetachMigration(FollowTarget& target, const FollowPosition& position, FollowReport& report);

}  // namespace beachdb::tools
