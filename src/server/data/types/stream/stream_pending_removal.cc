// Implements the functions of StreamGroup that remove many pending entries at once, and those that
// hide and clean up the abandoned records which such a removal can leave.
#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "base/try.h"
#include "types/stream/stream_group.h"

namespace beachdb::types {

Status StreamGroup::RemovePendingOf(StreamConsumer& consumer) {
  if (consumer.pending.count <= limits().pending_removals_max) {
    RETURN_IF_ERROR(ScanIds(collection(), PendingRecordsOf(consumer), {}, ScanOrder::kForward,
                            [this](StreamId id, std::string_view) { return Acknowledge(id); }));
    if (consumer.pending.count == 0) return OkStatus();
    return collection().Damaged("a consumer has fewer pending entries than it counts");
  }
  StreamRange ids = consumer.pending.bounds;
  RETURN_IF_ERROR(DeleteIds(collection(), PendingRecordsOf(consumer).prefix, ids));
  consumer.pending = {};
  RETURN_IF_ERROR(FinishLargeRemoval());
  if (abandoned_)
    ids = {std::min(ids.from, abandoned_->ids.from), std::max(ids.to, abandoned_->ids.to)};
  ASSIGN_OR_RETURN(ids, DeleteAbandonedOutsideBounds(ids));
  SetAbandoned(ids);
  return abandoned_ ? collection().ScheduleCleanup(0) : OkStatus();
}

// Deletes the records in `ids` that are outside the bounds of the pending entries, and returns the
// rest of `ids`.
Result<StreamRange> StreamGroup::DeleteAbandonedOutsideBounds(StreamRange ids) {
  const std::string prefix = PendingPrefix();
  const StreamRange bounds = pending_.bounds;
  if (pending_.count == 0) {
    RETURN_IF_ERROR(DeleteIds(collection(), prefix, ids));
    return kNoStreamIds;
  }
  if (ids.from < bounds.from)
    RETURN_IF_ERROR(DeleteIds(collection(), prefix, {ids.from, bounds.from.Previous()}));
  if (ids.to > bounds.to)
    RETURN_IF_ERROR(DeleteIds(collection(), prefix, {bounds.to.Next(), ids.to}));
  return StreamRange{std::max(ids.from, bounds.from), std::min(ids.to, bounds.to)};
}

// Records the range of the abandoned records, which is empty if there are none.
void StreamGroup::SetAbandoned(StreamRange ids) {
  if (abandoned_) --stream_->groups_to_clean_;
  if (ids.from > ids.to) return abandoned_.reset();
  ++stream_->groups_to_clean_;
  abandoned_ = Abandoned{ids, abandoned_ ? abandoned_->last_old_consumer : last_consumer_number_};
}

// Visits the consumers in any order, including their unsaved changes and the hidden consumer.
Status StreamGroup::VisitCurrentConsumers(
    const std::function<Status(const StreamConsumer&)>& visit) const {
  RETURN_IF_ERROR(VisitConsumers([&](const StreamConsumer& saved) -> Result<bool> {
    if (!open_consumers_.contains(saved.name)) RETURN_IF_ERROR(visit(saved));
    return true;
  }));
  for (const auto& [name, open] : open_consumers_) RETURN_IF_ERROR(visit(open.consumer));
  return visit(released_);
}

// Computes the summary of the group from the summaries of its consumers, and has its queue checked.
Status StreamGroup::FinishLargeRemoval() {
  PendingSummary all{0, kNoStreamIds};
  RETURN_IF_ERROR(VisitCurrentConsumers([&all](const StreamConsumer& consumer) {
    const PendingSummary& own = consumer.pending;
    if (own.count == 0) return OkStatus();
    if (own.bounds.from < all.bounds.from) all.lowest_is_pending = false;
    all.count += own.count;
    all.bounds = {std::min(all.bounds.from, own.bounds.from),
                  std::max(all.bounds.to, own.bounds.to)};
    if (own.lowest_is_pending && own.bounds.from == all.bounds.from) all.lowest_is_pending = true;
    return OkStatus();
  }));
  pending_ = all;
  if (queue_) queue_->ExpectStaleRecords();
  return ScheduleQueueCleanup();
}

Status StreamGroup::DropPendingOfEntries(StreamRange range) {
  std::vector<StreamId> ids;
  RETURN_IF_ERROR(
      VisitPending(range, ScanOrder::kForward, [&](const PendingEntry& entry) -> Result<bool> {
        ids.push_back(entry.id);
        return ids.size() <= limits().pending_removals_max;
      }));
  if (ids.size() <= limits().pending_removals_max) {
    for (const StreamId id : ids) {
      ASSIGN_OR_RETURN(const bool exists, stream_->Contains(id));
      if (exists) RETURN_IF_ERROR(Acknowledge(id));
    }
    return OkStatus();
  }
  RETURN_IF_ERROR(VisitConsumers([this](const StreamConsumer& saved) -> Result<bool> {
    if (saved.pending.count > 0) RETURN_IF_ERROR(FindConsumer(saved.name));
    return true;
  }));
  for (auto& [name, open] : open_consumers_) RETURN_IF_ERROR(DropRangeOf(open.consumer, range));
  RETURN_IF_ERROR(DropRangeOf(released_, range));
  RETURN_IF_ERROR(DeleteIds(collection(), PendingPrefix(), range));
  return FinishLargeRemoval();
}

// Removes the consumer's own records of the pending entries in `range`.
Status StreamGroup::DropRangeOf(StreamConsumer& consumer, StreamRange range) {
  PendingSummary& summary = consumer.pending;
  const IdRecords owned = PendingRecordsOf(consumer);
  const bool drops_lowest = range.Contains(summary.bounds.from);
  std::uint64_t dropped = summary.count;
  if (!drops_lowest || !range.Contains(summary.bounds.to)) {
    dropped = 0;
    RETURN_IF_ERROR(ScanIds(collection(), owned, range, ScanOrder::kForward,
                            [&](StreamId, std::string_view) -> Result<bool> {
                              stream_->NoteScanStep();
                              ++dropped;
                              return true;
                            }));
  }
  if (dropped == 0) return OkStatus();
  RETURN_IF_ERROR(DeleteIds(collection(), owned.prefix, range));
  summary.count -= dropped;
  if (summary.count == 0 || !drops_lowest) return OkStatus();
  summary.bounds.from = range.to.Next();
  return RaiseLowerBound(consumer);
}

// Returns the number of the consumer `name`, or 0 if there is none.
Result<std::uint64_t> StreamGroup::ConsumerNumber(const std::string& name) const {
  if (const auto open = open_consumers_.find(name); open != open_consumers_.end())
    return open->second.consumer.number;
  if (const auto known = consumer_numbers_.find(name); known != consumer_numbers_.end())
    return known->second;
  ASSIGN_OR_RETURN(const std::optional<OpenConsumer> stored, ReadConsumer(name));
  RETURN_IF_ERROR(collection().records().Hold(sizeof(OpenConsumer) + name.size()));
  return consumer_numbers_.emplace(name, stored ? stored->consumer.number : 0).first->second;
}

Result<bool> StreamGroup::IsAbandoned(const PendingEntry& entry) const {
  if (!abandoned_ || entry.is_released || !abandoned_->ids.Contains(entry.id)) return false;
  ASSIGN_OR_RETURN(const std::uint64_t number, ConsumerNumber(entry.consumer));
  if (number <= abandoned_->last_old_consumer) return number == 0;
  // This consumer may have the name of a removed one.
  std::string value;
  ASSIGN_OR_RETURN(const bool is_owned,
                   collection().records().Get(KeyByConsumer(number, entry.id), value));
  return !is_owned;
}

// Returns the first pending ID in `range`, which it finds through the records of the consumers.
Result<std::optional<StreamId>> StreamGroup::FirstOwnedId(StreamRange range,
                                                          ScanOrder order) const {
  std::optional<StreamId> first;
  RETURN_IF_ERROR(VisitCurrentConsumers([&](const StreamConsumer& consumer) {
    return ScanIds(collection(), PendingRecordsOf(consumer), range, order,
                   [&](StreamId id, std::string_view) -> Result<bool> {
                     first = (order == ScanOrder::kForward ? range.to : range.from) = id;
                     return false;
                   });
  }));
  return first;
}

// Steps over abandoned records until that has cost as much as a seek for each consumer, and then
// jumps to the next pending entry.
Status StreamGroup::VisitPendingAmongAbandoned(StreamRange range, ScanOrder order,
                                               const PendingVisitor& visit) const {
  constexpr std::uint64_t kStepsPerSeek = 16;
  const std::uint64_t skips_max = kStepsPerSeek * (consumer_count_ + 1);
  StreamId& position = order == ScanOrder::kForward ? range.from : range.to;
  while (pending_.count > 0) {
    std::uint64_t skipped = 0;
    RETURN_IF_ERROR(ScanIds(collection(), {PendingPrefix(), UINT64_MAX, pending_.bounds}, range,
                            order, [&](StreamId id, std::string_view value) -> Result<bool> {
                              position = id;
                              ASSIGN_OR_RETURN(const PendingEntry entry, DecodePending(id, value));
                              ASSIGN_OR_RETURN(const bool is_abandoned, IsAbandoned(entry));
                              if (is_abandoned) return ++skipped < skips_max;
                              skipped = 0;
                              return visit(entry);
                            }));
    if (skipped < skips_max) break;
    ASSIGN_OR_RETURN(const std::optional<StreamId> next, FirstOwnedId(range, order));
    if (!next) break;
    position = *next;
  }
  return OkStatus();
}

// Visits the first `records` records in the range of the abandoned ones, and tells the visitor
// whether each is abandoned.
Status StreamGroup::ScanAbandonedRange(std::uint64_t records,
                                       const std::function<void(StreamId, bool)>& visit) const {
  if (!abandoned_) return OkStatus();
  return ScanIds(collection(), {PendingPrefix(), records, abandoned_->ids}, {}, ScanOrder::kForward,
                 [&](StreamId id, std::string_view value) -> Result<bool> {
                   ASSIGN_OR_RETURN(const PendingEntry entry, DecodePending(id, value));
                   ASSIGN_OR_RETURN(const bool is_abandoned, IsAbandoned(entry));
                   visit(id, is_abandoned);
                   return true;
                 });
}

Status StreamGroup::DeleteSomeAbandoned() {
  const std::uint64_t step = limits().cleanup_records;
  std::vector<StreamId> found;
  std::uint64_t read = 0;
  StreamId last_read;
  RETURN_IF_ERROR(ScanAbandonedRange(step, [&](StreamId id, bool is_abandoned) {
    if (is_abandoned) found.push_back(id);
    ++read;
    last_read = id;
  }));
  if (found.size() == step) {
    RETURN_IF_ERROR(DeleteIds(collection(), PendingPrefix(), {found.front(), found.back()}));
  } else {
    for (const StreamId id : found) RETURN_IF_ERROR(collection().records().Delete(PendingKey(id)));
  }
  const StreamId end = abandoned_->ids.to;
  SetAbandoned(read < step || last_read == end ? kNoStreamIds : StreamRange{last_read.Next(), end});
  return Save();
}

Status StreamGroup::CleanUp(Stream& stream) {
  const auto has_work = [&] { return stream.groups_to_clean_ > 0 || stream.queues_.need_cleanup; };
  if (!has_work()) return OkStatus();
  std::optional<StreamGroup> found;
  RETURN_IF_ERROR(VisitAll(stream, [&found](const StreamGroup& group) -> Result<bool> {
    if (group.abandoned_ || (group.queue_ && group.queue_->needs_cleanup())) found = group;
    return !found;
  }));
  if (!found) {
    if (stream.groups_to_clean_ > 0)
      return stream.collection().Damaged("its count of groups to clean up is wrong");
    stream.queues_.need_cleanup = false;
    return stream.Save();
  }
  // The queue comes first, because claims wait for it.
  if (found->queue_ && found->queue_->needs_cleanup()) {
    RETURN_IF_ERROR(found->queue_->CleanUp(*found));
    RETURN_IF_ERROR(found->Save());
  } else {
    RETURN_IF_ERROR(found->DeleteSomeAbandoned());
  }
  return has_work() ? stream.collection().ScheduleCleanup(0) : OkStatus();
}

}  // namespace beachdb::types
