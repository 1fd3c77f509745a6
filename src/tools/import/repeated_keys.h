// Counts the records of a load that repeat an earlier key, using bounded memory.
//
// The class keeps a 64-bit hash of each key. When the hashes reach the memory limit, the class
// keeps only the hashes of a sample of the keys, and the count becomes an estimate.
//
// This class is not thread-safe. It uses 8 bytes times `capacity` of memory, plus a copy of one
// key.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace beachdb::tools {

class RepeatedKeys {
 public:
  // `capacity` is the maximum number of hashes to keep. The count is exact as long as the input has
  // at most `capacity` / 2 distinct keys.
  explicit RepeatedKeys(std::size_t capacity = 8u << 20) : capacity_(capacity) {}

  void Add(std::string_view key) {
    ascending_ = ascending_ && key > last_key_;
    if (ascending_) last_key_ = key;
    const std::uint64_t hash = std::hash<std::string_view>()(key);
    if (hash % stride_ != 0) return;
    hashes_.push_back(hash);
    if (hashes_.size() < capacity_) return;
    RemoveRepeats();
    if (hashes_.size() <= capacity_ / 2) return;
    stride_ *= 2;
    std::erase_if(hashes_, [this](std::uint64_t kept) { return kept % stride_ != 0; });
  }

  std::uint64_t Count() {
    if (ascending_) return 0;
    RemoveRepeats();
    return repeats_;
  }
  bool exact() const { return ascending_ || stride_ == 1; }

 private:
  void RemoveRepeats() {
    std::sort(hashes_.begin(), hashes_.end());
    const auto end = std::unique(hashes_.begin(), hashes_.end());
    repeats_ += static_cast<std::uint64_t>(hashes_.end() - end) * stride_;
    hashes_.erase(end, hashes_.end());
  }

  std::size_t capacity_;
  std::vector<std::uint64_t> hashes_;
  std::uint64_t stride_ = 1;  // the sampling rate: the hash of one in this many keys is kept
  std::uint64_t repeats_ = 0;
  // True while all keys have arrived in strictly ascending order, which proves that none has
  // repeated.
  bool ascending_ = true;
  std::string last_key_;
};

}  // namespace beachdb::tools
