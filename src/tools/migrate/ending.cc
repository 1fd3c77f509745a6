#include "tools/migrate/ending.h"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/try.h"
#include "text/numbers.h"
#include "tools/cli/progress.h"

namespace beachdb::tools {
namespace {

Status StartTtls(FollowTarget& target, FollowPosition position, FollowReport& report) {
  position.phase = FollowPosition::Phase::kFinishing;
  RETURN_IF_ERROR(target.Apply("", position));
  RETURN_IF_ERROR(report.Event("finishing", "starting the TTLs"));
  Progress progress(report.console(), "starting the TTLs", "steps");
  std::uint64_t steps = 0;
  return target.ReleaseTtls([&] { progress.Show(++steps, 0, 0); });
}

// Each server gets a new connection, because it may have closed an idle one.
Result<WriteFinding> FindWritesSinceMarks(FollowTarget& target, const Ending& ending) {
  WriteFinding worst;
  for (const auto& [source, mark] : ending.sources) {
    ASSIGN_OR_RETURN(RedisConnection redis, RedisConnection::Connect(source));
    ASSIGN_OR_RETURN(const WriteMark now, WriteMark::Take(redis));
    ASSIGN_OR_RETURN(const WriteFinding finding, FindWrites(mark, now, ending.evidence, target));
    if (finding.kind > worst.kind) worst = {finding.kind, redis.name() + " " + finding.why};
  }
  return worst;
}

std::string SkippedText(const FollowPosition& position) {
  return fmt::format("--skip-unsupported has skipped {} of Redis",
                     Counted(position.skipped, "item"));
}

Outcome ReportFinished(const FollowPosition& position, const WriteFinding& writes,
                       const Ending& ending, FollowReport& report) {
  std::vector<std::string> doubts;
  if (position.skipped > 0) doubts.push_back(SkippedText(position));
  if (!ending.gap.empty()) doubts.emplace_back(ending.gap);
  if (writes.kind == WriteFinding::Kind::kUnknown)
    doubts.push_back(writes.why + ", so it may have been written in the meantime");
  if (doubts.empty()) {
    RETURN_IF_ERROR(report.Event("finished", fmt::format("safe to switch: {}", ending.success)));
    return kExitDone;
  }
  RETURN_IF_ERROR(
      report.Event("finished_with_doubts",
                   fmt::format("finished, but {}; `beach compare` lists the keys that differ",
                               fmt::join(doubts, ", and "))));
  const bool is_unexpected = position.skipped > 0 && ending.if_unsupported != IfUnsupported::kSkip;
  return is_unexpected ? kExitNotFound : kExitDone;
}

}  // namespace

Outcome FinishMigration(FollowTarget& target, FollowPosition position, const Ending& ending,
                        FollowReport& report) {
  RETURN_IF_ERROR(StartTtls(target, position, report));
  const Result<WriteFinding> writes = FindWritesSinceMarks(target, ending);
  if (!writes.ok()) {
    return Error(writes.error().code(),
                 fmt::format("cannot check whether Redis has been written in the meantime: {}; "
                             "`beach follow --detach` accepts the copy as it is",
                             writes.error().message()));
  }
  if (writes->kind == WriteFinding::Kind::kWritten) {
    // Keys may now expire that Redis has kept, so only a snapshot can bring the copy up to date.
    position.phase = FollowPosition::Phase::kCopying;
    RETURN_IF_ERROR(target.Apply("", position));
    RETURN_IF_ERROR(report.Event(
        "outdated", fmt::format("do not switch: {} in the meantime; stop its writers and {}, or "
                                "accept the copy as it is with `beach follow --detach`",
                                writes->why, ending.retry)));
    return kExitNotFound;
  }
  RETURN_IF_ERROR(target.End());
  return ReportFinished(position, *writes, ending, report);
}

Outcome FinishShardedCopy(FollowTarget& target, std::uint64_t skipped, const Ending& ending,
                          FollowReport& report) {
  ASSIGN_OR_RETURN(
      const WriteFinding writes,
      FindWritesSinceMarks(target, ending)
          .WithContext("cannot check whether Redis has been written in the meantime: "));
  if (writes.kind != WriteFinding::Kind::kWritten)
    return ReportFinished({.skipped = skipped}, writes, ending, report);
  RETURN_IF_ERROR(report.Event(
      "outdated", fmt::format("do not switch: {} in the meantime; stop its writers and {}",
                              writes.why, ending.retry)));
  return kExitNotFound;
}

Status DetachMigration(FollowTarget& target, const FollowPosition& position, FollowReport& report) {
  if (position.phase == FollowPosition::Phase::kCopying)
    Say("beach", "note: the copy was incomplete, so BeachDB may have only some keys of Redis");
  if (position.skipped > 0) Say("beach", "note: " + SkippedText(position));
  RETURN_IF_ERROR(StartTtls(target, position, report));
  RETURN_IF_ERROR(target.End());
  return report.Event("detached",
                      "BeachDB no longer follows Redis, and may lack its latest writes; `beach "
                      "compare` checks that");
}

}  // namespace beachdb::tools
