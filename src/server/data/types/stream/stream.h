// A stream: entries in the order of their IDs, and the counters that describe their history.
// stream_group.h adds the consumer groups, and stream_producers.h the idempotent producers. See
// docs/internals/formats/collections-stream.md.
//
// Invariants:
//   1. A stored stream always has a body, and it continues to exist without entries.
//   2. first_id() is the ID of the oldest entry, so no scan starts among trimmed entries.
//   3. No entry has an ID above last_id(), and entries_added() is at least size().
//   4. The metadata has kDeferredRemoval exactly if there is an index or an abandoned record.
//   5. It has kReliableQueues exactly if there are settings for producers, or a group has a queue.
//
// To load a stream, call Append for each entry and then SetCounters, add the groups as
// stream_group.h describes, and call Save.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "types/collection.h"
#include "types/stream/id_scan.h"
#include "types/stream/stream_id.h"
#include "types/stream/stream_index.h"

namespace beachdb::types {

struct StreamEntry {
  StreamId id;
  std::span<const std::string_view> fields;  // Names and values alternate.
};
// Receives an entry, which is valid during the call. Returns whether to continue.
using StreamEntryVisitor = std::function<Result<bool>(const StreamEntry&)>;

struct StreamCounters {
  StreamId last_id;         // New entries need a greater ID.
  StreamId max_deleted_id;  // the greatest ID that Erase has removed; trimming does not change it
  std::uint64_t entries_added = 0;
};

// Says how long a stream remembers the messages of idempotent producers. The defaults and the
// limits are those of Redis.
struct ProducerSettings {
  static constexpr std::uint64_t kDurationSecondsMax = 86'400, kMessagesMax = 10'000;

  std::uint64_t duration_seconds = 100;
  std::uint64_t messages_max = 100;  // for each producer

  bool operator==(const ProducerSettings&) const = default;
  bool is_valid() const {
    return duration_seconds >= 1 && duration_seconds <= kDurationSecondsMax && messages_max >= 1 &&
           messages_max <= kMessagesMax;
  }
};

// Only StreamProducers changes this part of the metadata.
struct ProducerSummary {
  ProducerSettings settings;
  std::uint64_t producers = 0;
  std::uint64_t messages = 0;
  std::uint64_t messages_added = 0;
  std::uint64_t duplicates = 0;
  std::uint64_t earliest_ms = 0;  // No producer is filed under an earlier time.
};

// Says how a removal treats the entries that groups reference (see stream_references.h).
enum class ReferencePolicy : std::uint8_t {
  kKeep,    // The entry is removed, and stays pending.
  kDelete,  // The entry is removed from the stream and from all groups.
  kSpare,   // The entry is not removed.
};

// Says which of the oldest entries to remove.
struct StreamTrim {
  // If `min_id` is set, the entries below it are removed. Otherwise `max_length` entries are kept.
  std::optional<StreamId> min_id = std::nullopt;
  std::uint64_t max_length = 0;
  // An approximate trim removes at most `limit` entries. With kKeep, it removes whole blocks.
  bool is_approximate = false;
  std::uint64_t limit = UINT64_MAX;
  ReferencePolicy references = ReferencePolicy::kKeep;
};

// The sizes at which a stream changes its methods. A reader accepts data that was written with any
// values, and only tests change them.
struct StreamLimits {
  // A stream gets an index at this size, and loses it below a quarter of this size.
  std::uint64_t indexed_entries_min = 65'536;
  std::uint64_t segment_entries = 4096;
  // A group removes up to this many pending entries one by one.
  std::uint64_t pending_removals_max = 4096;
  // One step of the cleanup reads this many records.
  std::uint64_t cleanup_records = 2048;
  // A trim with ReferencePolicy::kSpare ends after about this many deletes.
  std::uint64_t scattered_removals_max = 100'000;
  // One step of the cleanup deletes this many messages of producers.
  std::uint64_t expired_messages = 512;
};

class Stream {
 public:
  // The number of entries in a block. Blocks are not stored: one ends wherever a multiple of this
  // number of entries would have been removed. Redis's nodes have the same size by default.
  static constexpr std::uint64_t kBlockEntries = 100;

  // REQUIRES: the collection has Type::kStream.
  static Result<Stream> Open(Collection collection, const StreamLimits& limits = {});

