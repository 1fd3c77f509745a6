// Implements `beach copy` for a Redis whose writers are stopped. It writes to beachd like the
// snapshot of `beach follow`, so the server refuses other writers and reports an unfinished
// migration until the copy is complete. A sharded cluster does neither (see CopyIntoShards).
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/try.h"
#include "beachdb/result.h"
#include "io/clock.h"
#include "text/numbers.h"
#include "tools/beach/remote.h"
#include "tools/cli/progress.h"
#include "tools/import/rdb_input.h"
#include "tools/migrate/ending.h"
#include "tools/migrate/follow_report.h"
#include "tools/migrate/follow_target.h"
#include "tools/migrate/migrate.h"
#include "tools/migrate/redis_nodes.h"
#include "tools/migrate/scan_snapshot.h"
#include "tools/migrate/snapshot_copy.h"

namespace beachdb::tools {
namespace {

// Fills a sharded cluster with a snapshot of Redis. No write covers all shards, so it uses the
// ordinary commands of `beach load`. Other clients can write in the meantime, and the TTLs run from
// the start.
//
// Returns the number of skipped items. REQUIRES: the connection uses database 0.
Result<std::uint64_t> CopyIntoShards(Remote& cluster, const RdbInput::Read& read,
                                     IfUnsupported if_unsupported, FollowReport& report) {
  RETURN_IF_ERROR(cluster.AllowSlotOrder());
  RdbInput input("the snapshot of Redis", read, if_unsupported, SystemClock().WallMicros() / 1000);
  Consent consent(if_unsupported == IfUnsupported::kSkip, "--skip-unsupported");
  std::uint64_t keys = 0;
  Status stored;
  {
    Progress progress(report.console(), "copying", "keys");
    stored = StoreInShards(cluster, input, consent,
                           [&](std::string_view) { progress.Show(++keys, 0, 0); });
  }
  if (!stored.ok()) {
    Say("beach", "note: the cluster may have only some keys of Redis; copy again with --replace");
    return stored.error();
  }
  for (const std::string& note : input.Notes()) Say("beach", note);
  RETURN_IF_ERROR(report.Event("copied", "copied " + Counted(keys, "key")));
  return input.skipped() + consent.accepted();
}

Status CheckCopyMayDelete(const CopyArguments& arguments, const FollowPosition& position,
                          FollowTarget& target) {
  if (arguments.replace) return OkStatus();
  ASSIGN_OR_RETURN(const bool has_data, target.HasData());
  if (!has_data && position.phase != FollowPosition::Phase::kFollowing) return OkStatus();
  return RefusedDeletion(position, arguments.source.address);
}

Ending EndingOfCopy(const CopyArguments& arguments, std::span<const MarkedSource> sources,
                    std::span<const std::string> gaps) {
  return {
      .sources = sources,
      .if_unsupported = arguments.skip_unsupported ? IfUnsupported::kSkip : IfUnsupported::kRefuse,
      .success = "BeachDB has all keys of Redis, and Redis has received no write during the copy",
      .retry = "run this command again with --replace",
      .gaps = gaps};
}

Outcome CopyToShardedCluster(const CopyArguments& arguments, FollowTarget& target,
                             ScanSnapshot& snapshot, const Ending& ending, FollowReport& report) {
  if (arguments.replace) {
    RETURN_IF_ERROR(target.remote().Ask({"FLUSHALL"}));
    RETURN_IF_ERROR(target.remote().Ask({"FUNCTION", "FLUSH"}));
  }
  const auto read = [&](std::span<char> out) { return snapshot.Read(out); };
  ASSIGN_OR_RETURN(const std::uint64_t skipped,
                   CopyIntoShards(target.remote(), read, ending.if_unsupported, report));
  return FinishUnguardedCopy(target, skipped, ending, OkStatus, report);
}

}  // namespace

Outcome CopyRedis(const Common& common, const CopyArguments& arguments, Console& console) {
  using Phase = FollowPosition::Phase;
  RETURN_IF_ERROR(CheckWritableServer(common, "copy"));
  ASSIGN_OR_RETURN(FollowTarget target, FollowTarget::Connect(common));
  ASSIGN_OR_RETURN(FollowPosition position,
                   target.is_sharded() ? FollowPosition() : target.ReadPosition());
  RETURN_IF_ERROR(CheckCopyMayDelete(arguments, position, target));
  ASSIGN_OR_RETURN(RedisNodes nodes, RedisNodes::Connect(arguments.source));
  RETURN_IF_ERROR(CheckArePrimaries(nodes));
  RETURN_IF_ERROR(CheckIsNotBeachdItself(nodes, target.remote()));
  std::vector<std::string> gaps;
  ASSIGN_OR_RETURN(const std::vector<MarkedSource> sources, MarkSources(nodes, gaps));
  ScanSnapshot snapshot(nodes);
  Consent consent(arguments.skip_unsupported, "--skip-unsupported");
  RETURN_IF_ERROR(snapshot.Start(consent, gaps));

  FollowReport report(common, console);
  RETURN_IF_ERROR(report.Event("copying", "copying the keys of Redis with SCAN and DUMP"));
  const Ending ending = EndingOfCopy(arguments, sources, gaps);
  if (target.is_sharded()) return CopyToShardedCluster(arguments, target, snapshot, ending, report);
  ASSIGN_OR_RETURN(position, target.Claim());
  // Other clients could write until the claim.
  Status copied = CheckCopyMayDelete(arguments, position, target);
  if (copied.ok()) {
    // There is no replication stream to follow. The time distinguishes the files of two copies.
    const FollowPosition complete{Phase::kCopying, "scan", SystemClock().WallMicros(), 0,
                                  arguments.source.address};
    copied = SnapshotCopy(target, position, ending.if_unsupported, report)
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
  return FinishMigration(target, position, ending, report);
}

}  // namespace beachdb::tools
