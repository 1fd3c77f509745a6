// XINFO, which describes a stream, its groups and their consumers.
#include <optional>

#include "base/try.h"
#include "commands/streams/producers.h"
#include "commands/streams/stream_commands.h"
#include "commands/streams/stream_steps.h"
#include "commands/subcommands.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

// Runs `scan` with a visitor that calls `write` for at most `count` items, and makes an array of
// what it has written.
template <typename Item, typename Scan, typename Write>
Status WriteArrayOf(Call& call, std::uint64_t count, const Scan& scan, const Write& write) {
  const std::size_t mark = call.reply.mark();
  std::uint64_t written = 0;
  RETURN_IF_ERROR(scan([&](const Item& item) -> Result<bool> {
    RETURN_IF_ERROR(write(item));
    return ++written < count && !call.reply.overflowed();
  }));
  call.reply.EncloseSince(mark, written);
  return OkStatus();
}

template <typename Write>
Status WriteEachGroup(Call& call, types::Stream& stream, const Write& write) {
  return WriteArrayOf<types::StreamGroup>(
      call, UINT64_MAX,
      [&](const auto& visit) { return types::StreamGroup::VisitAll(stream, visit); }, write);
}

template <typename Write>
Status WriteEachConsumer(Call& call, const types::StreamGroup& group, const Write& write) {
  return WriteArrayOf<types::StreamConsumer>(
      call, UINT64_MAX, [&](const auto& visit) { return group.VisitConsumers(visit); }, write);
}

// Writes three pairs of a map.
void WriteGroupProgress(protocol::Reply& reply, const types::StreamGroup& group) {
  WriteStreamId(reply.Bytes("last-delivered-id"), group.last_delivered).Bytes("entries-read");
  group.entries_read ? WriteUnsigned(reply, *group.entries_read) : reply.Null();
  reply.Bytes("lag");
  const std::optional<std::int64_t> lag = group.Lag();
  lag ? reply.Integer(*lag) : reply.Null();
}

// Older client libraries, such as go-redis, fail at a field that they do not know. Only a stream
// that uses the commands of Redis 8 therefore has the fields about them.
bool HasFieldsOfRedis8(const types::Stream& stream) {
  return stream.collection().metadata.has(types::kReliableQueues);
}

// Writes six pairs of a map.
void WriteProducerCounters(Call& call, const types::Stream& stream) {
  const types::ProducerSummary summary =
      stream.producers().value_or(types::ProducerSummary{ProducerSettingsOf(call, stream)});
  WriteUnsigned(call.reply.Bytes("idmp-duration"), summary.settings.duration_seconds);
  WriteUnsigned(call.reply.Bytes("idmp-maxsize"), summary.settings.messages_max);
  WriteUnsigned(call.reply.Bytes("pids-tracked"), summary.producers);
  WriteUnsigned(call.reply.Bytes("iids-tracked"), summary.messages);
  WriteUnsigned(call.reply.Bytes("iids-added"), summary.messages_added);
  WriteUnsigned(call.reply.Bytes("iids-duplicates"), summary.duplicates);
}

// Begins a map, to which the caller then adds `further_pairs` pairs. There is no radix tree, so its
// figures are derived from the number of blocks that the entries would fill.
void WriteStreamCounters(Call& call, const types::Stream& stream, std::size_t further_pairs) {
  protocol::Reply& reply = call.reply.Map((HasFieldsOfRedis8(stream) ? 13 : 7) + further_pairs);
  constexpr std::uint64_t kBlock = types::Stream::kBlockEntries;
  const std::uint64_t blocks = (stream.size() + kBlock - 1) / kBlock;
  WriteUnsigned(reply.Bytes("length"), stream.size());
  WriteUnsigned(reply.Bytes("radix-tree-keys"), blocks);
  WriteUnsigned(reply.Bytes("radix-tree-nodes"), blocks + 1);
  WriteStreamId(reply.Bytes("last-generated-id"), stream.last_id());
  WriteStreamId(reply.Bytes("max-deleted-entry-id"), stream.counters().max_deleted_id);
  WriteUnsigned(reply.Bytes("entries-added"), stream.counters().entries_added);
  WriteStreamId(reply.Bytes("recorded-first-entry-id"), stream.first_id());
  if (HasFieldsOfRedis8(stream)) WriteProducerCounters(call, stream);
}

Status WriteFullConsumer(Call& call, const types::StreamGroup& group,
                         const types::StreamConsumer& consumer, std::uint64_t count) {
  protocol::Reply& reply = call.reply;
  reply.Map(5).Bytes("name").Bytes(consumer.name);
  WriteUnsigned(reply.Bytes("seen-time"), consumer.seen_at_ms).Bytes("active-time");
  consumer.active_at_ms ? WriteUnsigned(reply, *consumer.active_at_ms) : reply.Integer(-1);
  WriteUnsigned(reply.Bytes("pel-count"), consumer.pending.count).Bytes("pending");
  return WriteArrayOf<types::PendingEntry>(
      call, count, [&](const auto& visit) { return group.VisitPendingOf(consumer, {}, visit); },
      [&](const types::PendingEntry& entry) {
        WriteUnsigned(WriteStreamId(reply.Array(3), entry.id), entry.delivered_at_ms);
        return Call::Replied(WriteUnsigned(reply, entry.deliveries));
      });
}

