#include "rdb/stream_reader.h"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "base/coding.h"
#include "base/try.h"
#include "rdb/packed.h"

namespace beachdb::rdb {
namespace {

// This is far above the number of arguments of a command, and bounds the memory of a row.
constexpr std::int64_t kEntryFieldsMax = 1'000'000;

std::string IdText(StreamId id) { return fmt::format("{}-{}", id.ms, id.sequence); }
// Redis stores -1 for a time or count that is unknown.
std::string TextIfKnown(std::uint64_t number) {
  return number > INT64_MAX ? "" : std::to_string(number);
}
std::string TextOrZero(std::uint64_t number) {
  return number > INT64_MAX ? "0" : std::to_string(number);
}

class StreamReader final : public ValueReader {
 public:
  StreamReader(Input& input, Encoding encoding, std::uint64_t nodes)
      : ValueReader(ValueType::kStream), input_(input), encoding_(encoding), nodes_left_(nodes) {}

 private:
  struct Pending {
    StreamId id;
    std::uint64_t delivered_at_ms = 0;
    std::uint64_t deliveries = 0;
    bool has_owner = false;
  };

  // Each step reads the innermost part that is unfinished. Some steps produce no row.
  Status Read(RowBuilder& row) override {
    while (row.bytes() == 0 && !is_finished_) RETURN_IF_ERROR(Step(row));
    return OkStatus();
  }

  Status Step(RowBuilder& row) {
    if (!node_.empty()) return ReadEntry(row);
    if (nodes_left_ > 0) return ReadNodeHeader();
    if (!has_read_counters_) return ReadCounters(row);
    if (owned_left_ > 0) return ReadOwnedEntry(row);
    if (consumers_left_ > 0) return ReadConsumer(row);
    if (may_have_released_) return ReadReleasedCount();
    if (unowned_ > 0) return input_.Damaged("a pending entry has no consumer");
    if (groups_left_ > 0) return ReadGroup(row);
    is_finished_ = encoding_ < Encoding::kStream4;
    if (is_finished_) return OkStatus();
    if (!has_read_settings_) return ReadProducerSettings(row);
    if (messages_left_ > 0) return ReadMessage(row);
    return producers_left_ > 0 ? ReadProducer() : ReadProducerStatistics(row);
  }

  Result<StreamId> ReadId() {
    StreamId id;
    ASSIGN_OR_RETURN(id.ms, input_.Length());
    ASSIGN_OR_RETURN(id.sequence, input_.Length());
    return id;
  }

  Result<StreamId> ReadRawId() {
    ASSIGN_OR_RETURN(const std::uint64_t ms, input_.Fixed(8));
    ASSIGN_OR_RETURN(const std::uint64_t sequence, input_.Fixed(8));
    return StreamId{__builtin_bswap64(ms), __builtin_bswap64(sequence)};
  }

  Result<std::size_t> ReadFieldCount() {
    ASSIGN_OR_RETURN(const std::int64_t count, node_.NextInteger());
    if (count < 1 || count > kEntryFieldsMax)
      return input_.Damaged(fmt::format("an entry of a stream claims {} fields", count));
    return static_cast<std::size_t>(count);
  }

  Status ReadNodeHeader() {
    --nodes_left_;
    std::string id;
    RETURN_IF_ERROR(input_.AppendString(id));
    if (id.size() != 16) return input_.Damaged("the ID of a node of a stream is not 16 bytes long");
    node_id_ = {KeyPrefix64(id), KeyPrefix64(std::string_view(id).substr(8))};
    RETURN_IF_ERROR(node_.Load(Packing::kListpack));
    RETURN_IF_ERROR(node_.NextInteger());  // the number of live entries
    RETURN_IF_ERROR(node_.NextInteger());  // the number of deleted entries
    ASSIGN_OR_RETURN(const std::size_t fields, ReadFieldCount());
    node_fields_.clear();
    while (node_fields_.size() < fields) {
      ASSIGN_OR_RETURN(const PackedElement field, node_.Next());
      node_fields_.push_back(field);
    }
    RETURN_IF_ERROR(node_.NextInteger());  // the terminator of the header
    return OkStatus();
  }

