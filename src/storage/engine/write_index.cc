#include "engine/write_index.h"

#include <iterator>

namespace beachdb {

// If an allocation fails, the next call adds the same operations again, which changes no result.
void WriteIndex::CatchUp(std::string_view batch) {
  if (batch.size() == bytes_) return;
  const std::string& copy = copies_.emplace_front(batch.substr(bytes_));
  const std::size_t ranges = all_ranges_.size();
  Seqno number = count_;
  for (const char* next = copy.data(); next != copy.data() + copy.size();) {
    const BatchOp op = TakeBatchOp(next);
    ++number;
    if (op.kind == Kind::kDeleteRange) {
      all_ranges_.push_back({op.key, op.value, number});
    } else {
      versions_.emplace_hint(versions_.end(), Place{op.key, number}, op);
    }
  }
  if (all_ranges_.size() != ranges) {
    ranges_ = RangeSet(all_ranges_, ranges_.has_value() ? &*ranges_ : nullptr);
  }
  bytes_ = batch.size();
  count_ = number;
}

BatchOp WriteIndex::Effective(Versions::const_iterator version, Seqno visible) const {
  const auto& [place, op] = *version;
  if (!ranges_.has_value() || ranges_->Covering(op.key, visible) < place.number) return op;
  return {Kind::kDelete, op.key, {}};
}

std::optional<BatchOp> WriteIndex::At(std::string_view key, Seqno visible) const {
  const auto found = versions_.lower_bound({key, visible});
  if (found != versions_.end() && found->first.key == key) return Effective(found, visible);
  if (!ranges_.has_value() || ranges_->Covering(key, visible) == 0) return std::nullopt;
  return BatchOp{Kind::kDelete, key, {}};
}

std::optional<BatchOp> WriteIndex::FirstVisible(Versions::const_iterator from,
                                                Seqno visible) const {
  while (from != versions_.end() && from->first.number > visible) ++from;
  if (from == versions_.end()) return std::nullopt;
  return Effective(from, visible);
}

std::optional<BatchOp> WriteIndex::FirstFrom(std::string_view key, Seqno visible) const {
  return FirstVisible(versions_.lower_bound({key, visible}), visible);
}

std::optional<BatchOp> WriteIndex::FirstAfter(std::string_view key, Seqno visible) const {
  return FirstVisible(versions_.lower_bound({key, 0}), visible);
}

std::optional<BatchOp> WriteIndex::LastBefore(std::string_view key, Seqno visible) const {
  auto after = key.empty() ? versions_.end() : versions_.lower_bound({key, kMaxSeqno});
  while (after != versions_.begin() && std::prev(after)->first.number > visible) --after;
  if (after == versions_.begin()) return std::nullopt;
  return Effective(versions_.lower_bound({std::prev(after)->first.key, visible}), visible);
}

}  // namespace beachdb