  const Collection& collection() const { return collection_; }
  std::uint64_t size() const { return collection_.metadata.count; }
  StreamId first_id() const { return first_id_; }  // 0-0 if the stream is empty
  StreamId last_id() const { return counters_.last_id; }
  const StreamCounters& counters() const { return counters_; }
  std::uint64_t group_count() const { return group_count_; }
  std::uint64_t released_count() const { return queues_.released; }  // of all saved groups
  // Returns nullopt until the stream gets its first idempotent message, or settings for them.
  const std::optional<ProducerSummary>& producers() const { return producers_; }

  // Visits the entries in `range`. The visitor must not add or remove entries.
  Status Visit(StreamRange range, ScanOrder order, const StreamEntryVisitor& visit) const;
  Result<bool> Contains(StreamId id) const;
  // Returns the ID of the newest entry, or 0-0 if the stream is empty.
  Result<StreamId> NewestId() const;

  // Adds an entry. Returns kInvalidArgument unless its ID is greater than last_id() and it has at
  // least one pair of a name and a value.
  Status Append(const StreamEntry& entry);
  // Removes an entry, and returns whether it existed.
  Result<bool> Erase(StreamId id);
  // Returns the number of entries that it has removed. It calls `on_scan_step`, if that is set, for
  // each record of a scan whose length can grow with the stream.
  Result<std::uint64_t> Trim(const StreamTrim& trim, std::function<void()> on_scan_step = {});
  // Replaces the counters. Returns kInvalidArgument if they would break invariant 3.
  Status SetCounters(const StreamCounters& counters);
  // Writes the metadata. Call it after any change.
  Status Save();

 private:
  friend class StreamGroup;
  friend class StreamProducers;
  friend class StreamReferences;
  friend Status CheckStream(const Collection& collection);

  struct Queues {
    std::uint64_t groups = 0;  // the groups that have a queue
    std::uint64_t released = 0;
    bool need_cleanup = false;  // whether a cleanup is scheduled for them
  };

  // Fewer adjacent entries than this are deleted one by one.
  static constexpr std::uint64_t kRangeDeleteEntriesMin = 64;

  Stream(Collection collection, const StreamLimits& limits)
      : collection_(std::move(collection)), limits_(limits) {}

  void EncodeReliableQueues(std::string& out) const;
  bool DecodeReliableQueues(std::string_view& in);
  bool DecodeExtension(std::string_view& in);
  Status EnsureBody() { return collection_.has_body() ? OkStatus() : collection_.AddBody(); }
  IdRecords EntryRecords(ScanValues values) const;
  Status ScanEntries(StreamRange range, ScanOrder order, const IdVisitor& visit) const;
  // Visits the IDs of the entries in `range`, until the visitor returns false.
  Status VisitIds(StreamRange range, ScanOrder order,
                  const std::function<bool(StreamId)>& visit) const;
  void NoteScanStep() const {
    if (on_scan_step_) on_scan_step_();
  }
  // Returns the first segment for which `is_wanted` is true, or else the last one. A stream without
  // an index is one segment.
  Result<StreamSegment> FindSegment(
      const std::function<bool(const StreamSegment&)>& is_wanted) const;
  Status DropIndex();
  // Returns the ID of the entry that has `rank` older entries. REQUIRES: rank < size().
  Result<StreamId> IdAt(std::uint64_t rank) const;
  Result<std::uint64_t> CountUpTo(StreamId last) const;
  Result<std::uint64_t> CountBlocksBelow(StreamId min_id, std::uint64_t limit);
  Result<std::uint64_t> CountEntriesToTrim(const StreamTrim& trim);
  std::uint64_t RoundDownToBlock(std::uint64_t entries) const;
  Status RemoveOldest(std::uint64_t entries);
  Status RemoveAdjacent(std::span<const StreamId> ids);

  Collection collection_;
  StreamLimits limits_;
  StreamCounters counters_;
  StreamId first_id_;
  // Fewer than kBlockEntries entries are below this ID, so an approximate trim up to it needs no
  // scan.
  StreamId trim_hint_;
  std::uint64_t group_count_ = 0;
  std::uint64_t last_group_number_ = 0;
  std::uint64_t groups_to_clean_ = 0;  // the groups that may have abandoned records
  Queues queues_;
  std::optional<ProducerSummary> producers_;
  std::optional<StreamIndex> index_;
  std::function<void()> on_scan_step_;
};

// Returns bytes that change when an entry is added to a stream, a group is added or removed, or the
// stream is replaced. Returns an empty string unless `metadata` encodes the metadata of a stream.
std::string StreamSignature(std::string_view metadata);

// Checks the metadata, the entries and the groups against each other, and that the body has no
// other records.
Status CheckStream(const Collection& collection);

}  // namespace beachdb::types
