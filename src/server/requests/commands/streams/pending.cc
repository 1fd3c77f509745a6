// XACK and XPENDING, which remove and list the pending entries of a group.
#include <optional>
#include <string>

#include "base/try.h"
#include "commands/streams/stream_commands.h"
#include "commands/streams/stream_steps.h"
#include "commands/work_discount.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

Status ReplyPendingSummary(Call& call) {
  ASSIGN_OR_RETURN(types::Stream stream, OpenStream(call, 1));
  ASSIGN_OR_RETURN(const types::StreamGroup group, OpenGroup(stream, call.args[2]));
  WriteUnsigned(call.reply.Array(4), group.pending_count());
  if (group.pending_count() == 0) return Call::Replied(call.reply.Null().Null().NullArray());
  for (const ScanOrder order : {ScanOrder::kForward, ScanOrder::kReverse}) {
    std::optional<types::StreamId> end;
    RETURN_IF_ERROR(
        group.VisitPending({}, order, [&end](const types::PendingEntry& entry) -> Result<bool> {
          end = entry.id;
          return false;
        }));
    if (!end) return stream.collection().Damaged("the pending entries of a group are missing");
    WriteStreamId(call.reply, *end);
  }
  const std::size_t mark = call.reply.mark();
  std::size_t owners = 0;
  RETURN_IF_ERROR(group.VisitConsumers([&](const types::StreamConsumer& consumer) -> Result<bool> {
    if (consumer.pending.count == 0) return true;
    call.reply.Array(2).Bytes(consumer.name).Bytes(std::to_string(consumer.pending.count));
    ++owners;
    return !call.reply.overflowed();
  }));
  call.reply.EncloseSince(mark, owners);
  return OkStatus();
}

}  // namespace

Status XAck(Call& call) {
  ASSIGN_OR_RETURN(types::Stream stream, OpenStream(call, 1));
  ASSIGN_OR_RETURN(auto group, types::StreamGroup::Find(stream, call.args[2]));
  if (!group) return call.ReplyInteger(0);
  std::int64_t acknowledged = 0;
  for (const std::string_view text : call.args.subspan(3)) {
    ASSIGN_OR_RETURN(const types::StreamId id, ParseStreamId(text));
    ASSIGN_OR_RETURN(const bool was_pending, group->Acknowledge(id));
    acknowledged += was_pending ? 1 : 0;
  }
  RETURN_IF_ERROR(group->Save());
  return call.ReplyInteger(acknowledged);
}

Status XPending(Call& call) {
  const Arguments args = call.args;
  if (args.size() == 3) return ReplyPendingSummary(call);
  if (args.size() < 6 || args.size() > 9) return SyntaxError();
  std::size_t start = 3;
  std::int64_t idle_ms_min = 0;
  if (call.Is(3, "idle")) {
    ASSIGN_OR_RETURN(idle_ms_min, call.Integer(4));
    start += 2;
  }
  ASSIGN_OR_RETURN(const std::int64_t count, call.Integer(start + 2));
  ASSIGN_OR_RETURN(const types::StreamRange range, ParseStreamRange(args[start], args[start + 1]));
  ASSIGN_OR_RETURN(types::Stream stream, OpenStream(call, 1));
  ASSIGN_OR_RETURN(types::StreamGroup group, OpenGroup(stream, args[2]));
  if (count <= 0) return Call::Replied(call.reply.Array(0));

  const std::size_t mark = call.reply.mark();
  std::int64_t written = 0;
  // With IDLE, a short reply can need all pending entries.
  WorkDiscount discount(call, /*divisor=*/4);
  const auto write = [&](const types::PendingEntry& entry) -> Result<bool> {
    discount.Apply();
    const auto idle_ms = static_cast<std::int64_t>(MsSince(call, entry.delivered_at_ms));
    if (idle_ms < idle_ms_min && !entry.is_released) return true;
    WriteStreamId(call.reply.Array(4), entry.id).Bytes(entry.consumer);
    call.reply.Integer(entry.is_released ? -1 : idle_ms);
    WriteUnsigned(call.reply, entry.deliveries);
    return ++written < count && !call.reply.overflowed();
  };
  if (start + 3 < args.size()) {
    ASSIGN_OR_RETURN(const types::StreamConsumer* const consumer,
                     group.FindConsumer(args[start + 3]));
    if (consumer != nullptr) RETURN_IF_ERROR(group.VisitPendingOf(*consumer, range, write));
  } else {
    RETURN_IF_ERROR(group.VisitPending(range, ScanOrder::kForward, write));
  }
  call.reply.EncloseSince(mark, static_cast<std::size_t>(written));
  return OkStatus();
}

}  // namespace beachdb::service
