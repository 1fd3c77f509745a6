#include "types/stream/pending_summary.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"

namespace beachdb::types {

void PendingSummary::Encode(std::string& out) const {
  if (count == 0) return PutVarint64(out, 0);
  PutVarints(out, count, bounds.from.ms, bounds.from.sequence, bounds.to.ms, bounds.to.sequence,
             2 * removals + (lowest_is_pending ? 1 : 0));
}

bool PendingSummary::Decode(std::string_view& in) {
  if (!GetVarint64(in, count)) return false;
  if (count == 0) return true;
  std::uint64_t state = 0;
  if (!GetStreamId(in, bounds.from) || !GetStreamId(in, bounds.to) || !GetVarint64(in, state))
    return false;
  removals = state / 2;
  lowest_is_pending = state % 2 == 1;
  return true;
}

void PendingSummary::NoteAdded(StreamId id) {
  if (count == 0) *this = {0, {id, id}};
  ++count;
  bounds.to = std::max(bounds.to, id);
  if (id > bounds.from) return;
  bounds.from = id;
  lowest_is_pending = true;
}

Status PendingSummary::NoteRemoved(const Collection& collection, StreamId id) {
  if (count == 0) return collection.Damaged("a pending entry is not counted");
  --count;
  ++removals;
  if (id == bounds.from) lowest_is_pending = false;
  return OkStatus();
}

bool PendingSummary::has_stale_lower_bound() const {
  constexpr std::uint64_t kRemovalsPerSeek = 32;
  return !lowest_is_pending && removals >= kRemovalsPerSeek;
}

Status PendingSummary::RaiseLowerBound(const Collection& collection, std::string prefix) {
  return ScanIds(collection, {std::move(prefix), count, bounds}, {}, ScanOrder::kForward,
                 [this](StreamId id, std::string_view) -> Result<bool> {
                   *this = {count, {id, bounds.to}, true, 0};
                   return false;
                 });
}

}  // namespace beachdb::types
