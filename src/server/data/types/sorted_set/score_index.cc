#include "types/sorted_set/score_index.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/coding.h"
#include "base/try.h"
#include "types/sorted_set/deferred_removal.h"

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

Status ScoreIndex::Open() {
  std::string_view in = collection_.metadata.payload;
  if (in.empty() && collection_.metadata.count == 0) return OkStatus();
  in.remove_prefix(std::min(in.size(), DeferredRemoval::SizeIn(collection_.metadata)));
  std::string_view lowest;
  std::string_view highest;
  if (!GetLengthPrefixed(in, lowest) || !GetLengthPrefixed(in, highest) ||
      !GetVarint64(in, top_removals_) || lowest.size() < kScoreSize ||
      highest.size() < kScoreSize || highest >= kEndOfSortKeys)
    return collection_.Damaged("the bounds in its metadata are malformed");
  lowest_ = lowest;
  highest_ = highest;
  root_size_ = in.size();
  return OkStatus();
}

Status ScoreIndex::OpenTree() {
  if (state_ != nullptr) return OkStatus();
  // A body never changes its type, so its state has this class.
  if (BodyCache* const cache = collection_.records().body_cache())
    state_.reset(static_cast<State*>(cache->Take(collection_.metadata.id).release()));
  if (state_ != nullptr) {
    tree().Attach(collection_);
  } else {
    std::string_view root = collection_.metadata.payload;
    root.remove_prefix(root.size() - root_size_);
    ASSIGN_OR_RETURN(CountTree opened,
                     CountTree::Open(collection_, root, CountTree::Labels::kOrdered));
    state_ = std::make_unique<State>(std::move(opened));
  }
  if (tree().total() == collection_.metadata.count) return OkStatus();
  return collection_.Damaged("the count in its metadata differs from its count tree");
}

void ScoreIndex::ShareTree() {
  if (state_ == nullptr || !collection_.records().is_snapshot()) return;
  if (BodyCache* const cache = collection_.records().body_cache())
    cache->Put(collection_.metadata.id, std::move(state_));
}

void ScoreIndex::Flush() {
  if (state_ == nullptr) return;
  std::string& payload = collection_.metadata.payload;
  payload.resize(DeferredRemoval::SizeIn(collection_.metadata));
  PutLengthPrefixed(payload, lowest_);
  PutLengthPrefixed(payload, highest_);
  PutVarint64(payload, top_removals_);
  const std::size_t root_offset = payload.size();
  tree().EncodeRoot(payload);
  root_size_ = payload.size() - root_offset;
  if (BodyCache* const cache = collection_.records().body_cache())
    cache->Put(collection_.metadata.id, std::move(state_));
}

PartKey ScoreIndex::RecordKey(std::string_view key) const {
  return {collection_.metadata.id, Part::kScores, key};
}

std::string ScoreIndex::UpperBound() const {
  if (highest_.size() < kMaxEdgeSize) return highest_ + '\0';
  std::string bound = highest_.substr(0, highest_.find_last_not_of('\xff') + 1);
  bound.back() = static_cast<char>(static_cast<unsigned char>(bound.back()) + 1);
  return bound;
}

std::optional<std::uint64_t> ScoreIndex::CommonScoreCode() const {
  const std::uint64_t code = ReadBigEndian(lowest_);
  return code == ReadBigEndian(highest_) ? std::optional(code) : std::nullopt;
}

template <typename Visitor>
Status ScoreIndex::ScanKeys(std::string_view from, std::string_view to, ScanOrder order,
                            std::uint64_t& skips, const Visitor& visit) const {
  const std::string upper_bound = UpperBound();
  from = std::max<std::string_view>(from, lowest_);
  to = std::min<std::string_view>(to, upper_bound);
  if (from >= to) return OkStatus();
  return collection_.records().ScanAfter(RecordKey(from), RecordKey(to), order, skips,
                                         [&](const Record& record) -> Result<bool> {
                                           if (record.key.size() < kPartPrefixSize + kScoreSize)
                                             return collection_.Damaged("a sort key has no score");
                                           return visit(record.key.substr(kPartPrefixSize));
                                         });
}

Status ScoreIndex::VisitKeys(std::string_view from, std::string_view to, ScanOrder order,
                             const SortKeyVisitor& visit) const {
  std::uint64_t skips = 0;
  return ScanKeys(from, to, order, skips, visit);
}

Result<bool> ScoreIndex::Contains(std::string_view key) const {
  if (!MayContain(key)) return false;
  std::string value;
  return collection_.records().Get(RecordKey(key), value);
}

Result<std::uint64_t> ScoreIndex::CountBelow(std::string_view key) {
  if (key <= lowest_) return std::uint64_t{0};
  if (EdgeOf(key) > highest_) return collection_.metadata.count;
  RETURN_IF_ERROR(OpenTree());
  RETURN_IF_ERROR(tree().SeekLabel(key));
  // The scan must not go beyond the bucket's last key, because many tombstones may follow it.
  std::uint64_t below = tree().rank() + tree().count() - 1;
  std::uint64_t skips = tree().count() - 1;
  RETURN_IF_ERROR(ScanKeys(tree().label(), key, ScanOrder::kForward, skips,
                           [&](std::string_view /*key*/) -> Result<bool> {
                             ++below;
                             return false;
                           }));
  below -= skips;
  ShareTree();
  return below;
}

