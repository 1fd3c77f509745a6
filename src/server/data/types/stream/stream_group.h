// A consumer group of a stream, with its consumers and its pending entries. An entry is pending
// from its delivery until its acknowledgement, even if it is removed from the stream in between.
// See docs/internals/formats/collections-stream.md.
//
// Invariants:
//   1. A pending entry has two records: one under its ID, and one under its consumer and its ID.
//   2. The group and each consumer count their pending entries and have bounds for their IDs.
//   3. The number of a group or consumer is never used twice, so a new one has no tombstones.
//   4. A record under an ID that no consumer has a record for is abandoned. The removal of a
//      consumer with many pending entries leaves such records, all reads skip them, and CleanUp
//      deletes them. They exist only in the range that the group's record names.
//   5. The released entries belong to a hidden consumer with the number 0. A group that has any
//      also has a queue (pending_queue.h).
//
// To load a group, call Create, set its public fields, call FindOrAddConsumer and Assign for its
// consumers and pending entries, and call Save.
//
// Lifetime: the stream must outlive the group, and must not move.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "types/stream/pending_queue.h"
#include "types/stream/pending_summary.h"
#include "types/stream/stream.h"

namespace beachdb::types {

struct StreamConsumer {
  std::string name;
  std::uint64_t seen_at_ms = 0;  // the last attempt to read or claim entries
  std::optional<std::uint64_t> active_at_ms = std::nullopt;  // the last attempt that succeeded
  std::uint64_t number = 0;
  PendingSummary pending = {};
};

class StreamGroup {
 public:
  // Each visitor returns whether to continue.
  using Visitor = std::function<Result<bool>(const StreamGroup&)>;
  using ConsumerVisitor = std::function<Result<bool>(const StreamConsumer&)>;
  using PendingVisitor = std::function<Result<bool>(const PendingEntry&)>;

  static Result<std::optional<StreamGroup>> Find(Stream& stream, std::string_view name);
  // Returns a new group, which Save then stores. REQUIRES: the stream has no group of this name.
  static Result<StreamGroup> Create(Stream& stream, std::string_view name);
  // Visits the groups in the order of their names, starting at the name `from`.
  static Status VisitAll(Stream& stream, const Visitor& visit, std::string_view from = {});
  // Deletes a bounded number of abandoned records, or advances the cleanup of a queue. It saves the
  // stream, and schedules the next step.
  static Status CleanUp(Stream& stream);

  const std::string& name() const { return name_; }
  std::uint64_t consumer_count() const { return consumer_count_; }
  std::uint64_t pending_count() const { return pending_.count; }
  std::uint64_t released_count() const { return released_.pending.count; }
  bool has_queue() const { return queue_.has_value(); }

  // Returns the number of entries that were added after `last_delivered`, or nullopt if deletions
  // have made it unknown. As in Redis, the result may include entries that were trimmed.
  std::optional<std::int64_t> Lag() const;
  // Updates `last_delivered` and `entries_read`. REQUIRES: `id` is the stream's first entry after
  // `last_delivered`.
  void Advance(StreamId id);

  // Returns the consumer, or null if there is none. The consumer lives as long as this object, and
  // Save stores any changes of its times.
  Result<StreamConsumer*> FindConsumer(std::string_view name);
  // Works like FindConsumer, but adds the consumer if there is none.
  Result<StreamConsumer*> FindOrAddConsumer(std::string_view name, std::uint64_t seen_at_ms);
  // Removes and destroys a consumer that FindConsumer has returned, with its pending entries.
  Status RemoveConsumer(StreamConsumer& consumer);
  // Visits the saved consumers in the order of their names, starting at the name `from`.
  Status VisitConsumers(const ConsumerVisitor& visit, std::string_view from = {}) const;

  Result<std::optional<PendingEntry>> FindPending(StreamId id) const;
  // Visit the pending entries of the group or of one consumer. The visitor may assign or
  // acknowledge the entry that it receives, but no other.
  Status VisitPending(StreamRange range, ScanOrder order, const PendingVisitor& visit) const;
  Status VisitPendingOf(const StreamConsumer& consumer, StreamRange range,
                        const PendingVisitor& visit) const;
  // Visits the released entries in the order of their release. Entries that have left the stream
  // may come last.
  Status VisitReleased(const PendingVisitor& visit) const;
  // Visits the entries of the stream that were released, or delivered at or before
  // `delivered_by_ms`, in the order of the queue. The visitor may assign the entry that it
  // receives, with that time or a later one. The work beyond the visits is bounded, so entries can
  // be missed until CleanUp or further calls have caught up. Call Save afterwards.
  Status VisitIdle(std::uint64_t delivered_by_ms, const PendingVisitor& visit);
  // Returns the lowest time for which VisitIdle has anything to do, or nullopt if there is none.
  Result<std::optional<std::uint64_t>> EarliestDeliveryMs() const;
  // Stores a pending entry, and takes it from its former consumer if it has one. Returns
  // kInvalidArgument if the new consumer does not exist.
  Status Assign(PendingEntry entry);
  // Makes an entry pending without a consumer.
  Status Release(StreamId id, std::uint64_t deliveries);
  // Removes a pending entry, and returns whether it existed.
  Result<bool> Acknowledge(StreamId id);
  // Removes the pending entries in `range` that the stream contains. If the range has more than
  // StreamLimits::pending_removals_max pending entries, it removes all of them.
  Status DropPendingOfEntries(StreamRange range);

