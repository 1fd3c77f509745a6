// Reads the order of a sorted set.
#include "types/sorted_set/score_index.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "base/try.h"
#include "types/sorted_set/deferred_removal.h"

namespace beachdb::types {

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

std::string ScoreIndex::RecordKey(std::string_view key) const {
  std::string record_key = collection_.KeyOf(Part::kScores);
  record_key += key;
  return record_key;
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

Status ScoreIndex::VisitKeys(std::string_view from, std::string_view to, ScanOrder order,
                             const SortKeyVisitor& visit) const {
  const std::string upper_bound = UpperBound();
  from = std::max<std::string_view>(from, lowest_);
  to = std::min<std::string_view>(to, upper_bound);
  if (from >= to) return OkStatus();
  return collection_.records().Scan(RecordKey(from), RecordKey(to), order,
                                    [&](const Record& record) -> Result<bool> {
                                      if (record.key.size() < kPartPrefixSize + kScoreSize)
                                        return collection_.Damaged("a sort key has no score");
                                      return visit(record.key.substr(kPartPrefixSize));
                                    });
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
  std::uint64_t below = 0;
  const std::uint64_t bucket_size = tree().count();
  RETURN_IF_ERROR(
      VisitKeys(tree().label(), key, ScanOrder::kForward,
                [&](std::string_view /*key*/) -> Result<bool> { return ++below < bucket_size; }));
  return tree().rank() + below;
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
  RETURN_IF_ERROR(VisitKeys(from, to, order, [&](std::string_view key) -> Result<bool> {
    if (skips > 0) {
      --skips;
      return true;
    }
    ASSIGN_OR_RETURN(const bool wants_more, visit(key));
    left = wants_more ? left - 1 : 0;
    return left > 0;
  }));
  if (left == 0) return OkStatus();
  return collection_.Damaged("it has fewer sort keys than its metadata counts");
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

}  // namespace beachdb::types
