// Implements the functions of Stream that remove its oldest entries.
#include <algorithm>
#include <string>

#include "base/try.h"
#include "types/stream/stream.h"

namespace beachdb::types {

Result<std::uint64_t> Stream::Trim(const StreamTrim& trim) {
  std::uint64_t excess = 0;
  if (!trim.min_id) {
    excess = size() - std::min(size(), trim.max_length);
  } else if (*trim.min_id > last_id()) {
    excess = size();
  } else if (*trim.min_id > first_id_) {
    ASSIGN_OR_RETURN(excess, trim.is_approximate ? CountBlocksBelow(*trim.min_id, trim.limit)
                                                 : CountBelow(*trim.min_id));
  }
  std::uint64_t entries = excess;
  if (trim.is_approximate) {
    entries = RoundDownToBlock(std::min(excess, trim.limit));
    // A limit below the size of a block must not let the stream grow without bound.
    if (entries == 0 && excess >= kBlockEntries) entries = trim.limit;
  }
  if (entries > 0) RETURN_IF_ERROR(RemoveOldest(entries));
  return entries;
}

// Returns how many of the oldest `entries` entries form whole blocks. The newest block is whole
// even if it is not full.
std::uint64_t Stream::RoundDownToBlock(std::uint64_t entries) const {
  if (entries == size()) return entries;
  const std::uint64_t removed = counters_.entries_added - size();
  return entries - std::min(entries, (removed + entries) % kBlockEntries);
}

// Returns the number of entries below `min_id`. It counts on the side of `min_id` that spans less
// time, because that side probably has fewer entries. REQUIRES: first_id() < min_id <= last_id().
Result<std::uint64_t> Stream::CountBelow(StreamId min_id) const {
  const bool counts_below = min_id.ms - first_id_.ms <= last_id().ms - min_id.ms;
  const StreamRange side =
      counts_below ? StreamRange{kMinStreamId, min_id.Previous()} : StreamRange{min_id};
  std::uint64_t count = 0;
  RETURN_IF_ERROR(
      ScanEntries(side, ScanOrder::kForward, [&](StreamId, std::string_view) -> Result<bool> {
        ++count;
        return true;
      }));
  return counts_below ? count : size() - count;
}

// Returns the number of entries below `min_id`, but may return less if Trim would remove no more
// for the true number. It reads on to the end of the block, which becomes the next hint.
Result<std::uint64_t> Stream::CountBlocksBelow(StreamId min_id, std::uint64_t limit) {
  std::uint64_t below = 0;
  if (min_id <= trim_hint_) return below;
  std::uint64_t seen = 0;
  RETURN_IF_ERROR(
      ScanEntries({}, ScanOrder::kForward, [&](StreamId id, std::string_view) -> Result<bool> {
        ++seen;
        if (id < min_id) return ++below < std::max(limit, kBlockEntries);
        if (RoundDownToBlock(seen) != seen) return true;
        // The hint is valid only if Trim removes all earlier blocks.
        if (below <= limit) trim_hint_ = id;
        return false;
      }));
  return below;
}

// REQUIRES: 0 < entries <= size().
Status Stream::RemoveOldest(std::uint64_t entries) {
  constexpr std::uint64_t kRangeDeleteEntriesMin = 64;
  Records& records = collection_.records();
  const std::string prefix = collection_.KeyOf(Part::kStreamEntries);
  const bool removes_all = entries == size();
  StreamId new_first;
  if (entries >= kRangeDeleteEntriesMin) {
    if (!removes_all) {
      ASSIGN_OR_RETURN(new_first, IdAt(entries));
    }
    const StreamId end = removes_all ? last_id() : new_first.Previous();
    RETURN_IF_ERROR(
        records.DeleteRange(WithStreamId(prefix, first_id_), WithStreamId(prefix, end) + '\0'));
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
  return OkStatus();
}

}  // namespace beachdb::types
