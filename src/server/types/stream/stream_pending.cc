// Implements the functions of StreamGroup that read and write pending entries.
#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "base/try.h"
#include "types/stream/stream_group.h"

namespace beachdb::types {
namespace {

void NotePendingAdded(PendingSummary& summary, StreamId id) {
  if (summary.count == 0) summary = {0, {id, id}};
  ++summary.count;
  summary.bounds.to = std::max(summary.bounds.to, id);
  if (id > summary.bounds.from) return;
  summary.bounds.from = id;
  summary.lowest_is_pending = true;
}

}  // namespace

Status StreamGroup::NoteRemoved(PendingSummary& summary, StreamId id) const {
  if (summary.count == 0) return collection().Damaged("a pending entry is not counted");
  --summary.count;
  ++summary.removals;
  if (id == summary.bounds.from) summary.lowest_is_pending = false;
  return OkStatus();
}

// Moves the consumer's lower bound to its lowest pending entry.
Status StreamGroup::RaiseLowerBound(StreamConsumer& consumer) const {
  PendingSummary& summary = consumer.pending;
  return ScanIds(collection(), PendingRecordsOf(consumer), {}, ScanOrder::kForward,
                 [&summary](StreamId id, std::string_view) -> Result<bool> {
                   summary = {summary.count, {id, summary.bounds.to}, true, 0};
                   return false;
                 });
}

// Moves the group's lower bound to its lowest pending entry.
Status StreamGroup::RaiseLowerBound() {
  return VisitPending({}, ScanOrder::kForward, [this](const PendingEntry& entry) -> Result<bool> {
    pending_ = {pending_.count, {entry.id, pending_.bounds.to}, true, 0};
    return false;
  });
}

std::string StreamGroup::ConsumerPrefix(std::uint64_t consumer_number) const {
  std::string prefix = KeyOf(Section::kByConsumer);
  AppendBigEndian(prefix, consumer_number);
  return prefix;
}

IdRecords StreamGroup::PendingRecordsOf(const StreamConsumer& consumer) const {
  return {ConsumerPrefix(consumer.number), consumer.pending.count, consumer.pending.bounds};
}

Result<PendingEntry> StreamGroup::DecodePending(StreamId id, std::string_view value) const {
  PendingEntry entry{id, {}};
  if (!GetVarint64(value, entry.delivered_at_ms) || !GetVarint64(value, entry.deliveries))
    return collection().Damaged("the record of a pending entry is truncated");
  entry.consumer = value;
  return entry;
}

Status StreamGroup::VisitPending(StreamRange range, ScanOrder order,
                                 const PendingVisitor& visit) const {
  if (abandoned_) return VisitPendingAmongAbandoned(range, order, visit);
  return ScanIds(collection(), {KeyOf(Section::kPending), pending_.count, pending_.bounds}, range,
                 order, [&](StreamId id, std::string_view value) -> Result<bool> {
                   ASSIGN_OR_RETURN(const PendingEntry entry, DecodePending(id, value));
                   return visit(entry);
                 });
}

Result<std::optional<PendingEntry>> StreamGroup::FindPending(StreamId id) const {
  std::optional<PendingEntry> found;
  if (pending_.count == 0 || id < pending_.bounds.from || id > pending_.bounds.to) return found;
  std::string value;
  ASSIGN_OR_RETURN(const bool exists,
                   collection().records().Get(WithStreamId(KeyOf(Section::kPending), id), value));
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
                   if (!entry || entry->consumer != consumer.name)
                     return collection().Damaged("a consumer lists an entry that it does not own");
                   return visit(*entry);
                 });
}

Status StreamGroup::TakeFromConsumer(const PendingEntry& entry) {
  ASSIGN_OR_RETURN(StreamConsumer* const owner, FindConsumer(entry.consumer));
  if (owner == nullptr) return collection().Damaged("the consumer of a pending entry is missing");
  RETURN_IF_ERROR(NoteRemoved(owner->pending, entry.id));
  return collection().records().Delete(WithStreamId(PendingRecordsOf(*owner).prefix, entry.id));
}

Status StreamGroup::Assign(const PendingEntry& entry) {
  ASSIGN_OR_RETURN(StreamConsumer* const owner, FindConsumer(entry.consumer));
  if (owner == nullptr)
    return Error(Code::kInvalidArgument, "a pending entry names a consumer that does not exist");
  ASSIGN_OR_RETURN(const std::optional<PendingEntry> former, FindPending(entry.id));
  if (!former) NotePendingAdded(pending_, entry.id);
  if (!former || former->consumer != entry.consumer) {
    if (former) RETURN_IF_ERROR(TakeFromConsumer(*former));
    NotePendingAdded(owner->pending, entry.id);
    RETURN_IF_ERROR(collection().Put(WithStreamId(PendingRecordsOf(*owner).prefix, entry.id), ""));
  }
  std::string value;
  PutVarint64(value, entry.delivered_at_ms);
  PutVarint64(value, entry.deliveries);
  value += entry.consumer;
  has_written_ = true;
  return collection().Put(WithStreamId(KeyOf(Section::kPending), entry.id), value);
}

Result<bool> StreamGroup::Acknowledge(StreamId id) {
  ASSIGN_OR_RETURN(const std::optional<PendingEntry> entry, FindPending(id));
  if (!entry) return false;
  RETURN_IF_ERROR(TakeFromConsumer(*entry));
  RETURN_IF_ERROR(NoteRemoved(pending_, id));
  RETURN_IF_ERROR(collection().records().Delete(WithStreamId(KeyOf(Section::kPending), id)));
  has_written_ = true;
  return true;
}

}  // namespace beachdb::types
