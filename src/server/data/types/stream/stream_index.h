// Counts the entries of a large stream in segments, which are consecutive ranges of IDs. A trim
// then finds its end by reading one segment. See docs/internals/formats/collections-stream.md.
//
// The oldest segment is the head, and the newest is the tail. Only the segments between them have
// records. The count of the tail is in the metadata, and the head has all remaining entries. Most
// appends and trims therefore read and write no record of the index.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>

#include "types/collection.h"
#include "types/stream/id_scan.h"
#include "types/stream/stream_id.h"

namespace beachdb::types {

struct StreamSegment {
  StreamRange ids;
  std::uint64_t rank = 0;  // the number of entries in earlier segments
  std::uint64_t count = 0;
};

class StreamIndex {
 public:
  using Visitor = std::function<Result<bool>(const StreamSegment&)>;

  // Creates an index whose head has all entries up to `last_id`.
  explicit StreamIndex(StreamId last_id = {}) : head_end_(last_id), tail_after_(last_id) {}

  void Encode(std::string& out) const;
  // Consumes the encoding. Returns false if it is malformed, or counts more than `size` entries.
  bool Decode(std::string_view& in, std::uint64_t size);

  // Returns the ID above which the tail starts. New entries must have greater IDs.
  StreamId tail_after() const { return tail_after_; }
  // Visits the segments in order, until the visitor returns false.
  Status Visit(const Collection& collection, const Visitor& visit) const;

  // Counts a new entry, and turns the tail into a record when it has `segment_entries` entries.
  Status NoteAppended(Collection& collection, StreamId id, std::uint64_t segment_entries);
  // Counts the removal of entries other than the oldest. REQUIRES: the IDs ascend.
  Status NoteErased(Collection& collection, std::span<const StreamId> ids);
  // Extends the head to the entries that remain after the oldest ones were removed.
  Status NoteTrimmed(const Collection& collection, StreamRange remaining);
  Status DeleteRecords(const Collection& collection) const;

 private:
  using RecordVisitor = std::function<Result<bool>(StreamId end, std::uint64_t count)>;

  // Visits the records of the segments that end at or after `from`.
  Status VisitRecords(const Collection& collection, StreamId from,
                      const RecordVisitor& visit) const;

  StreamId head_end_;
  StreamId tail_after_;
  std::uint64_t recorded_entries_ = 0;  // the sum of the counts in the records
  std::uint64_t tail_entries_ = 0;
};

}  // namespace beachdb::types
