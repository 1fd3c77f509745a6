// Changes the order of a sorted set, and splits and merges its buckets.
#include <algorithm>
#include <string>

#include "base/try.h"
#include "types/sorted_set/score_index.h"

namespace beachdb::types {
namespace {

// A rank costs a walk over half a bucket on average, while a split or merge rewrites a tree node.
constexpr std::uint64_t kFullBucket = 128;
constexpr std::uint64_t kFilledBucket = 96;  // Appends and merges fill a bucket up to this size.
constexpr std::uint64_t kSparseBucket = 16;
constexpr std::uint64_t kManyTopRemovals = 32;

// Returns the shortest prefix of `upper` that is greater than `lower`. REQUIRES: lower < upper.
std::string_view SeparatorOf(std::string_view lower, std::string_view upper) {
  const auto difference = std::mismatch(lower.begin(), lower.end(), upper.begin(), upper.end());
  return upper.substr(0, static_cast<std::size_t>(difference.second - upper.begin()) + 1);
}

}  // namespace

Status ScoreIndex::Insert(std::string_view key, std::string_view value) {
  RETURN_IF_ERROR(OpenTree());
  lookahead().NoteChange(key);
  RETURN_IF_ERROR(collection_.Put(RecordKey(key), value));
  RETURN_IF_ERROR(AddToBucket(key));
  if (collection_.metadata.count++ == 0 || key < lowest_) lowest_ = EdgeOf(key);
  if (key > highest_) highest_ = EdgeOf(key);
  return tree().count() > kFullBucket ? SplitBucket() : OkStatus();
}

Status ScoreIndex::AddToBucket(std::string_view key) {
  CountTree& tree = state_->tree;
  if (tree.empty()) return tree.InsertAfter({}, 1);
  RETURN_IF_ERROR(tree.SeekLabel(key));
  if (!tree.label().empty() && (key < lowest_ || key < tree.label())) {  // See invariant 3.
    if (tree.label() < lowest_) RETURN_IF_ERROR(tree.SetLabel(lowest_));
    return tree.InsertBefore({}, 1);
  }
  if (top_removals_ >= kManyTopRemovals && EdgeOf(key) > highest_) {  // See invariant 4.
    top_removals_ = 0;
    return tree.InsertAfter(EdgeOf(key), 1);
  }
  if (tree.count() >= kFilledBucket && EdgeOf(key) > highest_)
    return tree.InsertAfter(SeparatorOf(highest_, key), 1);
  return tree.SetCount(tree.count() + 1);
}

Status ScoreIndex::SplitBucket() {
  const std::uint64_t size = tree().count();
  const std::uint64_t middle = tree().rank() + size / 2;
  std::string lower;
  std::string label;
  RETURN_IF_ERROR(VisitRanks({middle - 1, middle + 1}, ScanOrder::kForward,
                             [&](std::string_view key) -> Result<bool> {
                               if (lower.empty()) {
                                 lower = key;
                               } else {
                                 label = SeparatorOf(lower, key);
                               }
                               return true;
                             }));
  RETURN_IF_ERROR(tree().SetCount(size / 2));
  return tree().InsertAfter(label, size - size / 2);
}

Status ScoreIndex::ShrinkBucket(std::uint64_t count) {
  CountTree& tree = state_->tree;
  collection_.metadata.count -= count;
  const std::uint64_t left = tree.count() - count;
  if (left == 0) return tree.Erase();
  RETURN_IF_ERROR(tree.SetCount(left));
  // The buckets at both ends are not merged, because pops will soon empty them.
  if (left >= kSparseBucket || tree.is_first() || tree.is_last()) return OkStatus();
  RETURN_IF_ERROR(tree.Previous());
  if (tree.is_first() || tree.count() + left > kFilledBucket) return OkStatus();
  RETURN_IF_ERROR(tree.SetCount(tree.count() + left));
  RETURN_IF_ERROR(tree.Next());
  return tree.Erase();
}

Status ScoreIndex::ShrinkBuckets(RankRange ranks) {
  for (std::uint64_t left = ranks.size(); left > 0;) {
    RETURN_IF_ERROR(tree().SeekRank(ranks.begin));
    std::uint64_t count = std::min(left, tree().rank() + tree().count() - ranks.begin);
    if (count == tree().count()) {
      ASSIGN_OR_RETURN(count, tree().EraseLeaves(left));
      collection_.metadata.count -= count;
    } else {
      RETURN_IF_ERROR(ShrinkBucket(count));
    }
    left -= count;
  }
  return OkStatus();
}

Status ScoreIndex::SetLowest(std::string_view key) {
  lowest_ = EdgeOf(key);
  RETURN_IF_ERROR(tree().SeekFirst());
  return tree().label().empty() ? tree().SetLabel(lowest_) : OkStatus();
}

Status ScoreIndex::FindLowest() {
  RETURN_IF_ERROR(tree().SeekFirst());
  std::string lowest;
  RETURN_IF_ERROR(VisitKeys(tree().label(), kEndOfSortKeys, ScanOrder::kForward,
                            [&](std::string_view key) -> Result<bool> {
                              lowest = EdgeOf(key);
                              return false;
                            }));
  if (lowest.empty()) return collection_.Damaged("it has fewer sort keys than its metadata counts");
  return SetLowest(lowest);
}

Status ScoreIndex::FindHighest(std::uint64_t count, ScanOrder order) {
  std::string highest;
  const SortKeyVisitor take = [&](std::string_view key) -> Result<bool> {
    highest = EdgeOf(key);
    return false;
  };
  const std::uint64_t size = collection_.metadata.count;
  const bool has_left_bucket = order == ScanOrder::kForward;
  RETURN_IF_ERROR(has_left_bucket ? VisitRanks({size - 1, size}, order, take)
                                  : VisitKeys({}, kEndOfSortKeys, order, take));
  if (highest.empty())
    return collection_.Damaged("it has fewer sort keys than its metadata counts");
  SetHighest(highest, has_left_bucket ? kManyTopRemovals : count);
  return OkStatus();
}

void ScoreIndex::SetHighest(std::string_view key, std::uint64_t removals) {
  highest_ = EdgeOf(key);
  top_removals_ = std::min(top_removals_ + removals, kManyTopRemovals);
}

Status ScoreIndex::Erase(std::string_view key) {
  RETURN_IF_ERROR(OpenTree());
  lookahead().NoteChange(key);
  RETURN_IF_ERROR(collection_.records().Delete(RecordKey(key)));
  RETURN_IF_ERROR(tree().SeekLabel(key));
  const bool may_be_lowest = tree().is_first() && EdgeOf(key) == lowest_;
  const bool may_be_highest = tree().is_last() && EdgeOf(key) == highest_;
  const ScanOrder search = tree().count() == 1 ? ScanOrder::kForward : ScanOrder::kReverse;
  RETURN_IF_ERROR(ShrinkBucket(1));
  if (may_be_lowest) RETURN_IF_ERROR(FindLowest());
  return may_be_highest ? FindHighest(1, search) : OkStatus();
}

// The scan stays within one bucket, because many tombstones may follow it; see invariants 3 and 4.
Status ScoreIndex::VisitPopped(RankRange ranks, ScanOrder order, std::uint64_t rest,
                               const SortKeyVisitor& visit) {
  std::uint64_t left = ranks.size();
  lookahead().BeginPop(order, left);
  if (lookahead().size() >= left + std::min<std::uint64_t>(rest, 1)) {
    for (; left > 0; --left) RETURN_IF_ERROR(visit(lookahead().TakeFront()));
    return OkStatus();
  }
  lookahead().Clear();
  const std::uint64_t more = std::min(rest, lookahead().wanted());
  order == ScanOrder::kForward ? ranks.end += more : ranks.begin -= more;
  return VisitRanks(ranks, order, [&](std::string_view key) -> Result<bool> {
    if (left == 0) return lookahead().Append(key);
    --left;
    return visit(key);
  });
}

Status ScoreIndex::EraseRanks(RankRange ranks, ScanOrder order, const SortKeyVisitor& visit) {
  RETURN_IF_ERROR(OpenTree());
  RETURN_IF_ERROR(tree().SeekRank(ranks.begin));
  const bool erases_lowest = ranks.begin == 0;
  const bool erases_highest = ranks.end == collection_.metadata.count;
  const bool starts_bucket = ranks.begin == tree().rank();
  const SortKeyVisitor erase = [&](std::string_view key) -> Result<bool> {
    RETURN_IF_ERROR(visit(key));
    RETURN_IF_ERROR(collection_.records().Delete(RecordKey(key)));
    return true;
  };
  std::string_view next;  // the new lowest or highest key, if a pop has already read it
  if (order == ScanOrder::kForward ? erases_lowest : erases_highest) {
    const std::uint64_t rest = order == ScanOrder::kForward
                                   ? tree().count() - std::min(tree().count(), ranks.end)
                                   : ranks.begin - tree().rank();
    RETURN_IF_ERROR(VisitPopped(ranks, order, rest, erase));
    if (rest > 0) next = lookahead().front();
  } else {
    lookahead().Clear();
    RETURN_IF_ERROR(VisitRanks(ranks, order, erase));
  }
  RETURN_IF_ERROR(ShrinkBuckets(ranks));
  if (erases_lowest) return next.empty() ? FindLowest() : SetLowest(next);
  if (!erases_highest) return OkStatus();
  if (next.empty())
    return FindHighest(ranks.size(), starts_bucket ? ScanOrder::kForward : ScanOrder::kReverse);
  SetHighest(next, ranks.size());
  return OkStatus();
}

Result<ScoreIndex::CodeRange> ScoreIndex::EraseAsRange(RankRange ranks) {
  RETURN_IF_ERROR(OpenTree());
  lookahead().Clear();
  std::string first;
  std::string last;
  const auto read = [this](std::uint64_t rank, std::string& out) {
    return VisitRanks({rank, rank + 1}, ScanOrder::kForward, [&out](std::string_view key) {
      out = key;
      return false;
    });
  };
  RETURN_IF_ERROR(read(ranks.begin, first));
  RETURN_IF_ERROR(read(ranks.end - 1, last));
  // The last key is deleted separately, because a key of the maximum size has no valid successor.
  RETURN_IF_ERROR(collection_.records().DeleteRange(RecordKey(first), RecordKey(last)));
  RETURN_IF_ERROR(collection_.records().Delete(RecordKey(last)));
  const bool erases_highest = ranks.end == collection_.metadata.count;
  RETURN_IF_ERROR(ShrinkBuckets(ranks));
  if (ranks.begin == 0) RETURN_IF_ERROR(FindLowest());
  // A forward scan of the last bucket ends before it reaches the deleted keys.
  if (erases_highest) RETURN_IF_ERROR(FindHighest(ranks.size(), ScanOrder::kForward));
  return CodeRange{ReadBigEndian(first), ReadBigEndian(last)};
}

}  // namespace beachdb::types
