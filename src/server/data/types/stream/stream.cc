#include "types/stream/stream.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "base/coding.h"
#include "base/try.h"
#include "types/stream/stream_references.h"

namespace beachdb::types {
namespace {

constexpr std::uint64_t kQueuesNeedCleanup = 1, kHasProducers = 2;

// Returns pointers to the fields of a ProducerSummary, in the order in which they are stored.
template <typename Summary>
auto StoredNumbersOf(Summary& summary) {
  return std::array{&summary.settings.duration_seconds,
                    &summary.settings.messages_max,
                    &summary.producers,
                    &summary.messages,
                    &summary.messages_added,
                    &summary.duplicates,
                    &summary.earliest_ms};
}

}  // namespace

Result<Stream> Stream::Open(Collection collection, const StreamLimits& limits) {
  Stream stream(std::move(collection), limits);
  const Collection& opened = stream.collection_;
  if (!opened.is_stored()) return stream;
  StreamCounters& counters = stream.counters_;
  std::string_view in = opened.metadata.payload;
  if (!opened.has_body() || !GetStreamId(in, counters.last_id) ||
      !GetStreamId(in, counters.max_deleted_id) || !GetVarint64(in, counters.entries_added) ||
      !GetStreamId(in, stream.first_id_) || !GetStreamId(in, stream.trim_hint_) ||
      !GetVarint64(in, stream.group_count_) || !GetVarint64(in, stream.last_group_number_) ||
      (opened.metadata.has(kReliableQueues) && !stream.DecodeReliableQueues(in)) ||
      (opened.metadata.has(kDeferredRemoval) && !stream.DecodeExtension(in)) || !in.empty())
    return opened.Damaged("its metadata is malformed");
  if (counters.entries_added < stream.size() || stream.first_id_ > counters.last_id)
    return opened.Damaged("the counters in its metadata contradict each other");
  return stream;
}

void Stream::EncodeReliableQueues(std::string& out) const {
  PutVarint64(out, queues_.groups);
  PutVarint64(out, queues_.released);
  PutVarint64(out,
              (queues_.need_cleanup ? kQueuesNeedCleanup : 0) | (producers_ ? kHasProducers : 0));
  if (!producers_) return;
  for (const std::uint64_t* number : StoredNumbersOf(*producers_)) PutVarint64(out, *number);
}

bool Stream::DecodeReliableQueues(std::string_view& in) {
  std::uint64_t flags = 0;
  if (!GetVarint64(in, queues_.groups) || !GetVarint64(in, queues_.released) ||
      !GetVarint64(in, flags) || flags > (kQueuesNeedCleanup | kHasProducers))
    return false;
  queues_.need_cleanup = (flags & kQueuesNeedCleanup) != 0;
  if ((flags & kHasProducers) == 0) return queues_.groups > 0;
  ProducerSummary& summary = producers_.emplace();
  for (std::uint64_t* number : StoredNumbersOf(summary)) {
    if (!GetVarint64(in, *number)) return false;
  }
  return summary.settings.is_valid();
}

bool Stream::DecodeExtension(std::string_view& in) {
  if (!GetVarint64(in, groups_to_clean_) || groups_to_clean_ > group_count_) return false;
  if (in.empty()) return groups_to_clean_ > 0;
  return index_.emplace().Decode(in, size()) && index_->tail_after() <= last_id();
}

std::string StreamSignature(std::string_view metadata) {
  const Result<Metadata> decoded = DecodeMetadata(metadata);
  if (!decoded.ok() || decoded->type != Type::kStream) return {};
  // The payload starts with these varints. Removals change only those that are false here.
  constexpr bool kIsIncluded[] = {true,  true,                 // the last ID
                                  false, false,                // the greatest deleted ID
                                  true,                        // the entries added
                                  false, false, false, false,  // the first ID and the trim hint
                                  true,  true};                // the groups and their last number
  std::string signature;
  PutVarint64(signature, decoded->id);
  std::string_view in = decoded->payload;
  for (const bool is_included : kIsIncluded) {
    std::uint64_t number = 0;
    if (!GetVarint64(in, number)) return {};
    if (is_included) PutVarint64(signature, number);
  }
  return signature;
}

Status Stream::Save() {
  RETURN_IF_ERROR(EnsureBody());
  if (index_ && size() < limits_.indexed_entries_min / 4) RETURN_IF_ERROR(DropIndex());
  std::string& out = collection_.metadata.payload;
  out.clear();
  const auto& [last, deleted, added] = counters_;
  PutVarints(out, last.ms, last.sequence, deleted.ms, deleted.sequence, added, first_id_.ms,
             first_id_.sequence, trim_hint_.ms, trim_hint_.sequence, group_count_,
             last_group_number_);
  collection_.metadata.Set(kReliableQueues, producers_ || queues_.groups > 0);
  if (collection_.metadata.has(kReliableQueues)) EncodeReliableQueues(out);
  const bool is_extended = index_ || groups_to_clean_ > 0;
  collection_.metadata.Set(kDeferredRemoval, is_extended);
  if (is_extended) PutVarint64(out, groups_to_clean_);
  if (index_) index_->Encode(out);
  return collection_.Save();
}

Status Stream::DropIndex() {
  if (index_) RETURN_IF_ERROR(index_->DeleteRecords(collection_));
  index_.reset();
  return OkStatus();
}

IdRecords Stream::EntryRecords(ScanValues values) const {
  const StreamRange bounds{first_id_, size() == 1 ? first_id_ : last_id()};
  return {collection_.KeyOf(Part::kStreamEntries), size(), bounds, values};
}

Status Stream::ScanEntries(StreamRange range, ScanOrder order, const IdVisitor& visit) const {
  return ScanIds(collection_, EntryRecords(ScanValues::kRead), range, order, visit);
}

Status Stream::VisitIds(StreamRange range, ScanOrder order,
                        const std::function<bool(StreamId)>& visit) const {
  return ScanIds(collection_, EntryRecords(ScanValues::kSkip), range, order,
                 [&](StreamId id, std::string_view) -> Result<bool> {
                   NoteScanStep();
                   return visit(id);
                 });
}

Status Stream::Visit(StreamRange range, ScanOrder order, const StreamEntryVisitor& visit) const {
  std::vector<std::string_view> fields;
  return ScanEntries(range, order, [&](StreamId id, std::string_view in) -> Result<bool> {
    std::uint64_t pairs = 0;
    if (!GetVarint64(in, pairs) || pairs == 0 || pairs > in.size() / 2)
      return collection_.Damaged("an entry has an impossible number of fields");
    if (2 * pairs > fields.capacity()) {
      const std::size_t more = 2 * pairs - fields.capacity();
      RETURN_IF_ERROR(collection_.records().Hold(more * sizeof(std::string_view)));
    }
    fields.resize(2 * pairs);
    for (std::string_view& field : fields) {
      if (!GetLengthPrefixed(in, field)) return collection_.Damaged("an entry is truncated");
    }
    if (!in.empty()) return collection_.Damaged("an entry has bytes after its last field");
    return visit({id, fields});
  });
}

Result<bool> Stream::Contains(StreamId id) const {
  bool found = false;
  RETURN_IF_ERROR(
      ScanEntries({id, id}, ScanOrder::kForward, [&](StreamId, std::string_view) -> Result<bool> {
        found = true;
        return false;
      }));
  return found;
}

Result<StreamSegment> Stream::FindSegment(
    const std::function<bool(const StreamSegment&)>& is_wanted) const {
  StreamSegment found{{}, 0, size()};
  if (!index_) return found;
  RETURN_IF_ERROR(index_->Visit(collection_, [&](const StreamSegment& segment) -> Result<bool> {
    found = segment;
    return !is_wanted(segment);
  }));
  return found;
}

Result<StreamId> Stream::IdAt(std::uint64_t rank) const {
  ASSIGN_OR_RETURN(const StreamSegment segment, FindSegment([rank](const StreamSegment& next) {
                     return rank < next.rank + next.count;
                   }));
  const std::uint64_t older = rank - segment.rank;
  const bool from_oldest = older < segment.count / 2;
  std::uint64_t to_skip = from_oldest ? older : segment.count - 1 - older;
  std::optional<StreamId> found;
  RETURN_IF_ERROR(VisitIds(segment.ids, from_oldest ? ScanOrder::kForward : ScanOrder::kReverse,
                           [&](StreamId id) {
                             if (to_skip-- == 0) found = id;
                             return !found;
                           }));
  if (!found) return collection_.Damaged("it has fewer entries than its metadata counts");
  return *found;
}

Result<StreamId> Stream::NewestId() const {
  if (size() == 0) return kMinStreamId;
  ASSIGN_OR_RETURN(const bool has_last, Contains(last_id()));
  if (has_last) return last_id();
  return IdAt(size() - 1);
}

Status Stream::Append(const StreamEntry& entry) {
  if (entry.id <= last_id())
    return Error(Code::kInvalidArgument, "the IDs of a stream's entries must increase");
  if (entry.fields.empty() || entry.fields.size() % 2 != 0)
    return Error(Code::kInvalidArgument, "a stream entry needs pairs of a field and a value");
  RETURN_IF_ERROR(EnsureBody());
  constexpr std::size_t kLengthBytesMax = 5;
  std::size_t bytes = kLengthBytesMax;
  for (const std::string_view field : entry.fields) bytes += kLengthBytesMax + field.size();
  RETURN_IF_ERROR(collection_.records().Hold(bytes));
  std::string value;
  value.reserve(bytes);
  PutVarint64(value, entry.fields.size() / 2);
  for (const std::string_view field : entry.fields) PutLengthPrefixed(value, field);
  RETURN_IF_ERROR(
      collection_.Put(WithStreamId(collection_.KeyOf(Part::kStreamEntries), entry.id), value));
  if (collection_.metadata.count++ == 0) first_id_ = entry.id;
  counters_.last_id = entry.id;
  ++counters_.entries_added;
  if (index_) return index_->NoteAppended(collection_, entry.id, limits_.segment_entries);
  if (size() >= limits_.indexed_entries_min) index_.emplace(entry.id);
  return OkStatus();
}

Result<bool> Stream::Erase(StreamId id) {
  ASSIGN_OR_RETURN(const bool exists, Contains(id));
  if (!exists) return false;
  counters_.max_deleted_id = std::max(counters_.max_deleted_id, id);
  RETURN_IF_ERROR(RemoveAdjacent({&id, 1}));
  return true;
}

Status Stream::SetCounters(const StreamCounters& counters) {
  if (counters.entries_added < size())
    return Error(Code::kInvalidArgument, "a stream cannot have more entries than were added");
  if (counters.last_id < last_id()) {
    ASSIGN_OR_RETURN(const StreamId newest, NewestId());
    if (counters.last_id < newest)
      return Error(Code::kInvalidArgument, "a stream cannot have an entry above its last ID");
    trim_hint_ = kMinStreamId;
    if (index_ && counters.last_id < index_->tail_after()) RETURN_IF_ERROR(DropIndex());
  }
  counters_ = counters;
  return OkStatus();
}

// ---- trimming and removal of entries ------------------------------------------------------------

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