  // Writes the records that have changed, and the metadata of the stream. Writes nothing if nothing
  // has changed.
  Status Save();
  // Deletes the group with all its records, and writes the metadata of the stream.
  Status Destroy();
  // Checks the invariants, and returns the number of records that belong to the group.
  Result<std::uint64_t> Check() const;

  StreamId last_delivered;
  // The number of entries that were ever added up to `last_delivered`, or nullopt if it is unknown.
  std::optional<std::uint64_t> entries_read;

 private:
  friend class PendingQueue;
  friend Status CheckStream(const Collection& collection);

  // The letters that follow the group's number in the keys of its records.
  enum class Section : char { kConsumers = 'c', kByConsumer = 'o', kPending = 'p' };
  struct OpenConsumer {
    StreamConsumer consumer;
    std::string stored;  // the value of its record; empty if it has none yet
  };
  struct Abandoned {
    StreamRange ids;
    // The consumers up to this number are older than the abandoned records, so none has the name
    // of such a record.
    std::uint64_t last_old_consumer = 0;
  };

  StreamGroup(Stream& stream, std::string_view name) : stream_(&stream), name_(name) {}

  Collection& collection() const { return stream_->collection_; }
  const StreamLimits& limits() const { return stream_->limits_; }
  std::string Encode() const;
  Status Decode(std::string_view value);
  PartKey DataKey(std::uint64_t group_number) const;
  PartKey KeyOf(Section section, std::string_view rest = {}) const;
  std::string PendingPrefix() const { return std::string(KeyOf(Section::kPending)); }
  PartKey PendingKey(StreamId id) const;
  PartKey ConsumerPrefix(std::uint64_t consumer_number) const;
  PartKey KeyByConsumer(std::uint64_t consumer_number, StreamId id) const;
  Result<std::optional<OpenConsumer>> ReadConsumer(std::string_view name) const;
  IdRecords PendingRecordsOf(const StreamConsumer& consumer) const;
  Result<PendingEntry> DecodePending(StreamId id, std::string_view value) const;
  Status TakeFromConsumer(const PendingEntry& entry);
  Result<StreamConsumer*> OwnerOf(const PendingEntry& entry);
  Status PutPending(const PendingEntry& entry);
  PendingQueue& EnsureQueue();
  Status ScheduleQueueCleanup();
  Status RaiseLowerBound(StreamConsumer& consumer) const;
  Status RaiseLowerBound();
  Status PutIfChanged(std::string_view key, std::string value, std::string& stored);

  // stream_pending_removal.cc has the following functions.
  Status RemovePendingOf(StreamConsumer& consumer);
  Result<StreamRange> DeleteAbandonedOutsideBounds(StreamRange ids);
  void SetAbandoned(StreamRange ids);
  Status VisitCurrentConsumers(const std::function<Status(const StreamConsumer&)>& visit) const;
  Status FinishLargeRemoval();
  Status DropRangeOf(StreamConsumer& consumer, StreamRange range);
  Result<std::uint64_t> ConsumerNumber(const std::string& name) const;
  Result<bool> IsAbandoned(const PendingEntry& entry) const;
  Result<std::optional<StreamId>> FirstOwnedId(StreamRange range, ScanOrder order) const;
  Status VisitPendingAmongAbandoned(StreamRange range, ScanOrder order,
                                    const PendingVisitor& visit) const;
  Status ScanAbandonedRange(std::uint64_t records,
                            const std::function<void(StreamId, bool)>& visit) const;
  Status DeleteSomeAbandoned();

  Stream* stream_;
  std::string name_;
  std::uint64_t number_ = 0;
  std::uint64_t consumer_count_ = 0;
  std::uint64_t last_consumer_number_ = 0;
  PendingSummary pending_;
  std::optional<Abandoned> abandoned_;
  std::optional<PendingQueue> queue_;
  StreamConsumer released_;
  std::uint64_t saved_released_count_ = 0;
  std::string stored_;  // the value of the group's record; empty if it has none yet
  std::map<std::string, OpenConsumer, std::less<>> open_consumers_;
  // The results of ConsumerNumber for the consumers that are not open.
  mutable std::map<std::string, std::uint64_t, std::less<>> consumer_numbers_;
  bool has_written_ = false;  // since the metadata was last saved
};

}  // namespace beachdb::types