  Status ReadEntry(RowBuilder& row) {
    ASSIGN_OR_RETURN(const std::int64_t flags, node_.NextInteger());
    ASSIGN_OR_RETURN(const std::int64_t ms, node_.NextInteger());
    ASSIGN_OR_RETURN(const std::int64_t sequence, node_.NextInteger());
    const StreamId id{node_id_.ms + static_cast<std::uint64_t>(ms),
                      node_id_.sequence + static_cast<std::uint64_t>(sequence)};
    const bool is_live = (flags & kEntryIsDeleted) == 0;
    const bool has_node_fields = (flags & kEntryHasNodeFields) != 0;
    if (is_live) {
      if (id <= newest_id_) return input_.Damaged("the IDs of a stream do not increase");
      newest_id_ = id;
      if (entries_++ == 0) oldest_id_ = id;
      row.Add("entry");
      row.Add(IdText(id));
    }
    std::size_t fields = node_fields_.size();
    if (!has_node_fields) {
      ASSIGN_OR_RETURN(fields, ReadFieldCount());
    }
    for (std::size_t i = 0; i < fields; ++i) {
      ASSIGN_OR_RETURN(const PackedElement field,
                       has_node_fields ? Result<PackedElement>(node_fields_[i]) : node_.Next());
      ASSIGN_OR_RETURN(const PackedElement value, node_.Next());
      if (!is_live) continue;
      field.AppendTo(row.Start());
      value.AppendTo(row.Start());
    }
    RETURN_IF_ERROR(node_.NextInteger());  // the number of elements of this entry
    return OkStatus();
  }

  Status ReadCounters(RowBuilder& row) {
    has_read_counters_ = true;
    // Old servers could miscount when they trimmed, so the stored length is not used.
    RETURN_IF_ERROR(input_.Length());
    ASSIGN_OR_RETURN(last_id_, ReadId());
    StreamId max_deleted_id;
    std::uint64_t entries_added = entries_;
    if (encoding_ >= Encoding::kStream2) {
      RETURN_IF_ERROR(ReadId());  // the first ID, which the entries imply
      ASSIGN_OR_RETURN(max_deleted_id, ReadId());
      ASSIGN_OR_RETURN(entries_added, input_.Length());
    }
    if (last_id_ < newest_id_ || entries_added > INT64_MAX)
      return input_.Damaged("the counters of a stream contradict its entries");
    row.Add("counters");
    row.Add(IdText(last_id_));
    row.Add(IdText(std::min(max_deleted_id, last_id_)));
    row.Add(std::to_string(std::max(entries_added, entries_)));
    ASSIGN_OR_RETURN(groups_left_, input_.Length());
    return OkStatus();
  }

  // Version 1 does not store how many entries a group has read. Returns the number of entries up to
  // `id`, or UINT64_MAX if only a second pass over the entries could tell.
  std::uint64_t CountUpTo(StreamId id) const {
    if (entries_ == 0 || id < oldest_id_) return 0;
    if (id == last_id_) return entries_;
    return id == oldest_id_ ? 1 : UINT64_MAX;
  }

  Status ReadGroup(RowBuilder& row) {
    --groups_left_;
    group_.clear();
    RETURN_IF_ERROR(input_.AppendString(group_));
    ASSIGN_OR_RETURN(const StreamId last_delivered, ReadId());
    std::uint64_t entries_read = CountUpTo(last_delivered);
    if (encoding_ >= Encoding::kStream2) {
      ASSIGN_OR_RETURN(entries_read, input_.Length());
    }
    RETURN_IF_ERROR(ReadPendingEntries());
    ASSIGN_OR_RETURN(consumers_left_, input_.Length());
    may_have_released_ = encoding_ >= Encoding::kStream5;
    row.Add("group");
    row.Add(group_);
    row.Add(IdText(last_delivered));
    row.Add(TextIfKnown(entries_read));
    return OkStatus();
  }

  // The consumers follow the pending entries, so these must be kept until their owners are known.
  Status ReadPendingEntries() {
    ASSIGN_OR_RETURN(unowned_, input_.Length());
    pending_.clear();
    while (pending_.size() < unowned_) {
      if (const std::size_t bytes = pending_.size() * sizeof(Pending);
          bytes > input_.options().bytes_max) {
        return input_.TooLarge("a list of pending entries", bytes);
      }
      Pending entry;
      ASSIGN_OR_RETURN(entry.id, ReadRawId());
      ASSIGN_OR_RETURN(entry.delivered_at_ms, input_.Fixed(8));
      ASSIGN_OR_RETURN(entry.deliveries, input_.Length());
      if (!pending_.empty() && entry.id <= pending_.back().id)
        return input_.Damaged("the IDs of the pending entries do not increase");
      pending_.push_back(entry);
    }
    return OkStatus();
  }

  Status ReadConsumer(RowBuilder& row) {
    --consumers_left_;
    std::string& name = consumer_.emplace();
    RETURN_IF_ERROR(input_.AppendString(name));
    ASSIGN_OR_RETURN(const std::uint64_t seen_at_ms, input_.Fixed(8));
    std::uint64_t active_at_ms = seen_at_ms;
    if (encoding_ >= Encoding::kStream3) {
      ASSIGN_OR_RETURN(active_at_ms, input_.Fixed(8));
    }
    ASSIGN_OR_RETURN(owned_left_, input_.Length());
    row.Add("consumer");
    row.Add(group_);
    row.Add(name);
    row.Add(TextOrZero(seen_at_ms));
    row.Add(TextIfKnown(active_at_ms));
    return OkStatus();
  }

