// Adds the rows of a chunk to a collection. Chunk::Decode has checked the form of each row.
#include <optional>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "json/parser.h"
#include "types/bloom/bloom_filter.h"
#include "types/hash/hash.h"
#include "types/json/document.h"
#include "types/list/list.h"
#include "types/sorted_set/sorted_set.h"
#include "types/stream/stream.h"
#include "types/stream/stream_group.h"
#include "types/stream/stream_producers.h"
#include "types/transfer/chunk.h"
#include "types/transfer/row_numbers.h"

namespace beachdb::types {
namespace {

Error RepeatedRow(std::string_view what, std::string_view name) {
  return {Code::kInvalidArgument, fmt::format("the {} '{}' occurs twice", what, EscapeBytes(name))};
}

// Calls `add` for each row, and then saves `target`.
template <typename Target>
Status AddRowsAndSave(Target& target, const Chunk& chunk, const std::function<Status(Row)>& add) {
  RETURN_IF_ERROR(chunk.VisitRows([&](Row row) -> Result<bool> {
    RETURN_IF_ERROR(add(row));
    return true;
  }));
  return target.Save();
}

// Keeps the latest group open, because the rows of a group are consecutive.
class StreamBuilder {
 public:
  explicit StreamBuilder(Stream& stream) : stream_(stream) {}

  Status Add(Row row) {
    const auto id = [&](std::size_t i) { return ParseRowId(row[i]).value_or(kMinStreamId); };
    const auto count = [&](std::size_t i) { return ParseRowCount(row[i]).value_or(0); };
    if (row[0] == "entry") return stream_.Append({id(1), row.subspan(2)});
    if (row[0] == "counters") {
      if (id(2) > id(1))
        return Error(Code::kInvalidArgument, "a stream cannot have a deleted ID above its last ID");
      return stream_.SetCounters({id(1), id(2), count(3)});
    }
    if (row[0] == "producers") return SetProducers({count(1), count(2)}, count(3), count(4));
    if (row[0] == "message") {
      if (!stream_.producers())
        return Error(Code::kInvalidArgument, "a message comes before the row 'producers'");
      return producers_.Add(row[1], {std::string(row[2]), id(3)});
    }
    RETURN_IF_ERROR(OpenGroup(row[1]));
    if (row[0] == "group") {
      if (group_) return RepeatedRow("group", row[1]);
      ASSIGN_OR_RETURN(group_, StreamGroup::Create(stream_, row[1]));
      group_->last_delivered = id(2);
      group_->entries_read = ParseRowCount(row[3]);
      return OkStatus();
    }
    if (!group_) {
      return Error(Code::kInvalidArgument,
                   fmt::format("the group '{}' is used before its own row", EscapeBytes(row[1])));
    }
    if (row[0] == "released") return group_->Release(id(2), count(3));
    if (row[0] == "pending")
      return group_->Assign({id(2), std::string(row[3]), count(4), count(5)});
    ASSIGN_OR_RETURN(StreamConsumer* const consumer, group_->FindOrAddConsumer(row[2], count(3)));
    consumer->active_at_ms = ParseRowCount(row[4]);
    return OkStatus();
  }

  Status Save() {
    if (group_) RETURN_IF_ERROR(group_->Save());
    // The sweeper may have dropped the request of an earlier chunk, while the stream had no key.
    RETURN_IF_ERROR(producers_.ScheduleCleanup());
    return stream_.Save();
  }

 private:
  // A stream may have several such rows, and their statistics add up.
  Status SetProducers(const ProducerSettings& settings, std::uint64_t added,
                      std::uint64_t duplicates) {
    if (!settings.is_valid() ||
        (stream_.producers() && stream_.producers()->settings != settings)) {
      return Error(
          Code::kInvalidArgument,
          fmt::format("the producers of a stream need one duration from 1 to {} seconds, "
                      "and one size from 1 to {}",
                      ProducerSettings::kDurationSecondsMax, ProducerSettings::kMessagesMax));
    }
    RETURN_IF_ERROR(producers_.Configure(settings));
    producers_.CountMessages(added, duplicates);
    return OkStatus();
  }

  // Sets group_ to the group `name`, or to nullopt if the stream has no such group.
  Status OpenGroup(std::string_view name) {
    if (group_ && group_->name() == name) return OkStatus();
    if (group_) RETURN_IF_ERROR(group_->Save());
    ASSIGN_OR_RETURN(group_, StreamGroup::Find(stream_, name));
    return OkStatus();
  }

