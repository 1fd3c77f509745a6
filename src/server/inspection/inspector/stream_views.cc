// Implements the routes that describe the consumer groups of a stream: groups, consumers and
// pending.
#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/json_object.h"
#include "base/try.h"
#include "file_views/json_page.h"
#include "inspector/views.h"
#include "service/service.h"
#include "types/snapshot_records.h"
#include "types/stream/stream.h"
#include "types/stream/stream_group.h"
#include "types/transfer/row_numbers.h"

namespace beachdb::inspector {
namespace {

// Collects the items of one page, and the cursor of the first item that does not fit.
struct CursorPage {
  // Adds an item if the page has space for it, and returns whether the scan should continue.
  bool Offer(const std::string& cursor, const JsonObject& item) {
    if (items.full()) {
      next = cursor;
      return false;
    }
    items.Add(item.Text());
    return true;
  }
  Reply Finish(const char* name, std::uint64_t total) const {
    return JsonReply(JsonObject()
                         .Add("total", total)
                         .Raw("next", JsonTextOrNull(next))
                         .Raw(name, items.Array()));
  }

  JsonPage items;
  std::optional<std::string> next = {};
};

// Returns the time on the clock that the stream's times come from.
std::uint64_t StreamNowMs(const Subject& subject) {
  return subject.shard != nullptr ? subject.shard->log.EstimatedMs()
                                  : subject.clock.WallMicros() / 1000;
}

std::uint64_t MsBetween(std::uint64_t then_ms, std::uint64_t now_ms) {
  return now_ms - std::min(now_ms, then_ms);
}

// Passes the stream that the parameter "key" names to `view`, with an empty page.
Reply WithStream(const Call& call, const std::function<Reply(types::Stream&, CursorPage&)>& view) {
  ASSIGN_OR_RETURN(const RequestedKey key, call.Key());
  ASSIGN_OR_RETURN(const std::uint64_t limit, call.Limit(100, 1000));
  types::SnapshotRecords records(call.db());
  ASSIGN_OR_RETURN(const std::optional<types::Collection> collection, records.Open(key.stored));
  if (!collection || collection->metadata.type != types::Type::kStream)
    return server::HttpError(404, "no such stream");
  ASSIGN_OR_RETURN(types::Stream stream, types::Stream::Open(*collection));
  CursorPage page{JsonPage(limit)};
  return view(stream, page);
}

// Works like WithStream for the group that the parameter "group" names.
Reply WithGroup(const Call& call,
                const std::function<Reply(const types::StreamGroup&, CursorPage&)>& view) {
  ASSIGN_OR_RETURN(const std::string name, call.Bytes("group"));
  return WithStream(call, [&](types::Stream& stream, CursorPage& page) -> Reply {
    ASSIGN_OR_RETURN(const std::optional<types::StreamGroup> group,
                     types::StreamGroup::Find(stream, name));
    if (!group) return server::HttpError(404, "no such consumer group");
    return view(*group, page);
  });
}

JsonObject GroupItem(const types::StreamGroup& group) {
  return JsonObject()
      .Add("name", group.name())
      .Add("consumers", group.consumer_count())
      .Add("pending", group.pending_count())
      .Add("last_delivered_id", types::RowText(group.last_delivered))
      .Raw("entries_read", NumberOrNull(group.entries_read))
      .Raw("lag", NumberOrNull(group.Lag()));
}

JsonObject ConsumerItem(const types::StreamConsumer& consumer, std::uint64_t now_ms) {
  std::optional<std::uint64_t> inactive_ms;
  if (consumer.active_at_ms) inactive_ms = MsBetween(*consumer.active_at_ms, now_ms);
  return JsonObject()
      .Add("name", consumer.name)
      .Add("pending", consumer.pending.count)
      .Add("idle_ms", MsBetween(consumer.seen_at_ms, now_ms))
      .Raw("inactive_ms", NumberOrNull(inactive_ms));
}

JsonObject PendingItem(const types::PendingEntry& entry, std::uint64_t now_ms) {
  return JsonObject()
      .Add("id", types::RowText(entry.id))
      .Add("consumer", entry.consumer)
      .Add("idle_ms", MsBetween(entry.delivered_at_ms, now_ms))
      .Add("deliveries", entry.deliveries)
      .Add("released", entry.is_released);
}

}  // namespace

Reply GroupsView(const Call& call) {
  ASSIGN_OR_RETURN(const std::string from, call.Bytes("cursor"));
  return WithStream(call, [&](types::Stream& stream, CursorPage& page) -> Reply {
    const auto offer = [&](const types::StreamGroup& group) -> Result<bool> {
      return page.Offer(group.name(), GroupItem(group));
    };
    RETURN_IF_ERROR(types::StreamGroup::VisitAll(stream, offer, from));
    return page.Finish("groups", stream.group_count());
  });
}

Reply ConsumersView(const Call& call) {
  ASSIGN_OR_RETURN(const std::string from, call.Bytes("cursor"));
  const std::uint64_t now_ms = StreamNowMs(call.subject());
  return WithGroup(call, [&](const types::StreamGroup& group, CursorPage& page) -> Reply {
    const auto offer = [&](const types::StreamConsumer& consumer) -> Result<bool> {
      return page.Offer(consumer.name, ConsumerItem(consumer, now_ms));
    };
    RETURN_IF_ERROR(group.VisitConsumers(offer, from));
    return page.Finish("consumers", group.consumer_count());
  });
}

Reply PendingView(const Call& call) {
  ASSIGN_OR_RETURN(const ScanOrder order, call.Order());
  ASSIGN_OR_RETURN(const types::StreamRange range, StreamRangeOf(call, order));
  const std::uint64_t now_ms = StreamNowMs(call.subject());
  return WithGroup(call, [&](const types::StreamGroup& group, CursorPage& page) -> Reply {
    const auto offer = [&](const types::PendingEntry& entry) -> Result<bool> {
      return page.Offer(types::RowText(entry.id), PendingItem(entry, now_ms));
    };
    RETURN_IF_ERROR(group.VisitPending(range, order, offer));
    return page.Finish("entries", group.pending_count());
  });
}

}  // namespace beachdb::inspector
