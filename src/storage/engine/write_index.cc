#include "engine/write_index.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "base/coding.h"
#include "beachdb/options.h"

namespace beachdb {
namespace {

std::size_t SizeInBatch(const BatchOp& op) {
  const auto with_length = [](std::string_view bytes) {
    return static_cast<std::size_t>(VarintLength(bytes.size())) + bytes.size();
  };
  return 1 + with_length(op.key) + (op.kind == Kind::kDelete ? 0 : with_length(op.value));
}

}  // namespace

void WriteIndex::Add(const BatchOp& op) {
  if (op.kind == Kind::kDeleteRange) {
    ranges_.push_back({bounds_.emplace_front(op.key), bounds_.emplace_front(op.value), count_ + 1});
  } else {
    // The versions are created first, so that a failed allocation leaves no key without one.
    std::forward_list<Version> versions;
    versions.push_front({count_ + 1, op.kind, std::string(op.value)});
    auto& kept = keys_.try_emplace(keys_.end(), std::string(op.key))->second;
    if (!kept.empty()) bytes_ -= SizeInBatch({kept.front().kind, op.key, kept.front().value});
    kept.splice_after(kept.before_begin(), versions);
    for (auto newer = kept.begin(); std::next(newer) != kept.end();) {
      if (IsPinned(std::next(newer)->number, newer->number)) {
        ++newer;
      } else {
        kept.erase_after(newer);
      }
    }
  }
  ++count_;
  bytes_ += SizeInBatch(op);
}

void WriteIndex::SortRanges() {
  if (sorted_count_ == ranges_.size()) return;
  sorted_ranges_ = RangeSet(ranges_, sorted_ranges_.has_value() ? &*sorted_ranges_ : nullptr);
  sorted_count_ = ranges_.size();
}

bool WriteIndex::Extend(std::string_view key, std::string_view suffix) {
  const auto found = keys_.find(key);
  if (found == keys_.end()) return false;
  Version& put = found->second.front();
  if (put.kind == Kind::kDelete || Covering(key, count_) > put.number ||
      IsPinned(put.number, kMaxSeqno) || put.value.size() + suffix.size() > kMaxValueSize ||
      kBatchHeaderSize + bytes_ + BatchOpSizeMax(key, suffix) > kMaxBatchSize) {
    return false;
  }
  const std::size_t before = SizeInBatch({put.kind, key, put.value});
  put.value.append(suffix);
  put.number = ++count_;
  bytes_ += SizeInBatch({put.kind, key, put.value}) - before;
  return true;
}

std::shared_ptr<const Seqno> WriteIndex::Pin() {
  std::weak_ptr<const Seqno>& known = pins_[count_];
  std::shared_ptr<const Seqno> pin = known.lock();
  if (pin == nullptr) known = pin = std::make_shared<const Seqno>(count_);
  return pin;
}

bool WriteIndex::IsPinned(Seqno first, Seqno end) {
  auto pin = pins_.lower_bound(first);
  while (pin != pins_.end() && pin->second.expired()) pin = pins_.erase(pin);
  return pin != pins_.end() && pin->first < end;
}

WriteBatch WriteIndex::ToBatch() const {
  std::vector<std::pair<Seqno, BatchOp>> numbered;
  numbered.reserve(keys_.size() + ranges_.size());
  for (const auto& [key, versions] : keys_) {
    const Version& newest = versions.front();
    numbered.emplace_back(newest.number, BatchOp{newest.kind, key, newest.value});
  }
  for (const RangeTombstone& range : ranges_) {
    numbered.emplace_back(range.seqno, BatchOp{Kind::kDeleteRange, range.begin, range.end});
  }
  std::sort(numbered.begin(), numbered.end(),
            [](const auto& a, const auto& b) { return a.first < b.first; });
  std::string batch;
  batch.reserve(kBatchHeaderSize + bytes_);
  PutFixed32(batch, static_cast<std::uint32_t>(numbered.size()));
  for (const auto& [number, op] : numbered) EncodeBatchOp(batch, op);
  CHECK(batch.size() == kBatchHeaderSize + bytes_);
  return WriteBatch::FromBytes(std::move(batch)).value();
}

std::optional<BatchOp> WriteIndex::Newest(std::string_view key) const {
  if (const auto found = keys_.find(key); found != keys_.end()) return At(found, count_);
  if (Covering(key, count_) == 0) return std::nullopt;
  return BatchOp{Kind::kDelete, key, {}};
}

std::optional<BatchOp> WriteIndex::At(Cursor cursor, Seqno visible) const {
  const auto& [key, versions] = *cursor;
  for (const Version& version : versions) {
    if (version.number > visible) continue;
    if (Covering(key, visible) > version.number) return BatchOp{Kind::kDelete, key, {}};
    return BatchOp{version.kind, key, version.value};
  }
  return std::nullopt;
}

}  // namespace beachdb