  Stream& stream_;
  StreamProducers producers_{stream_};
  std::optional<StreamGroup> group_;
};

// Counts the memory of a parser, but not its work.
class HoldingMeter final : public json::Meter {
 public:
  explicit HoldingMeter(Records& records) : records_(records) {}
  Status Spend(std::uint64_t /*units*/) override { return OkStatus(); }
  Status Hold(std::size_t bytes) override { return records_.Hold(bytes); }

 private:
  Records& records_;
};

// Edits can build a document that no single command could parse within the work limit. Its work
// therefore counts by its size alone, although the worst texts cost several times as much.
Status AddDocument(Collection collection, const Chunk& chunk) {
  constexpr std::uint64_t kWorkPerByte = 10;
  RETURN_IF_ERROR(collection.records().Spend(kWorkPerByte * chunk.DocumentText().size()));
  HoldingMeter meter(collection.records());
  ASSIGN_OR_RETURN(std::string text, json::Parse(chunk.DocumentText(), meter));
  return WriteDocument(collection, std::move(text));
}

Status AddBloomRows(Collection collection, const Chunk& chunk) {
  std::optional<BloomFilter> filter;
  if (chunk.part != 0) {
    ASSIGN_OR_RETURN(BloomFilter begun, BloomFilter::Open(collection));
    filter.emplace(std::move(begun));
  }
  RETURN_IF_ERROR(chunk.VisitRows([&](Row row) -> Result<bool> {
    if (filter) {
      RETURN_IF_ERROR(filter->MergeChunk(ParseRowCount(row[1]).value_or(0), row[2]));
    } else {
      ASSIGN_OR_RETURN(BloomLayout layout, BloomLayout::Decode(row[1]));
      ASSIGN_OR_RETURN(BloomFilter created, BloomFilter::Create(collection, std::move(layout)));
      filter.emplace(std::move(created));
    }
    return true;
  }));
  return filter->Save();
}

}  // namespace

Status CheckDocumentText(std::string_view text) {
  json::Unmetered meter;
  RETURN_IF_ERROR(json::Parse(text, meter));
  return OkStatus();
}

Status AddChunk(Collection collection, const Chunk& chunk, TtlHold hold) {
  if (chunk.type == Type::kJson) return AddDocument(std::move(collection), chunk);
  if (chunk.type == Type::kBloom) return AddBloomRows(std::move(collection), chunk);
  if (chunk.type == Type::kHash) {
    ASSIGN_OR_RETURN(
        Hash hash, Hash::Open(std::move(collection), {.hold = chunk.more ? TtlHold::kHold : hold}));
    return AddRowsAndSave(hash, chunk, [&](Row row) -> Status {
      const std::uint64_t expires_at_ms = row.size() > 2 ? ParseRowCount(row[2]).value_or(0) : 0;
      ASSIGN_OR_RETURN(const bool is_new, hash.Put(row[0], row[1], expires_at_ms));
      return is_new ? OkStatus() : RepeatedRow("field", row[0]);
    });
  }
  if (chunk.type == Type::kList) {
    List list(std::move(collection));
    return AddRowsAndSave(list, chunk, [&](Row row) { return list.Append(row[0]); });
  }
  if (chunk.type == Type::kSortedSet) {
    SortedSet set(collection);
    return AddRowsAndSave(set, chunk, [&](Row row) -> Status {
      ASSIGN_OR_RETURN(const std::optional<double> old_score, set.Score(row[0]));
      if (old_score) return RepeatedRow("member", row[0]);
      return set.Add(row[0], ParseRowScore(row[1]).value_or(0));
    });
  }
  if (chunk.type == Type::kStream) {
    ASSIGN_OR_RETURN(Stream stream, Stream::Open(std::move(collection)));
    StreamBuilder builder(stream);
    return AddRowsAndSave(builder, chunk, [&](Row row) { return builder.Add(row); });
  }
  MemberTable table(std::move(collection));
  return AddRowsAndSave(table, chunk, [&](Row row) -> Status {
    ASSIGN_OR_RETURN(const bool is_new, table.Put(row[0], {}));
    if (!is_new) return RepeatedRow("member", row[0]);
    return OkStatus();
  });
}

}  // namespace beachdb::types
