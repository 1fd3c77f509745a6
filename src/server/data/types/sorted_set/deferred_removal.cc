// Removes a large range of a sorted set at once, and deletes its member records in later steps.
#include "types/sorted_set/deferred_removal.h"

#include <algorithm>
#include <string>

#include "base/coding.h"
#include "base/try.h"
#include "types/member_records.h"
#include "types/sorted_set/placed_keys.h"
#include "types/sorted_set/sorted_set.h"

namespace beachdb::types {

Result<DeferredRemoval> DeferredRemoval::Of(const Collection& collection) {
  DeferredRemoval state;
  if (!collection.metadata.has(kDeferredRemoval)) return state;
  std::string_view in = collection.metadata.payload;
  if (collection.has_body() && GetFixed64(in, state.lowest_code) &&
      GetFixed64(in, state.highest_code) && GetFixed64(in, state.cursor) &&
      GetFixed64(in, state.cursors_left) && state.lowest_code <= state.highest_code &&
      state.highest_code < UINT64_MAX && state.cursor < kCursors && state.cursors_left > 0 &&
      state.cursors_left <= kCursors)
    return state;
  return collection.Damaged("the state of its deferred removal is malformed");
}

void DeferredRemoval::StoreIn(Metadata& metadata) const {
  std::string bytes;
  if (cursors_left > 0) {
    for (const std::uint64_t number : {lowest_code, highest_code, cursor, cursors_left})
      PutFixed64(bytes, number);
  }
  metadata.payload.replace(0, SizeIn(metadata), bytes);
  metadata.Set(kDeferredRemoval, cursors_left > 0);
}

// A cleanup reads all member records, so a removal is deferred only if it would delay other writers
// for several milliseconds.
Result<bool> SortedSet::ShouldDefer(RankRange ranks) {
  constexpr std::uint64_t kFewMembers = 256;
  constexpr std::uint64_t kManyMembers = 4096;
  constexpr std::uint64_t kManyBytes = 1u << 20;
  if (ranks.size() <= kFewMembers) return false;
  if (ranks.size() > kManyMembers) return true;
  ASSIGN_OR_RETURN(ScoreIndex* const index, Index());
  std::uint64_t bytes = 0;
  RETURN_IF_ERROR(index->VisitRanks(ranks, ScanOrder::kForward, [&](std::string_view key) {
    bytes += key.size();
    return bytes <= kManyBytes;
  }));
  return bytes > kManyBytes;
}

Status SortedSet::RemoveDeferred(RankRange ranks) {
  ASSIGN_OR_RETURN(DeferredRemoval state, DeferredRemoval::Of(collection_));
  ASSIGN_OR_RETURN(ScoreIndex* const index, Index());
  ASSIGN_OR_RETURN(const ScoreIndex::CodeRange codes, index->EraseAsRange(ranks));
  state.lowest_code = std::min(state.lowest_code, codes.lowest);
  state.highest_code = std::max(state.highest_code, codes.highest);
  // A running cleanup continues from its position, so that frequent removals cannot starve the
  // records with high hashes.
  state.cursors_left = DeferredRemoval::kCursors;
  state.StoreIn(collection_.metadata);
  return collection_.ScheduleCleanup(0);
}

Result<bool> SortedSet::IsStale(std::string_view member, double score) const {
  if (!collection_.metadata.has(kDeferredRemoval)) return false;
  ASSIGN_OR_RETURN(const DeferredRemoval state, DeferredRemoval::Of(collection_));
  if (!state.Covers(CodeOfScore(score))) return false;
  ASSIGN_OR_RETURN(ScoreIndex* const index, Index());
  ASSIGN_OR_RETURN(const bool is_indexed,
                   PlacedKeys(collection_, *index).Contains(CodeOfScore(score), member));
  return !is_indexed;
}

Status SortedSet::DeleteStaleRecords() {
  // The costs are close to the work that the server counts. A lookup may also load a block.
  constexpr std::uint64_t kStepCost = 768u << 10;
  constexpr std::uint64_t kRecordCost = 160;
  constexpr std::uint64_t kLookupCost = 2048;
  constexpr std::uint64_t kSeekCost = 2048;
  // A page is never left unfinished, so it must be small enough for the longest names.
  const std::uint64_t page_size = collection_.metadata.has(kLongNames) ? 1 : 64;

  ASSIGN_OR_RETURN(DeferredRemoval state, DeferredRemoval::Of(collection_));
  // Usually no member has a score in the removed range, and then no record needs a lookup.
  ASSIGN_OR_RETURN(const RankRange covered,
                   RanksOf({SortKey(state.lowest_code), SortKey(state.highest_code + 1)}));
  std::uint64_t cost = 0;
  std::uint64_t deleted = 0;
  const ScoreVisitor delete_if_stale = [&](std::string_view member, double score) -> Result<bool> {
    cost += kRecordCost + member.size();
    if (!state.Covers(CodeOfScore(score))) return true;
    if (covered.size() > 0) {
      if (index_->MayContain(SortKey(CodeOfScore(score), member))) cost += kLookupCost;
      ASSIGN_OR_RETURN(const bool is_stale, IsStale(member, score));
      if (!is_stale) return true;
    }
    cost += kRecordCost + member.size();
    ++deleted;
    RETURN_IF_ERROR(DeleteMemberAt(collection_, MemberKey(collection_, member)));
    return true;
  };
  for (; state.cursors_left > 0 && cost < kStepCost; cost += kSeekCost) {
    ASSIGN_OR_RETURN(const std::uint64_t next,
                     ScanRecords(state.cursor, page_size, delete_if_stale));
    const std::uint64_t passed = (next == 0 ? DeferredRemoval::kCursors : next) - state.cursor;
    state.cursors_left -= std::min(state.cursors_left, passed);
    state.cursor = next;
  }
  state.StoreIn(collection_.metadata);
  if (state.cursors_left == 0) return OkStatus();
  // The sweeper runs each request once in a round. A fruitful step asks for several steps, with
  // different times in the past, so that the cleanup keeps up with clients that add members.
  constexpr std::uint64_t kManyDeletions = 128;
  constexpr std::uint64_t kStepsPerRoundMax = 4;
  const std::uint64_t steps = deleted >= kManyDeletions ? kStepsPerRoundMax : 1;
  for (std::uint64_t due_ms = 0; due_ms < steps; ++due_ms)
    RETURN_IF_ERROR(collection_.ScheduleCleanup(due_ms));
  return OkStatus();
}

Result<std::uint64_t> SortedSet::CountStaleRecords() const {
  ASSIGN_OR_RETURN(const DeferredRemoval state, DeferredRemoval::Of(collection_));
  if (state.cursors_left == 0) return std::uint64_t{0};
  const auto count_from = [this](std::uint64_t cursor) -> Result<std::uint64_t> {
    std::uint64_t count = 0;
    RETURN_IF_ERROR(
        ScanRecords(cursor, UINT64_MAX, [&](std::string_view member, double score) -> Result<bool> {
          ASSIGN_OR_RETURN(const bool is_stale, IsStale(member, score));
          count += is_stale ? 1 : 0;
          return true;
        }));
    return count;
  };
  const std::uint64_t end = state.cursor + state.cursors_left;
  ASSIGN_OR_RETURN(const std::uint64_t from_cursor, count_from(state.cursor));
  ASSIGN_OR_RETURN(const std::uint64_t from_end, count_from(end % DeferredRemoval::kCursors));
  if (end < DeferredRemoval::kCursors) return from_cursor - from_end;
  ASSIGN_OR_RETURN(const std::uint64_t all, count_from(0));
  return from_cursor + all - from_end;
}

}  // namespace beachdb::types
