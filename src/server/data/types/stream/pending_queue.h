// The pending entries of a group in the order in which XREADGROUP claims them: first the released
// entries in the order of their release, and then the others by the time of their delivery. A group
// gets a queue at its first claim or release. See docs/internals/formats/collections-stream.md.
//
// Invariants:
//   1. A pending entry has a record in the queue exactly if it has a ticket.
//   2. An entry lacks a ticket only if it is in the range that the queue has yet to take in, or if
//      it was found to be removed from the stream.
//   3. A record whose ticket no pending entry has is stale. The removal of many pending entries
//      leaves such records, and they exist only in the unchecked range of their lane.
//
// Only StreamGroup uses this class, and passes itself to each function.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "types/stream/pending_summary.h"

namespace beachdb::types {

class StreamGroup;

struct PendingEntry {
  StreamId id;
  std::string consumer;
  std::uint64_t delivered_at_ms = 0;
  std::uint64_t deliveries = 1;
  bool is_released = false;  // A released entry has no consumer, and its time is 0.
  std::uint64_t ticket = 0;  // The queue assigns it. It orders the entries that have the same time.
};

class PendingQueue {
 public:
  using Visitor = std::function<Result<bool>(const PendingEntry&)>;

  // Creates an empty queue that has yet to take in the pending entries in `unqueued`.
  explicit PendingQueue(StreamRange unqueued = kNoStreamIds) : unqueued_(unqueued) {}

  void Encode(std::string& out) const;
  // Consumes the encoding. Returns false if it is malformed.
  bool Decode(std::string_view& in);

  // Gives the entry a ticket and a record. The caller then stores the entry.
  Status Add(const StreamGroup& group, PendingEntry& entry);
  // Deletes the record of a stored entry, if it has one.
  Status Remove(const StreamGroup& group, const PendingEntry& entry);
  // Notes that pending entries were removed without calls of Remove.
  void ExpectStaleRecords();
  Status RaiseLowerBounds(const StreamGroup& group);

  // These three functions implement those of the same names in StreamGroup. VisitReleased omits the
  // entries without a ticket.
  Status VisitIdle(StreamGroup& group, std::uint64_t delivered_by_ms, const Visitor& visit);
  Status VisitReleased(const StreamGroup& group, const Visitor& visit) const;
  Result<std::optional<std::uint64_t>> EarliestDeliveryMs(const StreamGroup& group) const;

  bool needs_cleanup() const;
  // Takes in or checks a bounded number of entries.
  Status CleanUp(StreamGroup& group);
  // Checks invariants 1 and 3 for a group in which `tickets` entries have a ticket, and returns the
  // number of records.
  Result<std::uint64_t> Check(const StreamGroup& group, std::uint64_t tickets) const;

 private:
  // The key of a record ends with its place, which is the time and the ticket in the form of an ID.
  struct Lane {
    char letter = 0;
    PendingSummary places = {};
    StreamRange unchecked = kNoStreamIds;
  };
  // Receives a record's place and its entry, which is nullopt if the record is stale.
  using RecordVisitor = std::function<Result<bool>(StreamId, const std::optional<PendingEntry>&)>;

  Lane& LaneOf(const PendingEntry& entry) { return lanes_[entry.is_released ? 0 : 1]; }
  static std::string PrefixOf(const StreamGroup& group, const Lane& lane);
  static Status Scan(const StreamGroup& group, const Lane& lane, StreamRange places,
                     const RecordVisitor& visit);
  static Status DeleteRecord(const StreamGroup& group, Lane& lane, StreamId place);
  static Result<bool> DropIfUnclaimable(StreamGroup& group, Lane& lane, StreamId place,
                                        std::optional<PendingEntry> entry);
  Status TakeInSome(StreamGroup& group);

  std::array<Lane, 2> lanes_ = {Lane{'r'}, Lane{'t'}};  // the released and the delivered entries
  std::uint64_t last_ticket_ = 0;
  StreamRange unqueued_;
};

}  // namespace beachdb::types
