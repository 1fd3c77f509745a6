// Implements the functions of Stream that remove entries.
#include <algorithm>
#include <string>
#include <utility>

#include "base/try.h"
#include "types/stream/stream.h"
#include "types/stream/stream_references.h"

namespace beachdb::types {

Result<std::uint64_t> Stream::Trim(const StreamTrim& trim, std::function<void()> on_scan_step) {
  on_scan_step_ = std::move(on_scan_step);
  ASSIGN_OR_RETURN(const std::uint64_t entries, CountEntriesToTrim(trim));
  if (entries == 0) return entries;
  if (trim.references == ReferencePolicy::kKeep || group_count_ == 0) {
    RETURN_IF_ERROR(RemoveOldest(entries));
    return entries;
  }
  ASSIGN_OR_RETURN(StreamReferences references, StreamReferences::Open(*this));
  if (trim.references == ReferencePolicy::kSpare) {
    return references.RemoveUnreferenced(trim.min_id ? trim.min_id->Previous() : kMaxStreamId,
                                         entries);
  }
  RETURN_IF_ERROR(references.RemoveOldest(entries));
  return entries;
}

// Returns how many entries the trim removes if it spares none.
Result<std::uint64_t> Stream::CountEntriesToTrim(const StreamTrim& trim) {
  const bool removes_blocks = trim.is_approximate && trim.references == ReferencePolicy::kKeep;
  std::uint64_t excess = 0;
  if (!trim.min_id) {
    excess = size() - std::min(size(), trim.max_length);
  } else if (*trim.min_id > last_id()) {
    excess = size();
  } else if (*trim.min_id > first_id_) {
    ASSIGN_OR_RETURN(excess, removes_blocks ? CountBlocksBelow(*trim.min_id, trim.limit)
                                            : CountUpTo(trim.min_id->Previous()));
  }
  if (!trim.is_approximate) return excess;
  if (!removes_blocks) return std::min(excess, trim.limit);
  const std::uint64_t entries = RoundDownToBlock(std::min(excess, trim.limit));
  // A limit below the size of a block must not let the stream grow without bound.
  return entries == 0 && excess >= kBlockEntries ? trim.limit : entries;
}

// Returns how many of the oldest `entries` entries form whole blocks. The newest block is whole
// even if it is not full.
std::uint64_t Stream::RoundDownToBlock(std::uint64_t entries) const {
  if (entries == size()) return entries;
  const std::uint64_t removed = counters_.entries_added - size();
  return entries - std::min(entries, (removed + entries) % kBlockEntries);
}

// Returns the number of entries up to `last`. Within the segment of that ID, it counts on the side
// that spans less time, because that side probably has fewer entries.
Result<std::uint64_t> Stream::CountUpTo(StreamId last) const {
  if (last < first_id_) return std::uint64_t{0};
  if (last >= last_id()) return size();
  ASSIGN_OR_RETURN(const StreamSegment segment,
                   FindSegment([last](const StreamSegment& next) { return last <= next.ids.to; }));
  const StreamId from = std::max(segment.ids.from, first_id_);
  const StreamId to = std::min(segment.ids.to, last_id());
  const bool counts_below = last.ms - from.ms <= to.ms - last.ms;
  std::uint64_t count = 0;
  RETURN_IF_ERROR(VisitIds(counts_below ? StreamRange{from, last} : StreamRange{last.Next(), to},
                           ScanOrder::kForward, [&count](StreamId) {
                             ++count;
                             return true;
                           }));
  if (count > segment.count) return collection_.Damaged("it has more entries than it counts");
  return segment.rank + (counts_below ? count : segment.count - count);
}

// Returns the number of entries below `min_id`, but may return less if Trim would remove no more
// for the true number. It reads on to the end of the block, which becomes the next hint.
Result<std::uint64_t> Stream::CountBlocksBelow(StreamId min_id, std::uint64_t limit) {
  std::uint64_t below = 0;
  if (min_id <= trim_hint_) return below;
  const std::uint64_t needed = std::max(limit, kBlockEntries);
  const std::uint64_t scanned_max = index_ ? std::min(needed, limits_.segment_entries) : needed;
  std::uint64_t seen = 0;
  RETURN_IF_ERROR(VisitIds({}, ScanOrder::kForward, [&](StreamId id) {
    ++seen;
    if (id < min_id) return ++below < scanned_max;
    if (RoundDownToBlock(seen) != seen) return true;
    // The hint is valid only if Trim removes all earlier blocks.
    if (below <= limit) trim_hint_ = id;
    return false;
  }));
  if (below == scanned_max && below < needed) return CountUpTo(min_id.Previous());
  return below;
}

// REQUIRES: 0 < entries <= size().
Status Stream::RemoveOldest(std::uint64_t entries) {
  Records& records = collection_.records();
  const std::string prefix = collection_.KeyOf(Part::kStreamEntries);
  const bool removes_all = entries == size();
  StreamId new_first;
  if (entries >= kRangeDeleteEntriesMin) {
    if (!removes_all) {
      ASSIGN_OR_RETURN(new_first, IdAt(entries));
    }
    const StreamId end = removes_all ? last_id() : new_first.Previous();
    RETURN_IF_ERROR(DeleteIds(collection_, prefix, {first_id_, end}));
  } else {
    // The oldest ID is known. If only the last ID follows it, the scan is a single lookup.
    RETURN_IF_ERROR(records.Delete(WithStreamId(prefix, first_id_)));
    std::uint64_t left = entries - 1;
    RETURN_IF_ERROR(ScanEntries({first_id_.Next()}, ScanOrder::kForward,
                                [&](StreamId id, std::string_view) -> Result<bool> {
                                  if (left == 0) {
                                    new_first = id;
                                    return false;
                                  }
                                  RETURN_IF_ERROR(records.Delete(WithStreamId(prefix, id)));
                                  return --left > 0 || !removes_all;
                                }));
    if (left > 0 || removes_all != (new_first == kMinStreamId))
      return collection_.Damaged(
          "the number of its entries differs from the count in its metadata");
  }
  first_id_ = new_first;
  collection_.metadata.count -= entries;
  if (!index_) return OkStatus();
  return removes_all ? DropIndex() : index_->NoteTrimmed(collection_, {first_id_, last_id()});
}

// REQUIRES: `ids` are the ascending IDs of one or more adjacent entries.
Status Stream::RemoveAdjacent(std::span<const StreamId> ids) {
  if (ids.front() == first_id_) return RemoveOldest(ids.size());
  const std::string prefix = collection_.KeyOf(Part::kStreamEntries);
  if (ids.size() >= kRangeDeleteEntriesMin) {
    RETURN_IF_ERROR(DeleteIds(collection_, prefix, {ids.front(), ids.back()}));
  } else {
    for (const StreamId id : ids)
      RETURN_IF_ERROR(collection_.records().Delete(WithStreamId(prefix, id)));
  }
  collection_.metadata.count -= ids.size();
  return index_ ? index_->NoteErased(collection_, ids) : OkStatus();
}

}  // namespace beachdb::types