Status WriteFullGroup(Call& call, const types::Stream& stream, const types::StreamGroup& group,
                      std::uint64_t count) {
  protocol::Reply& reply = call.reply;
  reply.Map(HasFieldsOfRedis8(stream) ? 8 : 7);
  WriteGroupProgress(reply.Bytes("name").Bytes(group.name()), group);
  WriteUnsigned(reply.Bytes("pel-count"), group.pending_count());
  if (HasFieldsOfRedis8(stream)) WriteUnsigned(reply.Bytes("nacked-count"), group.released_count());
  reply.Bytes("pending");
  RETURN_IF_ERROR(WriteArrayOf<types::PendingEntry>(
      call, count,
      [&](const auto& visit) { return group.VisitPending({}, ScanOrder::kForward, visit); },
      [&](const types::PendingEntry& entry) {
        WriteStreamId(reply.Array(4), entry.id).Bytes(entry.consumer);
        WriteUnsigned(reply, entry.delivered_at_ms);
        return Call::Replied(WriteUnsigned(reply, entry.deliveries));
      }));
  reply.Bytes("consumers");
  return WriteEachConsumer(call, group, [&](const types::StreamConsumer& consumer) {
    return WriteFullConsumer(call, group, consumer, count);
  });
}

Status ReplyFullStreamInfo(Call& call, types::Stream& stream) {
  const bool has_count = call.args.size() == 6 && call.Is(4, "count");
  if (!call.Is(3, "full") || (call.args.size() != 4 && !has_count))
    return WrongSubcommandOptions(call);
  std::uint64_t count = 10;
  if (has_count) {
    ASSIGN_OR_RETURN(const std::int64_t wanted, call.Integer(5));
    if (wanted >= 0) count = wanted == 0 ? UINT64_MAX : static_cast<std::uint64_t>(wanted);
  }
  WriteStreamCounters(call, stream, /*further_pairs=*/2);
  const std::size_t mark = call.reply.Bytes("entries").mark();
  ASSIGN_OR_RETURN(const std::uint64_t entries, WriteStreamEntries(call, stream, {}, count));
  call.reply.EncloseSince(mark, entries);
  call.reply.Bytes("groups");
  return WriteEachGroup(call, stream, [&](const types::StreamGroup& group) {
    return WriteFullGroup(call, stream, group, count);
  });
}

Status ReplyStreamInfo(Call& call, const types::Stream& stream) {
  WriteStreamCounters(call, stream, /*further_pairs=*/3);
  WriteUnsigned(call.reply.Bytes("groups"), stream.group_count());
  ASSIGN_OR_RETURN(const types::StreamId newest, stream.NewestId());
  const auto write = [&](std::string_view name, types::StreamId id) -> Status {
    call.reply.Bytes(name);
    ASSIGN_OR_RETURN(const std::uint64_t written, WriteStreamEntries(call, stream, {id, id}, 1));
    if (written == 0) call.reply.Null();
    return OkStatus();
  };
  RETURN_IF_ERROR(write("first-entry", stream.first_id()));
  return write("last-entry", newest);
}

Status ReplyGroupsInfo(Call& call, types::Stream& stream) {
  return WriteEachGroup(call, stream, [&](const types::StreamGroup& group) {
    call.reply.Map(6).Bytes("name").Bytes(group.name());
    WriteUnsigned(call.reply.Bytes("consumers"), group.consumer_count());
    WriteUnsigned(call.reply.Bytes("pending"), group.pending_count());
    WriteGroupProgress(call.reply, group);
    return OkStatus();
  });
}

Status ReplyConsumersInfo(Call& call, types::Stream& stream) {
  ASSIGN_OR_RETURN(const types::StreamGroup group, OpenGroupToManage(stream, call.args[3]));
  return WriteEachConsumer(call, group, [&](const types::StreamConsumer& consumer) {
    protocol::Reply& reply = call.reply.Map(4).Bytes("name").Bytes(consumer.name);
    WriteUnsigned(reply.Bytes("pending"), consumer.pending.count);
    WriteUnsigned(reply.Bytes("idle"), MsSince(call, consumer.seen_at_ms)).Bytes("inactive");
    if (!consumer.active_at_ms) return call.ReplyInteger(-1);
    return Call::Replied(WriteUnsigned(reply, MsSince(call, *consumer.active_at_ms)));
  });
}

}  // namespace

Status XInfo(Call& call) {
  ASSIGN_OR_RETURN(const std::string_view subcommand, CheckSubcommand(call));
  if (subcommand == "help") return ReplyHelp(call);
  ASSIGN_OR_RETURN(types::Stream stream, OpenStream(call, 2));
  if (!stream.collection().is_stored()) return InvalidArgument("no such key");
  if (subcommand == "groups") return ReplyGroupsInfo(call, stream);
  if (subcommand == "consumers") return ReplyConsumersInfo(call, stream);
  return call.args.size() == 3 ? ReplyStreamInfo(call, stream) : ReplyFullStreamInfo(call, stream);
}

}  // namespace beachdb::service
