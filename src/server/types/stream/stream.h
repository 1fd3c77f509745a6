// A stream: entries in the order of their IDs, and the counters that describe their history.
// stream_group.h adds the consumer groups. See docs/reference/formats/collections-stream.md.
//
// Invariants:
//   1. A stored stream always has a body, and it continues to exist without entries.
//   2. first_id() is the ID of the oldest entry, so no scan starts among trimmed entries.
//   3. No entry has an ID above last_id(), and entries_added() is at least size().
//
// To load a stream, call Append for each entry and then SetCounters, add the groups as
// stream_group.h describes, and call Save.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "types/collection.h"
#include "types/stream/id_scan.h"
#include "types/stream/stream_id.h"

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

// Says which of the oldest entries to remove.
struct StreamTrim {
  // If `min_id` is set, the entries below it are removed. Otherwise `max_length` entries are kept.
  std::optional<StreamId> min_id = std::nullopt;
  std::uint64_t max_length = 0;
  // An approximate trim removes whole blocks of entries, and at most `limit` entries.
  bool is_approximate = false;
  std::uint64_t limit = UINT64_MAX;
};

class Stream {
 public:
  // The number of entries in a block. Blocks are not stored: one ends wherever a multiple of this
  // number of entries would have been removed. Redis's nodes have the same size by default.
  static constexpr std::uint64_t kBlockEntries = 100;

  // REQUIRES: the collection has Type::kStream.
  static Result<Stream> Open(Collection collection);

  const Collection& collection() const { return collection_; }
  std::uint64_t size() const { return collection_.metadata.count; }
  StreamId first_id() const { return first_id_; }  // 0-0 if the stream is empty
  StreamId last_id() const { return counters_.last_id; }
  const StreamCounters& counters() const { return counters_; }
  std::uint64_t group_count() const { return group_count_; }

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
  // Returns the number of entries that it has removed.
  Result<std::uint64_t> Trim(const StreamTrim& trim);
  // Replaces the counters. Returns kInvalidArgument if they would break invariant 3.
  Status SetCounters(const StreamCounters& counters);
  // Writes the metadata. Call it after any change.
  Status Save();

 private:
  friend class StreamGroup;
  friend Status CheckStream(const Collection& collection);

  explicit Stream(Collection collection) : collection_(std::move(collection)) {}

  Status EnsureBody() { return collection_.has_body() ? OkStatus() : collection_.AddBody(); }
  Status ScanEntries(StreamRange range, ScanOrder order, const IdVisitor& visit) const;
  // Returns the ID of the entry that has `rank` older entries. REQUIRES: rank < size().
  Result<StreamId> IdAt(std::uint64_t rank) const;
  Result<std::uint64_t> CountBelow(StreamId min_id) const;
  Result<std::uint64_t> CountBlocksBelow(StreamId min_id, std::uint64_t limit);
  std::uint64_t RoundDownToBlock(std::uint64_t entries) const;
  Status RemoveOldest(std::uint64_t entries);

  Collection collection_;
  StreamCounters counters_;
  StreamId first_id_;
  // Fewer than kBlockEntries entries are below this ID, so an approximate trim up to it needs no
  // scan.
  StreamId trim_hint_;
  std::uint64_t group_count_ = 0;
  std::uint64_t last_group_number_ = 0;
};

// Checks the metadata, the entries and the groups against each other, and that the body has no
// other records.
Status CheckStream(const Collection& collection);

}  // namespace beachdb::types
