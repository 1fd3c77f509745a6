#include "commands/keys/pages.h"

#include <algorithm>
#include <vector>

#include "base/try.h"
#include "commands/transfer.h"
#include "server_base/codec.h"
#include "service/errors.h"
#include "service/scan_arguments.h"

namespace beachdb::service {
namespace {

Status ReplyKeyCounts(Call& call) {
  RETURN_IF_ERROR(call.user().Check(Right::kRead, ""));
  ASSIGN_OR_RETURN(const std::vector<cluster::DatabaseReport> databases,
                   call.shard().key_counts.OfAll(*call.db(), KeyCounts::Effort::kThorough,
                                                 call.service.clock, call.now_ms(), call.work()));
  return Call::Replied(call.reply.Bytes(cluster::Encode(databases)));
}

}  // namespace

Result<PageFrame> PageFrame::Begin(Call& call) {
  ASSIGN_OR_RETURN(const std::int64_t keys, ParsePageSize(call.args[2]));
  ASSIGN_OR_RETURN(const std::int64_t bytes, ParsePageSize(call.args[3]));
  const std::uint64_t bytes_max = call.service.settings.max_request_size / 4;
  return PageFrame(keys, std::min(static_cast<std::uint64_t>(bytes), bytes_max),
                   call.reply.Array(2).mark());
}

bool PageFrame::TakeForeignKey() {
  constexpr std::int64_t kForeignKeysMax = 65536;
  return foreign_keys_++ < kForeignKeysMax;
}

Status PageFrame::Finish(Call& call, std::size_t items,
                         std::optional<std::string_view> next) const {
  call.reply.EncloseSince(mark_, items);
  return Call::Replied(next ? call.reply.Bytes(*next) : call.reply.Null());
}

Result<std::shared_ptr<const HeldSnapshot>> HeldSnapshotAt(const Call& call, std::size_t i) {
  ASSIGN_OR_RETURN(const std::int64_t id, call.Integer(i));
  return call.shard().held_snapshots.Use(id, call.service.clock.MonotonicNanos());
}

Status ReadPageOfShard(Call& call) {
  // In a sharded cluster, the router refuses the command when a client sends it.
  if (!call.shard().layout) return PagesAreInternal();
  HeldSnapshots& snapshots = call.shard().held_snapshots;
  if (call.IsSubcommand("keys", 4, 5)) return ReadPageOfKeys(call);
  if (call.IsSubcommand("counts", 0, 0)) return ReplyKeyCounts(call);
  if (call.IsSubcommand("cursor", 1, 1)) return RecallCursor(call);
  if (call.IsSubcommand("records", 6, 7)) return ReadPageOfRecords(call);
  if (call.IsSubcommand("stored", 3, 6)) {
    ASSIGN_OR_RETURN(const auto held, HeldSnapshotAt(call, 2));
    ASSIGN_OR_RETURN(const std::uint8_t database, call.Database(3));
    return ReplyStoredRecords(call, {*held->db, held->state, database}, 4);
  }
  if (call.IsSubcommand("hold", 0, 0)) {
    ASSIGN_OR_RETURN(const std::int64_t id,
                     snapshots.Hold(call.db(), call.service.environment.Seed(),
                                    call.service.clock.MonotonicNanos()));
    return call.ReplyInteger(id);
  }
  if (call.IsSubcommand("keep", 1, 1)) {
    RETURN_IF_ERROR(HeldSnapshotAt(call, 2));
    return call.ReplyOk();
  }
  if (!call.IsSubcommand("release", 1, 1)) return call.NoSubcommand();
  ASSIGN_OR_RETURN(const std::int64_t id, call.Integer(2));
  snapshots.Release(id);
  return call.ReplyOk();
}

}  // namespace beachdb::service
