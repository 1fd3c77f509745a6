#include "types/stream/pending_queue.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "base/try.h"
#include "types/stream/stream_group.h"

namespace beachdb::types {
namespace {

StreamId PlaceInQueue(const PendingEntry& entry) { return {entry.delivered_at_ms, entry.ticket}; }

// Deducts an entry from the records that a step may still handle. The record of an entry holds the
// name of its consumer, so it counts as several if that name is long.
void DeductEntry(std::uint64_t& left, std::size_t consumer_bytes) {
  constexpr std::size_t kBytesPerRecord = 128;
  left -= std::min<std::uint64_t>(left, 1 + consumer_bytes / kBytesPerRecord);
}

void PutOptionalRange(std::string& out, StreamRange range) {
  PutVarint64(out, range.empty() ? 0 : 1);
  if (range.empty()) return;
  PutStreamId(out, range.from);
  PutStreamId(out, range.to);
}

bool GetOptionalRange(std::string_view& in, StreamRange& range) {
  std::uint64_t ranges = 0;
  range = kNoStreamIds;
  if (!GetVarint64(in, ranges) || ranges > 1) return false;
  return ranges == 0 || (GetStreamId(in, range.from) && GetStreamId(in, range.to));
}

}  // namespace

void PendingQueue::Encode(std::string& out) const {
  for (const Lane& lane : lanes_) {
    lane.places.Encode(out);
    PutOptionalRange(out, lane.unchecked);
  }
  PutVarint64(out, last_ticket_);
  PutOptionalRange(out, unqueued_);
}

bool PendingQueue::Decode(std::string_view& in) {
  for (Lane& lane : lanes_) {
    if (!lane.places.Decode(in) || !GetOptionalRange(in, lane.unchecked)) return false;
  }
  return GetVarint64(in, last_ticket_) && GetOptionalRange(in, unqueued_);
}

std::string PendingQueue::PrefixOf(const StreamGroup& group, const Lane& lane) {
  return std::string(group.DataKey(group.number_)) + lane.letter;
}

Status PendingQueue::Add(const StreamGroup& group, PendingEntry& entry) {
  Lane& lane = LaneOf(entry);
  entry.ticket = ++last_ticket_;
  lane.places.NoteAdded(PlaceInQueue(entry));
  std::string id;
  PutStreamId(id, entry.id);
  return group.collection().Put(WithStreamId(PrefixOf(group, lane), PlaceInQueue(entry)), id);
}

Status PendingQueue::DeleteRecord(const StreamGroup& group, Lane& lane, StreamId place) {
  RETURN_IF_ERROR(lane.places.NoteRemoved(group.collection(), place));
  return group.collection().records().Delete(WithStreamId(PrefixOf(group, lane), place));
}

Status PendingQueue::Remove(const StreamGroup& group, const PendingEntry& entry) {
  return entry.ticket == 0 ? OkStatus() : DeleteRecord(group, LaneOf(entry), PlaceInQueue(entry));
}

void PendingQueue::ExpectStaleRecords() {
  for (Lane& lane : lanes_)
    lane.unchecked = lane.places.count == 0 ? kNoStreamIds : lane.places.bounds;
}

Status PendingQueue::RaiseLowerBounds(const StreamGroup& group) {
  for (Lane& lane : lanes_) {
    if (lane.places.has_stale_lower_bound())
      RETURN_IF_ERROR(lane.places.RaiseLowerBound(group.collection(), PrefixOf(group, lane)));
  }
  return OkStatus();
}

Status PendingQueue::Scan(const StreamGroup& group, const Lane& lane, StreamRange places,
                          const RecordVisitor& visit) {
  const auto visit_record = [&](StreamId place, std::string_view value) -> Result<bool> {
    StreamId id;
    if (!GetStreamId(value, id) || !value.empty())
      return group.collection().Damaged("a record of a group's queue is malformed");
    ASSIGN_OR_RETURN(std::optional<PendingEntry> entry, group.FindPending(id));
    if (entry && PlaceInQueue(*entry) != place) entry.reset();
    return visit(place, entry);
  };
  return ScanIds(group.collection(), {PrefixOf(group, lane), lane.places.count, lane.places.bounds},
                 places, ScanOrder::kForward, visit_record);
}

// Deletes a record that is stale or whose entry has left the stream, so that no later claim must
// pass it. Returns whether it did.
Result<bool> PendingQueue::DropIfUnclaimable(StreamGroup& group, Lane& lane, StreamId place,
                                             std::optional<PendingEntry> entry) {
  if (entry) {
    ASSIGN_OR_RETURN(const bool exists, group.stream_->Contains(entry->id));
    if (exists) return false;
    entry->ticket = 0;
    RETURN_IF_ERROR(group.PutPending(*entry));
  }
  RETURN_IF_ERROR(DeleteRecord(group, lane, place));
  return true;
}

Status PendingQueue::TakeInSome(StreamGroup& group) {
  if (unqueued_.empty()) return OkStatus();
  const StreamRange ids = std::exchange(unqueued_, kNoStreamIds);
  std::uint64_t left = group.limits().cleanup_records;
  return group.VisitPending(ids, ScanOrder::kForward, [&](PendingEntry entry) -> Result<bool> {
    if (left == 0) {
      unqueued_ = {entry.id, ids.to};
      return false;
    }
    DeductEntry(left, entry.consumer.size());
    if (entry.ticket != 0) return true;
    RETURN_IF_ERROR(Add(group, entry));
    RETURN_IF_ERROR(group.PutPending(entry));
    return true;
  });
}

Status PendingQueue::VisitIdle(StreamGroup& group, std::uint64_t delivered_by_ms,
                               const Visitor& visit) {
  RETURN_IF_ERROR(TakeInSome(group));
  // The entries that the visitor assigns get places beyond this range.
  const StreamRange idle{kMinStreamId, {delivered_by_ms, last_ticket_}};
  bool wants_more = true;
  for (Lane& lane : lanes_) {
    std::uint64_t drops_left = group.limits().cleanup_records;
    const auto offer = [&](StreamId place,
                           const std::optional<PendingEntry>& entry) -> Result<bool> {
      ASSIGN_OR_RETURN(const bool is_dropped, DropIfUnclaimable(group, lane, place, entry));
      if (is_dropped) {
        DeductEntry(drops_left, entry ? entry->consumer.size() : 0);
        return drops_left > 0;
      }
      ASSIGN_OR_RETURN(wants_more, visit(*entry));
      return wants_more;
    };
    if (wants_more) RETURN_IF_ERROR(Scan(group, lane, idle, offer));
    if (drops_left == 0 && lane.unchecked.empty()) lane.unchecked = lane.places.bounds;
  }
  return OkStatus();
}

Status PendingQueue::VisitReleased(const StreamGroup& group, const Visitor& visit) const {
  return Scan(group, lanes_[0], {}, [&](StreamId, const std::optional<PendingEntry>& entry) {
    return entry ? visit(*entry) : Result<bool>(true);
  });
}

Result<std::optional<std::uint64_t>> PendingQueue::EarliestDeliveryMs(
    const StreamGroup& group) const {
  if (!unqueued_.empty() || lanes_[0].places.count > 0) return std::optional<std::uint64_t>(0);
  PendingSummary places = lanes_[1].places;
  if (places.count == 0) return std::optional<std::uint64_t>();
  if (!places.lowest_is_pending)
    RETURN_IF_ERROR(places.RaiseLowerBound(group.collection(), PrefixOf(group, lanes_[1])));
  return std::optional(places.bounds.from.ms);
}

bool PendingQueue::needs_cleanup() const {
  return !unqueued_.empty() || !lanes_[0].unchecked.empty() || !lanes_[1].unchecked.empty();
}

Status PendingQueue::CleanUp(StreamGroup& group) {
  if (!unqueued_.empty()) return TakeInSome(group);
  Lane& lane = lanes_[lanes_[0].unchecked.empty() ? 1 : 0];
  const StreamRange places = std::exchange(lane.unchecked, kNoStreamIds);
  std::uint64_t left = group.limits().cleanup_records;
  return Scan(group, lane, places,
              [&](StreamId place, const std::optional<PendingEntry>& entry) -> Result<bool> {
                RETURN_IF_ERROR(DropIfUnclaimable(group, lane, place, entry));
                DeductEntry(left, entry ? entry->consumer.size() : 0);
                if (left == 0) lane.unchecked = {place.Next(), places.to};
                return left > 0;
              });
}

Result<std::uint64_t> PendingQueue::Check(const StreamGroup& group, std::uint64_t tickets) const {
  const Error damaged =
      group.collection().Damaged("a group's queue contradicts its pending entries");
  std::uint64_t queued = 0;
  for (const Lane& lane : lanes_) {
    std::uint64_t records = 0;
    const auto check = [&](StreamId place,
                           const std::optional<PendingEntry>& entry) -> Result<bool> {
      if (records++ == 0 && lane.places.lowest_is_pending != (place == lane.places.bounds.from))
        return damaged;
      const bool belongs =
          entry ? entry->is_released == (&lane == &lanes_.front()) : lane.unchecked.Contains(place);
      if (!belongs || place.sequence == 0 || place.sequence > last_ticket_) return damaged;
      if (entry) ++queued;
      return true;
    };
    RETURN_IF_ERROR(Scan(group, lane, {}, check));
    if (records != lane.places.count) return damaged;
  }
  if (queued != tickets) return damaged;
  return lanes_[0].places.count + lanes_[1].places.count;
}

}  // namespace beachdb::types