  Status ReadReleasedCount() {
    may_have_released_ = false;
    consumer_.reset();
    ASSIGN_OR_RETURN(owned_left_, input_.Length());
    return OkStatus();
  }

  Status ReadOwnedEntry(RowBuilder& row) {
    --owned_left_;
    ASSIGN_OR_RETURN(const StreamId id, ReadRawId());
    const auto entry = std::partition_point(pending_.begin(), pending_.end(),
                                            [&](const Pending& other) { return other.id < id; });
    if (entry == pending_.end() || entry->id != id || entry->has_owner)
      return input_.Damaged("a consumer has an entry that is not pending, or has another owner");
    entry->has_owner = true;
    --unowned_;
    row.Add(consumer_ ? "pending" : "released");
    row.Add(group_);
    row.Add(IdText(id));
    if (consumer_) {
      row.Add(*consumer_);
      row.Add(TextOrZero(entry->delivered_at_ms));
    }
    row.Add(TextOrZero(entry->deliveries));
    return OkStatus();
  }

  // The messages need the settings, but the statistics follow them. A stream with messages
  // therefore gets the row "producers" twice.
  Status ReadProducerSettings(RowBuilder& row) {
    has_read_settings_ = true;
    ASSIGN_OR_RETURN(duration_seconds_, input_.Length());
    ASSIGN_OR_RETURN(messages_max_, input_.Length());
    if (duration_seconds_ > INT64_MAX || messages_max_ > INT64_MAX)
      return input_.Damaged("the settings of a stream's producers are out of range");
    ASSIGN_OR_RETURN(producers_left_, input_.Length());
    if (producers_left_ > 0) AddProducersRow(0, 0, row);
    return OkStatus();
  }

  Status ReadProducer() {
    --producers_left_;
    producer_.clear();
    RETURN_IF_ERROR(input_.AppendString(producer_));
    ASSIGN_OR_RETURN(messages_left_, input_.Length());
    return OkStatus();
  }

  Status ReadMessage(RowBuilder& row) {
    --messages_left_;
    row.Add("message");
    row.Add(producer_);
    RETURN_IF_ERROR(input_.AppendString(row.Start()));
    ASSIGN_OR_RETURN(const StreamId id, ReadId());
    row.Add(IdText(id));
    return OkStatus();
  }

  // Every stream has settings and statistics, so the values of a new stream get no row.
  Status ReadProducerStatistics(RowBuilder& row) {
    constexpr std::uint64_t kDefaultSetting = 100;
    is_finished_ = true;
    ASSIGN_OR_RETURN(const std::uint64_t added, input_.Length());
    ASSIGN_OR_RETURN(const std::uint64_t duplicates, input_.Length());
    if (added > 0 || duplicates > 0 || duration_seconds_ != kDefaultSetting ||
        messages_max_ != kDefaultSetting)
      AddProducersRow(added, duplicates, row);
    return OkStatus();
  }

  void AddProducersRow(std::uint64_t added, std::uint64_t duplicates, RowBuilder& row) const {
    row.Add("producers");
    for (const std::uint64_t number : {duration_seconds_, messages_max_, added, duplicates})
      row.Add(TextOrZero(number));
  }

  Input& input_;
  const Encoding encoding_;  // Later versions have higher numbers.
  std::uint64_t nodes_left_;
  PackedElements node_{input_};
  StreamId node_id_;
  std::vector<PackedElement> node_fields_;
  StreamId oldest_id_;
  StreamId newest_id_;
  StreamId last_id_;  // It may belong to a deleted entry.
  std::uint64_t entries_ = 0;
  bool has_read_counters_ = false;
  std::uint64_t groups_left_ = 0;
  bool is_finished_ = false;

  // These describe the current group and its current consumer.
  std::string group_;
  std::deque<Pending> pending_;
  std::uint64_t unowned_ = 0;
  std::uint64_t consumers_left_ = 0;
  bool may_have_released_ = false;
  std::optional<std::string> consumer_;  // The released entries have none.
  std::uint64_t owned_left_ = 0;

  // These describe the idempotent producers.
  bool has_read_settings_ = false;
  std::uint64_t duration_seconds_ = 0;
  std::uint64_t messages_max_ = 0;
  std::uint64_t producers_left_ = 0;
  std::string producer_;
  std::uint64_t messages_left_ = 0;
};

}  // namespace

bool IsStream(Encoding encoding, const Input& input) {
  if (encoding == Encoding::kStream4 || encoding == Encoding::kStream5) return !input.is_valkey();
  return encoding == Encoding::kStream1 || encoding == Encoding::kStream2 ||
         encoding == Encoding::kStream3;
}

Result<std::unique_ptr<ValueReader>> OpenStream(Input& input, Encoding encoding) {
  ASSIGN_OR_RETURN(const std::uint64_t nodes, input.Length());
  return std::unique_ptr<ValueReader>(std::make_unique<StreamReader>(input, encoding, nodes));
}

}  // namespace beachdb::rdb
