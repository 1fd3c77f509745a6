// Records what a transaction has read: single keys, scanned ranges, and the earliest time at which
// one of the values that it saw expires.
//
// The transaction first adds its reads, and calls Seal when it commits. Only a sealed set can be
// searched.
//
// Thread safety: a sealed set is immutable, and therefore thread-safe.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/expiry.h"

namespace beachdb {

struct ScannedRange {
  std::string begin;  // inclusive
  std::string end;    // exclusive; empty if there is no upper bound

  bool EndsAfter(std::string_view key) const { return end.empty() || key < end; }
};

class ReadSet {
 public:
  ReadSet() = default;
  ReadSet(const ReadSet&) = delete;  // keys_ points into key_bytes_
  ReadSet& operator=(const ReadSet&) = delete;

  void AddKey(std::string_view key);
  // Adds a range and returns its index, with which the caller may extend the range until Seal.
  std::size_t AddRange(ScannedRange range) {
    ranges_.push_back(std::move(range));
    return ranges_.size() - 1;
  }
  ScannedRange& range(std::size_t index) { return ranges_[index]; }
  // Notes the expiry time of a value that was read. A time of 0 is ignored.
  void AddExpiry(Moment expires_at) {
    if (!expires_at.IsAfter({})) return;
    if (!expires_at_.IsAfter({}) || expires_at_.IsAfter(expires_at)) expires_at_ = expires_at;
  }

  // Sorts the keys and the ranges, and merges those that repeat or overlap.
  void Seal();
  // Returns a sealed copy of the keys and the ranges.
  std::unique_ptr<const ReadSet> SealedCopy() const;

  std::span<const std::string_view> keys() const { return keys_; }
  std::span<const ScannedRange> ranges() const { return ranges_; }
  // Returns the earliest expiry time, or 0 if no value that was read has a TTL.
  Moment expires_at() const { return expires_at_; }

  bool Contains(std::string_view key) const;
  // Returns true if any key in [begin, end) was read.
  bool Overlaps(std::string_view begin, std::string_view end) const;
  // Returns true if the encoded batch writes to a key that was read.
  bool IsTouchedBy(std::string_view batch) const;
  // Returns the first range that ends after `key`, or nullptr.
  const ScannedRange* FirstEndingAfter(std::string_view key) const;

 private:
  std::string key_bytes_;  // the keys in the order of the reads, each after its 4-byte size
  std::size_t key_count_ = 0;
  std::vector<std::string_view> keys_;  // filled by Seal
  std::vector<ScannedRange> ranges_;
  Moment expires_at_;
};

}  // namespace beachdb
