// Implements the records of groups, consumers and pending entries.
#include "types/stream/stream_group.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "base/try.h"

namespace beachdb::types {
namespace {

// The letters that follow Part::kGroups in a key.
constexpr char kGroupData = 'd', kGroupNames = 'n';
// This bit of a pending entry's time says that the record holds its state in the queue.
constexpr std::uint64_t kHasQueueState = std::uint64_t{1} << 63;
// The record of a group with a queue starts with this byte. No group has the number 0.
constexpr char kGroupHasQueue = 0;
constexpr std::size_t kUsualRecordSize = 63;  // of a group or a consumer

PartKey GroupKey(const Collection& collection, std::string_view name) {
  PartKey key(collection.metadata.id, Part::kGroups);
  key.Append(kGroupNames).Append(name);
  return key;
}

// Returns the first key after all keys that start with `prefix`, which ends with a letter.
std::string AfterSection(std::string prefix) {
  ++prefix.back();
  return prefix;
}

std::uint64_t StoredNumberOf(std::optional<std::uint64_t> number) {
  return number ? *number + 1 : 0;
}

bool GetOptionalNumber(std::string_view& in, std::optional<std::uint64_t>& number) {
  std::uint64_t stored = 0;
  if (!GetVarint64(in, stored)) return false;
  number = stored == 0 ? std::nullopt : std::optional(stored - 1);
  return true;
}

std::string EncodeConsumer(const StreamConsumer& consumer) {
  std::string out;
  out.reserve(kUsualRecordSize);
  PutVarints(out, consumer.number, consumer.seen_at_ms, StoredNumberOf(consumer.active_at_ms));
  consumer.pending.Encode(out);
  return out;
}

Result<StreamConsumer> DecodeConsumer(const Collection& collection, std::string_view name,
                                      std::string_view in) {
  StreamConsumer consumer{std::string(name)};
  if (!GetVarint64(in, consumer.number) || !GetVarint64(in, consumer.seen_at_ms) ||
      !GetOptionalNumber(in, consumer.active_at_ms) || !consumer.pending.Decode(in) || !in.empty())
    return collection.Damaged("the record of a consumer is malformed");
  return consumer;
}

// Returns whether an entry at or after `id` may have been deleted from the middle of the stream.
bool MayHaveGapFrom(const Stream& stream, StreamId id) {
  const StreamId deleted = stream.counters().max_deleted_id;
  return stream.size() > 0 && deleted != kMinStreamId && id <= deleted;
}

// Returns how many entries were ever added up to `id`, or nullopt if the counters do not tell.
std::optional<std::uint64_t> EntriesAddedUpTo(const Stream& stream, StreamId id) {
  const auto& [last_id, max_deleted_id, added] = stream.counters();
  if (added == 0 || id == last_id || (stream.size() == 0 && id < last_id)) return added;
  if (id > stream.first_id() || max_deleted_id >= stream.first_id()) return std::nullopt;
  return added - stream.size() + (id == stream.first_id() ? 1 : 0);
}

}  // namespace

std::string StreamGroup::Encode() const {
  std::string out;
  out.reserve(kUsualRecordSize);
  if (queue_) {
    out += kGroupHasQueue;
    released_.pending.Encode(out);
    queue_->Encode(out);
  }
  PutVarints(out, number_, last_delivered.ms, last_delivered.sequence, StoredNumberOf(entries_read),
             consumer_count_, last_consumer_number_);
  pending_.Encode(out);
  if (!abandoned_) return out;
  PutStreamId(out, abandoned_->ids.from);
  PutStreamId(out, abandoned_->ids.to);
  PutVarint64(out, abandoned_->last_old_consumer);
  return out;
}

Status StreamGroup::Decode(std::string_view value) {
  stored_ = value;
  if (value.starts_with(kGroupHasQueue)) {
    value.remove_prefix(1);
    if (!released_.pending.Decode(value) || !queue_.emplace().Decode(value) ||
        stream_->queues_.groups == 0)
      return collection().Damaged("the queue in the record of a group is malformed");
    saved_released_count_ = released_count();
  }
  const auto get_abandoned = [&](Abandoned& abandoned) {
    return GetStreamId(value, abandoned.ids.from) && GetStreamId(value, abandoned.ids.to) &&
           GetVarint64(value, abandoned.last_old_consumer) && stream_->groups_to_clean_ > 0;
  };
  if (!GetVarint64(value, number_) || !GetStreamId(value, last_delivered) ||
      !GetOptionalNumber(value, entries_read) || !GetVarint64(value, consumer_count_) ||
      !GetVarint64(value, last_consumer_number_) || !pending_.Decode(value) ||
      (!value.empty() && !get_abandoned(abandoned_.emplace(Abandoned()))) || !value.empty() ||
      number_ > stream_->last_group_number_)
    return collection().Damaged("the record of a group is malformed");
  return OkStatus();
}

PartKey StreamGroup::DataKey(std::uint64_t group_number) const {
  PartKey key(collection().metadata.id, Part::kGroups);
  key.Append(kGroupData);
  key.AppendNumber(group_number);
  return key;
}

PartKey StreamGroup::KeyOf(Section section, std::string_view rest) const {
  PartKey key = DataKey(number_);
  key.Append(static_cast<char>(section)).Append(rest);
  return key;
}

PartKey StreamGroup::PendingKey(StreamId id) const {
  PartKey key = KeyOf(Section::kPending);
  AppendStreamId(key, id);
  return key;
}

PartKey StreamGroup::ConsumerPrefix(std::uint64_t consumer_number) const {
  PartKey prefix = KeyOf(Section::kByConsumer);
  prefix.AppendNumber(consumer_number);
  return prefix;
}

PartKey StreamGroup::KeyByConsumer(std::uint64_t consumer_number, StreamId id) const {
  PartKey key = ConsumerPrefix(consumer_number);
  AppendStreamId(key, id);
  return key;
}

Result<std::optional<StreamGroup>> StreamGroup::Find(Stream& stream, std::string_view name) {
  std::optional<StreamGroup> group;
  if (stream.group_count_ == 0) return group;
  std::string value;
  ASSIGN_OR_RETURN(const bool exists,
                   stream.collection_.records().Get(GroupKey(stream.collection_, name), value));
  if (!exists) return group;
  group = StreamGroup(stream, name);
  RETURN_IF_ERROR(group->Decode(value));
  return group;
}

Result<StreamGroup> StreamGroup::Create(Stream& stream, std::string_view name) {
  RETURN_IF_ERROR(stream.EnsureBody());
  StreamGroup group(stream, name);
  group.number_ = ++stream.last_group_number_;
  ++stream.group_count_;
  return group;
}

Status StreamGroup::VisitAll(Stream& stream, const Visitor& visit, std::string_view from) {
  if (stream.group_count_ == 0) return OkStatus();
  const std::string prefix(GroupKey(stream.collection_, ""));
  return stream.collection_.records().Scan(
      std::string(prefix).append(from), AfterSection(prefix), ScanOrder::kForward,
      [&](const Record& record) -> Result<bool> {
        StreamGroup group(stream, record.key.substr(prefix.size()));
        RETURN_IF_ERROR(group.Decode(record.value));
        return visit(group);
      });
}

std::optional<std::int64_t> StreamGroup::Lag() const {
  const std::uint64_t added = stream_->counters().entries_added;
  if (added == 0) return 0;
  const bool is_counted = entries_read && !MayHaveGapFrom(*stream_, last_delivered);
  const std::optional<std::uint64_t> read =
      is_counted ? entries_read : EntriesAddedUpTo(*stream_, last_delivered);
  if (!read) return std::nullopt;
  return static_cast<std::int64_t>(added - std::min(added, *read));
}

void StreamGroup::Advance(StreamId id) {
  const bool is_counted = entries_read && last_delivered >= stream_->first_id() &&
                          !MayHaveGapFrom(*stream_, last_delivered);
  entries_read = is_counted ? std::min(*entries_read + 1, stream_->counters().entries_added)
                            : EntriesAddedUpTo(*stream_, id);
  last_delivered = id;
}

Result<std::optional<StreamGroup::OpenConsumer>> StreamGroup::ReadConsumer(
    std::string_view name) const {
  std::optional<OpenConsumer> found;
  Records& records = collection().records();
  std::string value;
  ASSIGN_OR_RETURN(const bool exists, records.Get(KeyOf(Section::kConsumers, name), value));
  if (!exists) return found;
  RETURN_IF_ERROR(records.Hold(sizeof(OpenConsumer) + 2 * name.size() + value.size()));
  ASSIGN_OR_RETURN(StreamConsumer consumer, DecodeConsumer(collection(), name, value));
  found = OpenConsumer{std::move(consumer), std::move(value)};
  return found;
}

Result<StreamConsumer*> StreamGroup::FindConsumer(std::string_view name) {
  const auto open = open_consumers_.find(name);
  if (open != open_consumers_.end()) return &open->second.consumer;
  ASSIGN_OR_RETURN(std::optional<OpenConsumer> stored, ReadConsumer(name));
  if (!stored) return static_cast<StreamConsumer*>(nullptr);
  return &open_consumers_.emplace(name, *std::move(stored)).first->second.consumer;
}

Result<StreamConsumer*> StreamGroup::FindOrAddConsumer(std::string_view name,
                                                       std::uint64_t seen_at_ms) {
  ASSIGN_OR_RETURN(StreamConsumer* const found, FindConsumer(name));
  if (found != nullptr) return found;
  StreamConsumer& added = open_consumers_[std::string(name)].consumer;
  added = {std::string(name), seen_at_ms, std::nullopt, ++last_consumer_number_};
  ++consumer_count_;
  return &added;
}

Status StreamGroup::RemoveConsumer(StreamConsumer& consumer) {
  RETURN_IF_ERROR(RemovePendingOf(consumer));
  RETURN_IF_ERROR(collection().records().Delete(KeyOf(Section::kConsumers, consumer.name)));
  consumer_numbers_.erase(consumer.name);
  open_consumers_.erase(open_consumers_.find(consumer.name));
  --consumer_count_;
  has_written_ = true;
  return OkStatus();
}

Status StreamGroup::VisitConsumers(const ConsumerVisitor& visit, std::string_view from) const {
  if (consumer_count_ == 0) return OkStatus();
  const std::string prefix(KeyOf(Section::kConsumers));
  return collection().records().Scan(
      std::string(prefix).append(from), AfterSection(prefix), ScanOrder::kForward,
      [&](const Record& record) -> Result<bool> {
        ASSIGN_OR_RETURN(
            const StreamConsumer consumer,
            DecodeConsumer(collection(), record.key.substr(prefix.size()), record.value));
        return visit(consumer);
      });
}

Status StreamGroup::PutIfChanged(std::string_view key, std::string value, std::string& stored) {
  if (value == stored) return OkStatus();
  stored = std::move(value);
  has_written_ = true;
  return collection().Put(key, stored);
}

Status StreamGroup::Save() {
  for (auto& [name, open] : open_consumers_) {
    if (open.consumer.pending.has_stale_lower_bound())
      RETURN_IF_ERROR(RaiseLowerBound(open.consumer));
    RETURN_IF_ERROR(
        PutIfChanged(KeyOf(Section::kConsumers, name), EncodeConsumer(open.consumer), open.stored));
  }
  if (pending_.has_stale_lower_bound()) RETURN_IF_ERROR(RaiseLowerBound());
  if (released_.pending.has_stale_lower_bound()) RETURN_IF_ERROR(RaiseLowerBound(released_));
  if (queue_) RETURN_IF_ERROR(queue_->RaiseLowerBounds(*this));
  stream_->queues_.released += released_count();
  stream_->queues_.released -= std::exchange(saved_released_count_, released_count());
  RETURN_IF_ERROR(PutIfChanged(GroupKey(collection(), name_), Encode(), stored_));
  return std::exchange(has_written_, false) ? stream_->Save() : OkStatus();
}

Status StreamGroup::Destroy() {
  Records& records = collection().records();
  RETURN_IF_ERROR(records.Delete(GroupKey(collection(), name_)));
  if (consumer_count_ > 0 || abandoned_ || queue_)
    RETURN_IF_ERROR(records.DeleteRange(DataKey(number_), DataKey(number_ + 1)));
  SetAbandoned(kNoStreamIds);
  stream_->queues_.released -= saved_released_count_;
  if (queue_) --stream_->queues_.groups;
  --stream_->group_count_;
  return stream_->Save();
}

// ---- pending entries ----------------------------------------------------------------------------

// Moves the consumer's lower bound to its lowest pending entry.
Status StreamGroup::RaiseLowerBound(StreamConsumer& consumer) const {
  return consumer.pending.RaiseLowerBound(collection(), PendingRecordsOf(consumer).prefix);
}

// Moves the group's lower bound to its lowest pending entry.
Status StreamGroup::RaiseLowerBound() {
  return VisitPending({}, ScanOrder::kForward, [this](const PendingEntry& entry) -> Result<bool> {
    pending_ = {pending_.count, {entry.id, pending_.bounds.to}, true, 0};
    return false;
  });
}

IdRecords StreamGroup::PendingRecordsOf(const StreamConsumer& consumer) const {
  return {std::string(ConsumerPrefix(consumer.number)), consumer.pending.count,
          consumer.pending.bounds};
}

Result<PendingEntry> StreamGroup::DecodePending(StreamId id, std::string_view value) const {
  PendingEntry entry{id, {}};
  if (!GetVarint64(value, entry.delivered_at_ms) || !GetVarint64(value, entry.deliveries))
    return collection().Damaged("the record of a pending entry is truncated");
  if ((entry.delivered_at_ms & kHasQueueState) != 0) {
    std::uint64_t queue_state = 0;
    if (!queue_ || !GetVarint64(value, queue_state))
      return collection().Damaged("the record of a pending entry is malformed");
    entry.delivered_at_ms -= kHasQueueState;
    entry.is_released = queue_state % 2 == 1;
    entry.ticket = queue_state / 2;
  }
  entry.consumer = value;
  return entry;
}

Status StreamGroup::VisitPending(StreamRange range, ScanOrder order,
                                 const PendingVisitor& visit) const {
  if (abandoned_) return VisitPendingAmongAbandoned(range, order, visit);
  return ScanIds(collection(), {PendingPrefix(), pending_.count, pending_.bounds}, range, order,
                 [&](StreamId id, std::string_view value) -> Result<bool> {
                   ASSIGN_OR_RETURN(const PendingEntry entry, DecodePending(id, value));
                   return visit(entry);
                 });
}

Result<std::optional<PendingEntry>> StreamGroup::FindPending(StreamId id) const {
  std::optional<PendingEntry> found;
  if (pending_.count == 0 || id < pending_.bounds.from || id > pending_.bounds.to) return found;
  std::string value;
  ASSIGN_OR_RETURN(const bool exists, collection().records().Get(PendingKey(id), value));
  if (!exists) return found;
  ASSIGN_OR_RETURN(found, DecodePending(id, value));
  ASSIGN_OR_RETURN(const bool is_abandoned, IsAbandoned(*found));
  if (is_abandoned) found.reset();
  return found;
}

Status StreamGroup::VisitPendingOf(const StreamConsumer& consumer, StreamRange range,
                                   const PendingVisitor& visit) const {
  return ScanIds(collection(), PendingRecordsOf(consumer), range, ScanOrder::kForward,
                 [&](StreamId id, std::string_view value) -> Result<bool> {
                   if (!value.empty())
                     return collection().Damaged("a consumer's record of an entry is malformed");
                   ASSIGN_OR_RETURN(const std::optional<PendingEntry> entry, FindPending(id));
                   if (!entry || entry->consumer != consumer.name ||
                       entry->is_released != (consumer.number == 0))
                     return collection().Damaged("a consumer lists an entry that it does not own");
                   return visit(*entry);
                 });
}

Status StreamGroup::VisitReleased(const PendingVisitor& visit) const {
  if (!queue_ || released_count() == 0) return OkStatus();
  std::uint64_t left = released_count();
  RETURN_IF_ERROR(queue_->VisitReleased(*this, [&](const PendingEntry& entry) -> Result<bool> {
    ASSIGN_OR_RETURN(const bool wants_more, visit(entry));
    left = wants_more ? left - 1 : 0;
    return left > 0;
  }));
  if (left == 0) return OkStatus();
  return VisitPendingOf(released_, {}, [&](const PendingEntry& entry) {
    return entry.ticket == 0 ? visit(entry) : Result<bool>(true);
  });
}

PendingQueue& StreamGroup::EnsureQueue() {
  if (queue_) return *queue_;
  ++stream_->queues_.groups;
  return queue_.emplace(pending_.count == 0 ? kNoStreamIds : pending_.bounds);
}

Status StreamGroup::ScheduleQueueCleanup() {
  if (!queue_ || !queue_->needs_cleanup() || std::exchange(stream_->queues_.need_cleanup, true))
    return OkStatus();
  has_written_ = true;
  return collection().ScheduleCleanup(0);
}

Status StreamGroup::VisitIdle(std::uint64_t delivered_by_ms, const PendingVisitor& visit) {
  RETURN_IF_ERROR(EnsureQueue().VisitIdle(*this, delivered_by_ms, visit));
  return ScheduleQueueCleanup();
}

Result<std::optional<std::uint64_t>> StreamGroup::EarliestDeliveryMs() const {
  if (!queue_) return std::optional<std::uint64_t>(0);
  return queue_->EarliestDeliveryMs(*this);
}

Result<StreamConsumer*> StreamGroup::OwnerOf(const PendingEntry& entry) {
  if (entry.is_released) return &released_;
  return FindConsumer(entry.consumer);
}

Status StreamGroup::TakeFromConsumer(const PendingEntry& entry) {
  ASSIGN_OR_RETURN(StreamConsumer* const owner, OwnerOf(entry));
  if (owner == nullptr) return collection().Damaged("the consumer of a pending entry is missing");
  RETURN_IF_ERROR(owner->pending.NoteRemoved(collection(), entry.id));
  return collection().records().Delete(KeyByConsumer(owner->number, entry.id));
}

Status StreamGroup::PutPending(const PendingEntry& entry) {
  const std::uint64_t queue_state = 2 * entry.ticket + (entry.is_released ? 1 : 0);
  std::string value;
  PutVarint64(value, entry.delivered_at_ms | (queue_state == 0 ? 0 : kHasQueueState));
  PutVarint64(value, entry.deliveries);
  if (queue_state != 0) PutVarint64(value, queue_state);
  value += entry.consumer;
  has_written_ = true;
  return collection().Put(PendingKey(entry.id), value);
}

Status StreamGroup::Assign(PendingEntry entry) {
  ASSIGN_OR_RETURN(StreamConsumer* const owner, OwnerOf(entry));
  if (owner == nullptr)
    return Error(Code::kInvalidArgument, "a pending entry names a consumer that does not exist");
  ASSIGN_OR_RETURN(const std::optional<PendingEntry> former, FindPending(entry.id));
  if (!former) pending_.NoteAdded(entry.id);
  if (!former || former->consumer != entry.consumer || former->is_released != entry.is_released) {
    if (former) RETURN_IF_ERROR(TakeFromConsumer(*former));
    owner->pending.NoteAdded(entry.id);
    RETURN_IF_ERROR(collection().Put(KeyByConsumer(owner->number, entry.id), ""));
  }
  if (queue_) {
    if (former) RETURN_IF_ERROR(queue_->Remove(*this, *former));
    RETURN_IF_ERROR(queue_->Add(*this, entry));
  }
  // The highest count marks an entry that has failed for good, so further deliveries keep it.
  entry.deliveries = std::min<std::uint64_t>(entry.deliveries, INT64_MAX);
  return PutPending(entry);
}

Status StreamGroup::Release(StreamId id, std::uint64_t deliveries) {
  EnsureQueue();
  return Assign({id, "", 0, deliveries, /*is_released=*/true});
}

Result<bool> StreamGroup::Acknowledge(StreamId id) {
  ASSIGN_OR_RETURN(const std::optional<PendingEntry> entry, FindPending(id));
  if (!entry) return false;
  RETURN_IF_ERROR(TakeFromConsumer(*entry));
  RETURN_IF_ERROR(pending_.NoteRemoved(collection(), id));
  if (queue_) RETURN_IF_ERROR(queue_->Remove(*this, *entry));
  RETURN_IF_ERROR(collection().records().Delete(PendingKey(id)));
  has_written_ = true;
  return true;
}

}  // namespace beachdb::types
