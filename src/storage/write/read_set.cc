#include "write/read_set.h"

#include <algorithm>
#include <cstdint>

#include "base/coding.h"
#include "kv/batch_format.h"

namespace beachdb {
namespace {

constexpr std::size_t kKeySizeBytes = 4;
constexpr std::size_t kFirstKeyBytes = 192;  // enough for the keys of a small transaction

}  // namespace

void ReadSet::AddKey(std::string_view key) {
  // Reserve the space first, so that a failed allocation cannot leave a size without its key.
  const std::size_t needed = key_bytes_.size() + kKeySizeBytes + key.size();
  if (key_bytes_.capacity() < needed) key_bytes_.reserve(std::max(2 * needed, kFirstKeyBytes));
  PutFixed32(key_bytes_, static_cast<std::uint32_t>(key.size()));
  key_bytes_.append(key);
  ++key_count_;
}

void ReadSet::Seal() {
  keys_.reserve(key_count_);
  for (std::string_view rest = key_bytes_; !rest.empty();) {
    keys_.push_back(rest.substr(kKeySizeBytes, LoadFixed32(rest.data())));
    rest.remove_prefix(kKeySizeBytes + keys_.back().size());
  }
  std::sort(keys_.begin(), keys_.end());
  keys_.erase(std::unique(keys_.begin(), keys_.end()), keys_.end());

  std::sort(ranges_.begin(), ranges_.end(),
            [](const ScannedRange& a, const ScannedRange& b) { return a.begin < b.begin; });
  std::size_t kept = 0;
  for (ScannedRange& range : ranges_) {
    if (!range.EndsAfter(range.begin)) continue;
    if (kept == 0 || !ranges_[kept - 1].EndsAfter(range.begin)) {
      std::swap(ranges_[kept++], range);
    } else if (std::string& end = ranges_[kept - 1].end; !end.empty() && range.EndsAfter(end)) {
      end = std::move(range.end);
    }
  }
  ranges_.resize(kept);
}

std::unique_ptr<const ReadSet> ReadSet::SealedCopy() const {
  auto copy = std::make_unique<ReadSet>();
  copy->key_bytes_ = key_bytes_;
  copy->key_count_ = key_count_;
  copy->ranges_ = ranges_;
  copy->Seal();
  return copy;
}

const ScannedRange* ReadSet::FirstEndingAfter(std::string_view key) const {
  const auto found =
      std::partition_point(ranges_.begin(), ranges_.end(),
                           [key](const ScannedRange& range) { return !range.EndsAfter(key); });
  return found != ranges_.end() ? &*found : nullptr;
}

bool ReadSet::Contains(std::string_view key) const {
  if (std::binary_search(keys_.begin(), keys_.end(), key)) return true;
  const ScannedRange* const range = FirstEndingAfter(key);
  return range != nullptr && range->begin <= key;
}

bool ReadSet::Overlaps(std::string_view begin, std::string_view end) const {
  const auto key = std::lower_bound(keys_.begin(), keys_.end(), begin);
  if (key != keys_.end() && *key < end) return true;
  const ScannedRange* const range = FirstEndingAfter(begin);
  return range != nullptr && range->begin < end;
}

bool ReadSet::IsTouchedBy(std::string_view batch) const {
  BatchReader reader(batch);
  for (BatchOp op; reader.Next(op);) {
    if (op.kind == Kind::kGuard) continue;
    if (op.kind == Kind::kDeleteRange ? Overlaps(op.key, op.value) : Contains(op.key)) return true;
  }
  return false;
}

}  // namespace beachdb
