#include "rdb_keys/write_value.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <utility>

#include "base/try.h"
#include "rdb/stream_node.h"
#include "types/sorted_set/sorted_set.h"
#include "types/stream/stream.h"
#include "types/stream/stream_group.h"
#include "types/stream/stream_producers.h"
#include "types/transfer/chunk.h"
#include "types/transfer/row_numbers.h"

namespace beachdb::rdb_keys {
namespace {

rdb::StreamId RdbId(types::StreamId id) { return {id.ms, id.sequence}; }

// Writes a count, and checks that as many items follow. Otherwise a damaged collection would make
// the rest of the file unreadable.
class CountedItems {
 public:
  CountedItems(const types::Collection& collection, std::uint64_t count, rdb::Writer& writer)
      : collection_(collection), left_(count), writer_(writer) {
    writer.Length(count);
  }

  // Returns true on success, so that a visitor can return the result.
  Result<bool> EndItem() {
    --left_;
    RETURN_IF_ERROR(writer_.FlushIfFull());
    return true;
  }
  Status Finish() const {
    if (left_ == 0) return OkStatus();
    return collection_.Damaged("a stored count differs from the number of elements");
  }

 private:
  const types::Collection& collection_;
  std::uint64_t left_;
  rdb::Writer& writer_;
};

// Packs the entries into nodes. `take` must call Finish on each node.
Status VisitNodes(const types::Stream& stream,
                  const std::function<Result<bool>(rdb::StreamNode&)>& take) {
  rdb::StreamNode node;
  RETURN_IF_ERROR(stream.Visit({}, ScanOrder::kForward, [&](const types::StreamEntry& entry) {
    node.Add(RdbId(entry.id), entry.fields);
    return node.is_full() ? take(node) : Result<bool>(true);
  }));
  if (!node.empty()) RETURN_IF_ERROR(take(node));
  return OkStatus();
}

// The number of nodes precedes them and depends on the sizes of the entries, so the entries are
// read twice.
Status WriteEntries(const types::Stream& stream, rdb::Writer& writer) {
  std::uint64_t count = 0;
  RETURN_IF_ERROR(VisitNodes(stream, [&](rdb::StreamNode& node) -> Result<bool> {
    node.Finish();
    ++count;
    RETURN_IF_ERROR(writer.PollSink());
    return true;
  }));
  CountedItems nodes(stream.collection(), count, writer);
  RETURN_IF_ERROR(VisitNodes(stream, [&](rdb::StreamNode& node) {
    writer.Node(node);
    return nodes.EndItem();
  }));
  return nodes.Finish();
}

Status WriteReleasedIds(const types::StreamGroup& group, CountedItems& ids, rdb::Writer& writer) {
  return group.VisitReleased([&](const types::PendingEntry& entry) {
    writer.RawId(RdbId(entry.id));
    return ids.EndItem();
  });
}

// In an older encoding, the released entries belong to the consumer with the empty name. They thus
// stay pending, and their time of 0 lets any consumer claim them.
Status WriteConsumer(const types::Stream& stream, const types::StreamGroup& group,
                     const types::StreamConsumer& consumer, rdb::Writer& writer) {
  writer.String(consumer.name);
  writer.Time(consumer.seen_at_ms);
  if (writer.has_active_times()) writer.Time(consumer.active_at_ms);
  const std::uint64_t released =
      consumer.name.empty() && !writer.has_producers() ? group.released_count() : 0;
  CountedItems owned(stream.collection(), consumer.pending.count + released, writer);
  RETURN_IF_ERROR(group.VisitPendingOf(consumer, {}, [&](const types::PendingEntry& entry) {
    writer.RawId(RdbId(entry.id));
    return owned.EndItem();
  }));
  if (released > 0) RETURN_IF_ERROR(WriteReleasedIds(group, owned, writer));
  return owned.Finish();
}

Status WriteConsumers(const types::Stream& stream, const types::StreamGroup& group,
                      rdb::Writer& writer) {
  bool adds_unnamed = group.released_count() > 0 && !writer.has_producers();
  if (adds_unnamed) {
    RETURN_IF_ERROR(group.VisitConsumers([&](const types::StreamConsumer& first) -> Result<bool> {
      adds_unnamed = !first.name.empty();
      return false;
    }));
  }
  CountedItems consumers(stream.collection(), group.consumer_count() + (adds_unnamed ? 1 : 0),
                         writer);
  const auto write = [&](const types::StreamConsumer& consumer) -> Result<bool> {
    RETURN_IF_ERROR(WriteConsumer(stream, group, consumer, writer));
    return consumers.EndItem();
  };
  if (adds_unnamed) RETURN_IF_ERROR(write(types::StreamConsumer()));
  RETURN_IF_ERROR(group.VisitConsumers(write));
  return consumers.Finish();
}

Status WriteGroup(const types::Stream& stream, const types::StreamGroup& group,
                  rdb::Writer& writer) {
  writer.String(group.name());
  writer.Id(RdbId(group.last_delivered));
  // XGROUP SETID can set any number, but newer servers reject one above the entries ever added.
  writer.Length(group.entries_read ? std::min(*group.entries_read, stream.counters().entries_added)
                                   : UINT64_MAX);
  CountedItems pending(stream.collection(), group.pending_count(), writer);
  RETURN_IF_ERROR(
      group.VisitPending({}, ScanOrder::kForward, [&](const types::PendingEntry& entry) {
        writer.RawId(RdbId(entry.id));
        writer.Time(entry.delivered_at_ms);
        writer.Length(entry.deliveries);
        return pending.EndItem();
      }));
  RETURN_IF_ERROR(pending.Finish());
  RETURN_IF_ERROR(WriteConsumers(stream, group, writer));
  if (!writer.has_producers()) return OkStatus();
  CountedItems released(stream.collection(), group.released_count(), writer);
  RETURN_IF_ERROR(WriteReleasedIds(group, released, writer));
  return released.Finish();
}

Status WriteProducers(types::Stream& stream, rdb::Writer& writer) {
  const types::ProducerSummary summary = stream.producers().value_or(types::ProducerSummary());
  writer.Length(summary.settings.duration_seconds);
  writer.Length(summary.settings.messages_max);
  const types::StreamProducers all(stream);
  CountedItems producers(stream.collection(), summary.producers, writer);
  RETURN_IF_ERROR(all.Visit([&](const types::StreamProducer& producer) -> Result<bool> {
    writer.String(producer.name);
    CountedItems messages(stream.collection(), producer.messages, writer);
    RETURN_IF_ERROR(all.VisitMessages(producer, [&](const types::ProducerMessage& message) {
      writer.String(message.name);
      writer.Id(RdbId(message.id));
      return messages.EndItem();
    }));
    RETURN_IF_ERROR(messages.Finish());
    return producers.EndItem();
  }));
  writer.Length(summary.messages_added);
  writer.Length(summary.duplicates);
  return producers.Finish();
}

// Returns whether only the encoding of Redis 8.8 holds all of this collection. WriteStream reports
// a stream that cannot be opened.
bool NeedsStream5(const types::Collection& collection) {
  if (!collection.metadata.has(types::kReliableQueues)) return false;
  const Result<types::Stream> stream = types::Stream::Open(collection);
  return stream.ok() && (stream->producers() || stream->released_count() > 0);
}

Status WriteStream(const types::Collection& collection, rdb::Writer& writer) {
  ASSIGN_OR_RETURN(types::Stream stream, types::Stream::Open(collection));
  RETURN_IF_ERROR(WriteEntries(stream, writer));
  writer.Length(stream.size());
  writer.Id(RdbId(stream.last_id()));
  writer.Id(RdbId(stream.first_id()));
  writer.Id(RdbId(stream.counters().max_deleted_id));
  writer.Length(stream.counters().entries_added);
  CountedItems groups(collection, stream.group_count(), writer);
  RETURN_IF_ERROR(
      types::StreamGroup::VisitAll(stream, [&](const types::StreamGroup& group) -> Result<bool> {
        RETURN_IF_ERROR(WriteGroup(stream, group, writer));
        return groups.EndItem();
      }));
  RETURN_IF_ERROR(groups.Finish());
  return writer.has_producers() ? WriteProducers(stream, writer) : OkStatus();
}

// Redis refuses a file with a time beyond its limit, which only Valkey or an import can have set.
Status WriteHashWithTtls(const types::Collection& collection, const types::FieldClock& clock,
                         rdb::Writer& writer) {
  ASSIGN_OR_RETURN(types::Hash hash, types::Hash::Open(collection, clock));
  ASSIGN_OR_RETURN(const std::uint64_t count, hash.Count());
  const std::uint64_t earliest_ms = std::min(hash.ttls().earliest_ms, types::kFieldExpiryMsMax);
  if (!writer.is_valkey()) writer.Time(earliest_ms);
  CountedItems fields(collection, count, writer);
  RETURN_IF_ERROR(
      hash.VisitFields([&](std::string_view name, std::string_view value, std::uint64_t ms) {
        if (!writer.is_valkey())
          writer.Length(ms == 0 ? 0 : std::min(ms, types::kFieldExpiryMsMax) - earliest_ms + 1);
        writer.String(name);
        writer.String(value);
        if (writer.is_valkey()) writer.Time(ms == 0 ? std::nullopt : std::optional(ms));
        return fields.EndItem();
      }));
  return fields.Finish();
}

Status WriteModuleValue(const types::Collection& collection, rdb::Writer& writer) {
  const bool is_json = collection.metadata.type == types::Type::kJson;
  writer.Length(is_json ? rdb::kJsonModuleId : rdb::kBloomModuleId);
  RETURN_IF_ERROR(types::VisitContents(collection, [&](types::Row row) -> Result<bool> {
    if (!is_json) {
      writer.Tag(rdb::ModuleTag::kUnsigned);
      writer.Length(row.size());
    }
    for (const std::string_view text : row) {
      writer.Tag(rdb::ModuleTag::kString);
      writer.String(text);
    }
    RETURN_IF_ERROR(writer.FlushIfFull());
    return true;
  }));
  writer.Tag(rdb::ModuleTag::kEnd);
  return OkStatus();
}

}  // namespace

rdb::ValueType ValueTypeOf(types::Type type) {
  switch (type) {
    case types::Type::kHash:
      return rdb::ValueType::kHash;
    case types::Type::kList:
      return rdb::ValueType::kList;
    case types::Type::kSet:
      return rdb::ValueType::kSet;
    case types::Type::kSortedSet:
      return rdb::ValueType::kSortedSet;
    case types::Type::kJson:
      return rdb::ValueType::kJson;
    case types::Type::kBloom:
      return rdb::ValueType::kBloom;
    case types::Type::kString:
      return rdb::ValueType::kString;
    case types::Type::kStream:
      break;
  }
  return rdb::ValueType::kStream;
}

rdb::ValueType ValueTypeOf(const types::Metadata& metadata) {
  return metadata.has(types::kFieldTtls) ? rdb::ValueType::kHashWithTtls
                                         : ValueTypeOf(metadata.type);
}

std::uint16_t FileVersionFor(const types::Collection& collection, rdb::Product product) {
  if (collection.metadata.has(types::kFieldTtls)) return rdb::VersionWithFieldTtls(product);
  return product == rdb::Product::kRedis && NeedsStream5(collection) ? rdb::kFirstVersionWithStream5
                                                                     : rdb::kWrittenVersion;
}

bool IsSimplifiedFor(const types::Collection& collection, rdb::Product product) {
  return product == rdb::Product::kValkey && NeedsStream5(collection);
}

void StartCollection(const types::Collection& collection, std::string_view name,
                     std::optional<std::uint64_t> expires_at_ms, rdb::Writer& writer) {
  if (!writer.has_producers() && NeedsStream5(collection))
    writer.AuxField(kSimplifiedStreamField, name);
  writer.StartKey(name, ValueTypeOf(collection.metadata), expires_at_ms);
}

Status WriteCollection(const types::Collection& collection, rdb::Writer& writer,
                       const types::FieldClock& clock) {
  if (collection.metadata.has(types::kFieldTtls))
    return WriteHashWithTtls(collection, clock, writer);
  if (collection.metadata.type == types::Type::kStream) return WriteStream(collection, writer);
  if (collection.metadata.type == types::Type::kJson ||
      collection.metadata.type == types::Type::kBloom)
    return WriteModuleValue(collection, writer);
  CountedItems elements(collection, collection.metadata.count, writer);
  if (collection.metadata.type == types::Type::kSortedSet) {
    types::Collection copy = collection;
    RETURN_IF_ERROR(types::SortedSet(copy).Visit([&](std::string_view member, double score) {
      writer.String(member);
      writer.Score(score);
      return elements.EndItem();
    }));
  } else {
    RETURN_IF_ERROR(types::VisitContents(collection, [&](types::Row row) {
      for (const std::string_view text : row) writer.String(text);
      return elements.EndItem();
    }));
  }
  return elements.Finish();
}

Status WriteQueue(std::string_view name, const types::Contents& queue, rdb::Writer& writer) {
  writer.StartKey(name, ValueTypeOf(queue.type),
                  queue.expires_at_ms == 0 ? std::nullopt : std::optional(queue.expires_at_ms));
  std::uint64_t count = 0;
  RETURN_IF_ERROR(queue.visit([&](types::Row /*row*/) -> Result<bool> {
    if (++count % 256 == 0) RETURN_IF_ERROR(writer.PollSink());
    return true;
  }));
  writer.Length(count);
  return queue.visit([&](types::Row row) -> Result<bool> {
    writer.String(row[0]);
    if (row.size() > 1) writer.Score(types::ParseRowScore(row[1]).value_or(0));
    RETURN_IF_ERROR(writer.FlushIfFull());
    return true;
  });
}

Status WritePayload(const types::Collection& collection, rdb::ByteSink sink,
                    const types::FieldClock& clock) {
  std::uint16_t version = rdb::kVersionOfRedis5;
  if (collection.metadata.has(types::kFieldTtls)) version = rdb::kFirstVersionWithFieldTtls;
  if (collection.metadata.type == types::Type::kStream) {
    ASSIGN_OR_RETURN(const types::Stream stream, types::Stream::Open(collection));
    version =
        stream.group_count() == 0 ? rdb::kFirstVersionWithStream2 : rdb::kFirstVersionWithStream3;
  }
  if (NeedsStream5(collection)) version = rdb::kFirstVersionWithStream5;
  rdb::Writer writer(std::move(sink));
  writer.StartPayload(ValueTypeOf(collection.metadata), version);
  RETURN_IF_ERROR(WriteCollection(collection, writer, clock));
  return writer.FinishPayload();
}

}  // namespace beachdb::rdb_keys
