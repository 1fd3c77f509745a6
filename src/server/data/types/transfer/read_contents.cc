// Turns a stored collection into the rows and chunks of chunk.h.
#include <initializer_list>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "base/try.h"
#include "types/bloom/bloom_filter.h"
#include "types/hash/hash.h"
#include "types/json/document.h"
#include "types/list/list.h"
#include "types/set/set.h"
#include "types/sorted_set/sorted_set.h"
#include "types/stream/stream.h"
#include "types/stream/stream_group.h"
#include "types/stream/stream_producers.h"
#include "types/transfer/chunk.h"
#include "types/transfer/contents.h"
#include "types/transfer/row_numbers.h"

namespace beachdb::types {
namespace {

// Passes rows to a visitor until the visitor asks to stop.
class RowSender {
 public:
  explicit RowSender(const RowVisitor& visit) : visit_(visit) {}

  Result<bool> SendRow(Row row) {
    if (!wants_more_) return false;
    ASSIGN_OR_RETURN(wants_more_, visit_(row));
    return wants_more_;
  }
  Result<bool> Send(std::initializer_list<std::string_view> row) {
    return SendRow({row.begin(), row.size()});
  }
  bool wants_more() const { return wants_more_; }

 private:
  const RowVisitor& visit_;
  bool wants_more_ = true;
};

Result<bool> SendGroup(const StreamGroup& group, RowSender& out) {
  RETURN_IF_ERROR(out.Send(
      {"group", group.name(), RowText(group.last_delivered), RowText(group.entries_read)}));
  RETURN_IF_ERROR(group.VisitConsumers([&](const StreamConsumer& consumer) {
    return out.Send({"consumer", group.name(), consumer.name, RowText(consumer.seen_at_ms),
                     RowText(consumer.active_at_ms)});
  }));
  RETURN_IF_ERROR(group.VisitPending({}, ScanOrder::kForward, [&](const PendingEntry& entry) {
    if (entry.is_released) return Result<bool>(out.wants_more());
    return out.Send({"pending", group.name(), RowText(entry.id), entry.consumer,
                     RowText(entry.delivered_at_ms), RowText(entry.deliveries)});
  }));
  if (!out.wants_more()) return false;
  RETURN_IF_ERROR(group.VisitReleased([&](const PendingEntry& entry) {
    return out.Send({"released", group.name(), RowText(entry.id), RowText(entry.deliveries)});
  }));
  return out.wants_more();
}

Status SendProducers(Stream& stream, RowSender& out) {
  const std::optional<ProducerSummary>& summary = stream.producers();
  if (!summary || !out.wants_more()) return OkStatus();
  RETURN_IF_ERROR(out.Send({"producers", RowText(summary->settings.duration_seconds),
                            RowText(summary->settings.messages_max),
                            RowText(summary->messages_added), RowText(summary->duplicates)}));
  const StreamProducers producers(stream);
  return producers.Visit([&](const StreamProducer& producer) -> Result<bool> {
    RETURN_IF_ERROR(producers.VisitMessages(producer, [&](const ProducerMessage& message) {
      return out.Send({"message", producer.name, message.name, RowText(message.id)});
    }));
    return out.wants_more();
  });
}

Status SendStream(const Collection& collection, RowSender& out) {
  ASSIGN_OR_RETURN(Stream stream, Stream::Open(collection));
  std::vector<std::string_view> row;
  RETURN_IF_ERROR(stream.Visit({}, ScanOrder::kForward, [&](const StreamEntry& entry) {
    const std::string id = RowText(entry.id);
    row = {"entry", id};
    row.insert(row.end(), entry.fields.begin(), entry.fields.end());
    return out.SendRow(row);
  }));
  const StreamCounters& counters = stream.counters();
  RETURN_IF_ERROR(out.Send({"counters", RowText(counters.last_id), RowText(counters.max_deleted_id),
                            RowText(counters.entries_added)}));
  if (!out.wants_more()) return OkStatus();
  RETURN_IF_ERROR(StreamGroup::VisitAll(
      stream, [&](const StreamGroup& group) { return SendGroup(group, out); }));
  return SendProducers(stream, out);
}

Status SendDocument(const Collection& collection, RowSender& out) {
  std::string buffer;
  ASSIGN_OR_RETURN(const std::string_view text, ReadDocument(collection, buffer));
  RETURN_IF_ERROR(out.Send({text}));
  return OkStatus();
}

Status SendBloomFilter(const Collection& collection, RowSender& out) {
  ASSIGN_OR_RETURN(const BloomFilter filter, BloomFilter::Open(collection));
  RETURN_IF_ERROR(out.Send({"layout", filter.layout().Encode()}));
  return filter.VisitChunks(0, [&](std::uint64_t index, std::string_view bytes) {
    return out.Send({"bits", RowText(index), bytes});
  });
}

}  // namespace

Status VisitContents(const Collection& collection, const RowVisitor& visit) {
  RowSender out(visit);
  const auto send_element = [&](std::string_view element) { return out.Send({element}); };
  switch (collection.metadata.type) {
    case Type::kHash: {
      ASSIGN_OR_RETURN(const Hash hash, Hash::Open(collection));
      return hash.VisitFields(
          [&](std::string_view field, std::string_view value, std::uint64_t ms) {
            return ms == 0 ? out.Send({field, value}) : out.Send({field, value, RowText(ms)});
          });
    }
    case Type::kList:
      return List(collection).Visit(send_element);
    case Type::kSet:
      return Set(collection).Visit(send_element);
    case Type::kSortedSet: {
      Collection copy = collection;
      return SortedSet(copy).Visit([&](std::string_view member, double score) {
        return out.Send({member, fmt::format("{}", score)});
      });
    }
    case Type::kJson:
      return SendDocument(collection, out);
    case Type::kBloom:
      return SendBloomFilter(collection, out);
    case Type::kString:
      return Error(Code::kInvalidArgument, "a string has no rows");
    case Type::kStream:
      break;
  }
  return SendStream(collection, out);
}

Status WriteChunks(const Collection& collection, const std::function<Status(const Chunk&)>& write) {
  const auto visit_rows = [&](const RowVisitor& visit) { return VisitContents(collection, visit); };
  return WriteChunks(Contents{.type = collection.metadata.type, .visit = visit_rows}, write);
}

Status WriteChunks(const Contents& contents, const std::function<Status(const Chunk&)>& write) {
  // A server adds a chunk in one command, so these limits keep that command short.
  constexpr std::size_t kRowsMax = 256;
  constexpr std::size_t kBytesMax = 64u << 10;
  std::string rows;
  std::size_t count = 0;
  std::uint64_t part = 0;
  RETURN_IF_ERROR(contents.visit([&](Row row) -> Result<bool> {
    if (count == kRowsMax || rows.size() >= kBytesMax) {
      RETURN_IF_ERROR(write({contents.type, part++, /*more=*/true, rows}));
      rows.clear();
      count = 0;
    }
    AppendRow(rows, row);
    ++count;
    return true;
  }));
  return write({contents.type, part, /*more=*/false, rows});
}

}  // namespace beachdb::types