Status ScoreIndex::VisitRanks(RankRange ranks, ScanOrder order, const SortKeyVisitor& visit) {
  const bool is_at_edge =
      order == ScanOrder::kForward ? ranks.begin == 0 : ranks.end == collection_.metadata.count;
  const std::string& edge = order == ScanOrder::kForward ? lowest_ : highest_;
  if (is_at_edge && ranks.size() == 1 && edge.size() < kMaxEdgeSize) {
    RETURN_IF_ERROR(visit(edge));
    return OkStatus();
  }
  std::string_view from;
  std::string_view to = kEndOfSortKeys;
  std::uint64_t skips = 0;
  // A scan from either end needs no tree, unless the key in the metadata is cut.
  if (order == ScanOrder::kForward && (!is_at_edge || edge.size() == kMaxEdgeSize)) {
    RETURN_IF_ERROR(OpenTree());
    RETURN_IF_ERROR(tree().SeekRank(ranks.begin));
    from = tree().label();
    skips = ranks.begin - tree().rank();
  } else if (!is_at_edge) {
    RETURN_IF_ERROR(OpenTree());
    RETURN_IF_ERROR(tree().SeekRank(ranks.end - 1));
    to = tree().NextLabel().value_or(kEndOfSortKeys);
    skips = tree().rank() + tree().count() - ranks.end;
  }
  std::uint64_t left = ranks.size();
  RETURN_IF_ERROR(ScanKeys(from, to, order, skips, [&](std::string_view key) -> Result<bool> {
    ASSIGN_OR_RETURN(const bool wants_more, visit(key));
    left = wants_more ? left - 1 : 0;
    return left > 0;
  }));
  ShareTree();
  if (left == 0) return OkStatus();
  return collection_.Damaged("it has fewer sort keys than its metadata counts");
}

Result<std::string> ScoreIndex::FirstKey(std::string_view from, std::string_view to,
                                         ScanOrder order) const {
  std::string first;
  RETURN_IF_ERROR(VisitKeys(from, to, order, [&](std::string_view key) {
    first = key;
    return false;
  }));
  return first;
}

Result<std::string> ScoreIndex::KeyAt(std::uint64_t rank) {
  std::string found;
  RETURN_IF_ERROR(VisitRanks({rank, rank + 1}, ScanOrder::kForward, [&](std::string_view key) {
    found = key;
    return false;
  }));
  return found;
}

Status ScoreIndex::ReadValue(std::string_view key, std::string& value) const {
  ASSIGN_OR_RETURN(const bool exists, collection_.records().Get(RecordKey(key), value));
  return exists ? OkStatus() : collection_.Damaged("a sort key is missing");
}

Status ScoreIndex::Check(const SortKeyVisitor& visit) {
  RETURN_IF_ERROR(OpenTree());
  RETURN_IF_ERROR(tree().Check());
  std::uint64_t rank = 0;
  RETURN_IF_ERROR(collection_.records().Scan(
      collection_.KeyOf(Part::kScores), collection_.EndOf(Part::kScores), ScanOrder::kForward,
      [&](const Record& record) -> Result<bool> {
        const std::string_view key = record.key.substr(kPartPrefixSize);
        const bool may_have_value = collection_.metadata.has(kLongNames) && MayBePlacedKey(key);
        if (key.size() < kScoreSize || !(record.value.empty() || may_have_value))
          return collection_.Damaged("the record of a sort key is malformed");
        RETURN_IF_ERROR(tree().SeekRank(rank));
        if (key < tree().label() || key >= tree().NextLabel().value_or(kEndOfSortKeys))
          return collection_.Damaged("a bucket of its count tree has a wrong count");
        if ((rank == 0 && EdgeOf(key) != lowest_) ||
            (rank + 1 == tree().total() && EdgeOf(key) != highest_))
          return collection_.Damaged("its metadata has a wrong lowest or highest key");
        ++rank;
        return visit(key);
      }));
  if (rank == tree().total()) return OkStatus();
  return collection_.Damaged("it has fewer sort keys than its metadata counts");
}

// ---- changes, which also split and merge buckets ------------------------------------------------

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
  // Descending keys, as in a snapshot of Redis, fill their buckets like ascending ones.
  if (tree.count() >= kFilledBucket && key < lowest_) {
    RETURN_IF_ERROR(tree.SetLabel(SeparatorOf(key, lowest_)));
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
  ASSIGN_OR_RETURN(const std::string lowest,
                   FirstKey(tree().label(), kEndOfSortKeys, ScanOrder::kForward));
  if (lowest.empty()) return collection_.Damaged("it has fewer sort keys than its metadata counts");
  return SetLowest(lowest);
}

Status ScoreIndex::FindHighest(std::uint64_t count, ScanOrder order) {
  const std::uint64_t size = collection_.metadata.count;
  const bool has_left_bucket = order == ScanOrder::kForward;
  ASSIGN_OR_RETURN(const std::string highest,
                   has_left_bucket ? KeyAt(size - 1) : FirstKey({}, kEndOfSortKeys, order));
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
  ASSIGN_OR_RETURN(const std::string first, KeyAt(ranks.begin));
  ASSIGN_OR_RETURN(const std::string last, KeyAt(ranks.end - 1));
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
