#include "types/stream/stream_index.h"

#include <algorithm>

#include "base/coding.h"
#include "base/try.h"

namespace beachdb::types {
namespace {

std::string SegmentKey(const Collection& collection, StreamId end) {
  return WithStreamId(collection.KeyOf(Part::kTreeNodes), end);
}

Status PutSegment(Collection& collection, StreamId end, std::uint64_t count) {
  std::string value;
  PutVarint64(value, count);
  return collection.Put(SegmentKey(collection, end), value);
}

Error WrongSegments(const Collection& collection) {
  return collection.Damaged("its index contradicts its entries");
}

}  // namespace

void StreamIndex::Encode(std::string& out) const {
  PutStreamId(out, head_end_);
  PutStreamId(out, tail_after_);
  PutVarint64(out, recorded_entries_);
  PutVarint64(out, tail_entries_);
}

bool StreamIndex::Decode(std::string_view& in, std::uint64_t size) {
  return GetStreamId(in, head_end_) && GetStreamId(in, tail_after_) &&
         GetVarint64(in, recorded_entries_) && GetVarint64(in, tail_entries_) &&
         head_end_ <= tail_after_ && recorded_entries_ <= size &&
         tail_entries_ <= size - recorded_entries_;
}

Status StreamIndex::VisitRecords(const Collection& collection, StreamId from,
                                 const RecordVisitor& visit) const {
  if (head_end_ == tail_after_) return OkStatus();
  const IdRecords set{
      collection.KeyOf(Part::kTreeNodes), UINT64_MAX, {head_end_.Next(), tail_after_}};
  return ScanIds(collection, set, {from}, ScanOrder::kForward,
                 [&](StreamId end, std::string_view value) -> Result<bool> {
                   std::uint64_t count = 0;
                   if (!GetVarint64(value, count) || !value.empty() || count > recorded_entries_)
                     return collection.Damaged("a record of its index is malformed");
                   return visit(end, count);
                 });
}

Status StreamIndex::Visit(const Collection& collection, const Visitor& visit) const {
  const std::uint64_t tail_rank = collection.metadata.count - tail_entries_;
  StreamSegment segment{{kMinStreamId, head_end_}, 0, tail_rank - recorded_entries_};
  ASSIGN_OR_RETURN(bool wants_more, visit(segment));
  if (!wants_more) return OkStatus();
  RETURN_IF_ERROR(VisitRecords(
      collection, kMinStreamId, [&](StreamId end, std::uint64_t count) -> Result<bool> {
        segment = {{segment.ids.to.Next(), end}, segment.rank + segment.count, count};
        ASSIGN_OR_RETURN(wants_more, visit(segment));
        return wants_more;
      }));
  if (!wants_more) return OkStatus();
  if (segment.ids.to != tail_after_ || segment.rank + segment.count != tail_rank)
    return WrongSegments(collection);
  if (tail_after_ != kMaxStreamId)
    RETURN_IF_ERROR(visit({{tail_after_.Next(), kMaxStreamId}, tail_rank, tail_entries_}));
  return OkStatus();
}

Status StreamIndex::NoteAppended(Collection& collection, StreamId id,
                                 std::uint64_t segment_entries) {
  if (++tail_entries_ < segment_entries) return OkStatus();
  RETURN_IF_ERROR(PutSegment(collection, id, tail_entries_));
  tail_after_ = id;
  recorded_entries_ += tail_entries_;
  tail_entries_ = 0;
  return OkStatus();
}

Status StreamIndex::NoteErased(Collection& collection, std::span<const StreamId> ids) {
  const auto take_up_to = [&ids](StreamId end) {
    const auto taken =
        static_cast<std::size_t>(std::upper_bound(ids.begin(), ids.end(), end) - ids.begin());
    ids = ids.subspan(taken);
    return taken;
  };
  const auto needs_record = [&] { return !ids.empty() && ids.front() <= tail_after_; };
  take_up_to(head_end_);
  if (needs_record()) {
    RETURN_IF_ERROR(VisitRecords(collection, ids.front(),
                                 [&](StreamId end, std::uint64_t count) -> Result<bool> {
                                   const std::size_t erased = take_up_to(end);
                                   if (erased > count) return WrongSegments(collection);
                                   if (erased > 0)
                                     RETURN_IF_ERROR(PutSegment(collection, end, count - erased));
                                   recorded_entries_ -= erased;
                                   return needs_record();
                                 }));
  }
  if (needs_record() || ids.size() > tail_entries_) return WrongSegments(collection);
  tail_entries_ -= ids.size();
  return OkStatus();
}

Status StreamIndex::NoteTrimmed(const Collection& collection, StreamRange remaining) {
  if (remaining.from <= head_end_) return OkStatus();
  if (remaining.from > tail_after_) {
    RETURN_IF_ERROR(DeleteRecords(collection));
    *this = StreamIndex(remaining.to);
    return OkStatus();
  }
  RETURN_IF_ERROR(VisitRecords(
      collection, kMinStreamId, [&](StreamId end, std::uint64_t count) -> Result<bool> {
        RETURN_IF_ERROR(collection.records().Delete(SegmentKey(collection, end)));
        head_end_ = end;
        recorded_entries_ -= count;
        return end < remaining.from;
      }));
  return remaining.from <= head_end_ ? OkStatus() : WrongSegments(collection);
}

Status StreamIndex::DeleteRecords(const Collection& collection) const {
  if (head_end_ == tail_after_) return OkStatus();
  return collection.records().DeleteRange(collection.KeyOf(Part::kTreeNodes),
                                          collection.EndOf(Part::kTreeNodes));
}

}  // namespace beachdb::types
