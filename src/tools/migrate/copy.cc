// Implements `beach copy`. It writes to beachd like the snapshot of `beach follow`, so the server
// refuses other writers and reports an unfinished migration until the copy is complete.
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/try.h"
#include "io/clock.h"
#include "tools/migrate/ending.h"
#include "tools/migrate/follow_report.h"
#include "tools/migrate/follow_target.h"
#include "tools/migrate/migrate.h"
#include "tools/migrate/redis_nodes.h"
#include "tools/migrate/scan_snapshot.h"
#include "tools/migrate/snapshot_copy.h"

namespace beachdb::tools {
namespace {

Status CheckCopyMayDelete(const CopyArguments& arguments, const FollowPosition& position,
                          FollowTarget& target) {
  if (arguments.replace) return OkStatus();
  ASSIGN_OR_RETURN(const bool has_data, target.HasData());
  if (!has_data && position.phase != FollowPosition::Phase::kFollowing) return OkStatus();
  return RefusedDeletion(position, arguments.source);
}

Result<std::vector<MarkedSource>> MarkPrimaries(RedisNodes& nodes) {
  std::vector<MarkedSource> sources;
  for (RedisNode& node : nodes.all) {
    ASSIGN_OR_RETURN(WriteMark mark, WriteMark::Take(node.connection));
    if (const Status is_primary = CheckIsPrimary(mark.info); !is_primary.ok())
      return Error(Code::kInvalidArgument, is_primary.error().message() + ": copy the primary");
    sources.push_back({node.source, std::move(mark)});
  }
  return sources;
}

}  // namespace

Outcome CopyRedis(const Common& common, const CopyArguments& arguments, Console& console) {
  using Phase = FollowPosition::Phase;
  RETURN_IF_ERROR(CheckWritableServer(common, "copy"));
  ASSIGN_OR_RETURN(FollowTarget target, FollowTarget::Connect(common));
  ASSIGN_OR_RETURN(FollowPosition position, target.ReadPosition());
  RETURN_IF_ERROR(CheckCopyMayDelete(arguments, position, target));
  ASSIGN_OR_RETURN(RedisNodes nodes, RedisNodes::Connect(arguments.source));
  ASSIGN_OR_RETURN(const std::vector<MarkedSource> sources, MarkPrimaries(nodes));
  ScanSnapshot snapshot(nodes);
  RETURN_IF_ERROR(snapshot.Start());

  FollowReport report(console,
                      common.json ? FollowReport::Format::kJson : FollowReport::Format::kText);
  RETURN_IF_ERROR(report.Event("copying", "copying the keys of Redis with SCAN and DUMP"));
  const IfUnsupported if_unsupported =
      arguments.skip_unsupported ? IfUnsupported::kSkip : IfUnsupported::kRefuse;
  ASSIGN_OR_RETURN(position, target.Claim());
  // Other clients could write until the claim.
  Status copied = CheckCopyMayDelete(arguments, position, target);
  if (copied.ok()) {
    // There is no replication stream to follow. The time distinguishes the files of two copies.
    const FollowPosition complete{Phase::kCopying, "scan", SystemClock().WallMicros(), 0,
                                  arguments.source.address};
    copied = SnapshotCopy(target, position, if_unsupported, report)
                 .Copy({[&](std::span<char> out) { return snapshot.Read(out); }}, complete);
  }
  if (!copied.ok()) {
    if (copied.error().code() == Code::kBusy) return copied.error();
    if (position.phase == Phase::kNone) {
      RETURN_IF_ERROR(target.End());
    } else {
      Say("beach",
          "note: beachd refuses writes until you copy again with --replace, or give up with `beach "
          "follow --detach`");
    }
    return copied.error();
  }
  return FinishMigration(target, position,
                         {.sources = sources,
                          .if_unsupported = if_unsupported,
                          .success = "BeachDB has all keys of Redis, and Redis has received no "
                                     "write during the copy",
                          .retry = "run this command again with --replace",
                          .gap = snapshot.gap()},
                         report);
}

}  // namespace beachdb::tools
