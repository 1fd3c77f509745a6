// Checks the invariants of a stream. The checks reach records through the counts and bounds, as
// commands do, and then compare their number with the number of records in the whole body.
#include <cstddef>
#include <cstdint>
#include <set>

#include "base/try.h"
#include "types/stream/stream.h"
#include "types/stream/stream_group.h"
#include "types/stream/stream_producers.h"

namespace beachdb::types {
namespace {

// The memory of one element of a std::set of numbers.
constexpr std::size_t kBytesPerNumberSeen = 64;

// Counts pending entries in ascending order, and compares them with their summary.
struct PendingTally {
  bool Add(StreamId id) {
    if (count++ == 0) lowest = id;
    return true;
  }
  bool Matches(const PendingSummary& summary) const {
    return count == summary.count &&
           (count == 0 || summary.lowest_is_pending == (lowest == summary.bounds.from));
  }

  std::uint64_t count = 0;
  StreamId lowest;
};

Status CheckStreamEntries(const Stream& stream, StreamId trim_hint) {
  std::uint64_t count = 0;
  std::uint64_t below_hint = 0;
  StreamId first;
  RETURN_IF_ERROR(
      stream.Visit({}, ScanOrder::kForward, [&](const StreamEntry& entry) -> Result<bool> {
        if (count++ == 0) first = entry.id;
        if (entry.id < trim_hint) ++below_hint;
        return true;
      }));
  const Collection& collection = stream.collection();
  if (count != stream.size()) return collection.Damaged("it has fewer entries than it counts");
  if (first != stream.first_id() || (count > 0 && first == kMinStreamId))
    return collection.Damaged("the first ID in its metadata is wrong");
  if (below_hint >= Stream::kBlockEntries || trim_hint > stream.last_id())
    return collection.Damaged("the trim hint in its metadata is too high");
  return OkStatus();
}

// Returns the number of records of the index.
Result<std::uint64_t> CheckStreamIndex(const Stream& stream, const StreamIndex& index) {
  std::uint64_t records = 0;
  RETURN_IF_ERROR(
      index.Visit(stream.collection(), [&](const StreamSegment& segment) -> Result<bool> {
        std::uint64_t count = 0;
        RETURN_IF_ERROR(stream.Visit(segment.ids, ScanOrder::kForward,
                                     [&count](const StreamEntry&) -> Result<bool> {
                                       ++count;
                                       return true;
                                     }));
        if (count != segment.count)
          return stream.collection().Damaged("its index contradicts its entries");
        if (segment.ids.from != kMinStreamId && segment.ids.to <= index.tail_after()) ++records;
        return true;
      }));
  return records;
}

}  // namespace

Result<std::uint64_t> StreamGroup::Check() const {
  PendingTally all;
  std::uint64_t tickets = 0;
  RETURN_IF_ERROR(
      VisitPending({}, ScanOrder::kForward, [&](const PendingEntry& entry) -> Result<bool> {
        if (entry.ticket != 0) ++tickets;
        return all.Add(entry.id);
      }));
  if (!all.Matches(pending_))
    return collection().Damaged("a group's summary of its pending entries is wrong");
  std::set<std::uint64_t> numbers;
  std::uint64_t owned = 0;
  RETURN_IF_ERROR(VisitCurrentConsumers([&](const StreamConsumer& consumer) -> Status {
    RETURN_IF_ERROR(collection().records().Hold(kBytesPerNumberSeen));
    if (consumer.number > last_consumer_number_ || !numbers.insert(consumer.number).second)
      return collection().Damaged("the number of a consumer is not unique");
    PendingTally consumer_tally;
    RETURN_IF_ERROR(VisitPendingOf(consumer, {}, [&](const PendingEntry& entry) -> Result<bool> {
      return consumer_tally.Add(entry.id);
    }));
    if (!consumer_tally.Matches(consumer.pending))
      return collection().Damaged("a consumer's summary of its pending entries is wrong");
    owned += consumer_tally.count;
    return OkStatus();
  }));
  numbers.erase(released_.number);
  if (numbers.size() != consumer_count_)
    return collection().Damaged("a group's count of its consumers is wrong");
  if (owned != pending_.count) return collection().Damaged("a pending entry has no consumer");
  std::uint64_t abandoned = 0;
  RETURN_IF_ERROR(ScanAbandonedRange(UINT64_MAX, [&abandoned](StreamId, bool is_abandoned) {
    if (is_abandoned) ++abandoned;
  }));
  std::uint64_t queued = 0;
  if (queue_) {
    ASSIGN_OR_RETURN(queued, queue_->Check(*this, tickets));
  }
  return 1 + consumer_count_ + 2 * pending_.count + abandoned + queued;
}

Status CheckStream(const Collection& collection) {
  ASSIGN_OR_RETURN(Stream stream, Stream::Open(collection));
  if (!collection.is_stored()) return OkStatus();
  RETURN_IF_ERROR(CheckStreamEntries(stream, stream.trim_hint_));
  std::uint64_t expected = stream.size();
  if (stream.index_) {
    ASSIGN_OR_RETURN(const std::uint64_t segments, CheckStreamIndex(stream, *stream.index_));
    expected += segments;
  }
  ASSIGN_OR_RETURN(const std::uint64_t producer_records, StreamProducers(stream).Check());
  expected += producer_records;
  Stream::Queues queues;
  std::uint64_t groups_to_clean = 0;
  std::set<std::uint64_t> numbers;
  RETURN_IF_ERROR(StreamGroup::VisitAll(stream, [&](const StreamGroup& group) -> Result<bool> {
    RETURN_IF_ERROR(collection.records().Hold(kBytesPerNumberSeen));
    if (!numbers.insert(group.number_).second)
      return collection.Damaged("the number of a group is not unique");
    ASSIGN_OR_RETURN(const std::uint64_t group_records, group.Check());
    expected += group_records;
    if (group.abandoned_) ++groups_to_clean;
    if (group.has_queue()) ++queues.groups;
    queues.released += group.released_count();
    return true;
  }));
  if (numbers.size() != stream.group_count() || groups_to_clean != stream.groups_to_clean_)
    return collection.Damaged("its count of groups is wrong");
  if (queues.groups != stream.queues_.groups || queues.released != stream.released_count())
    return collection.Damaged("its count of queues or of released entries is wrong");
  std::uint64_t found = 0;
  const std::uint64_t body = collection.metadata.id;
  RETURN_IF_ERROR(collection.records().Scan(BodyKey(body), BodyKey(body + 1), ScanOrder::kForward,
                                            [&found](const Record&) -> Result<bool> {
                                              ++found;
                                              return true;
                                            }));
  return found == expected ? OkStatus() : collection.Damaged("its body has stray records");
}

}  // namespace beachdb::types
