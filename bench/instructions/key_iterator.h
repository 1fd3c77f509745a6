// Iterates over a sorted vector of keys. It does almost no work, so a benchmark that uses it
// measures only the code on top of it.
//
// The class is not thread-safe. The keys must outlive it. It never returns an error.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "kv/internal_key.h"
#include "kv/iterator.h"

namespace beachdb::bench {

// `Key` must have data() and size(). Seek and SeekForPrev ignore their target, and go to the first
// and the last key.
template <typename Key>
class KeyIterator {
 public:
  explicit KeyIterator(const std::vector<Key>& keys) : keys_(&keys) {}
  bool Valid() const { return at_ < keys_->size(); }
  std::string_view user_key() const { return {(*keys_)[at_].data(), (*keys_)[at_].size()}; }
  std::uint64_t trailer() const { return PackTrailer(1, Kind::kPut); }
  std::string_view value() const { return {}; }
  Status status() const { return OkStatus(); }
  void SeekToFirst() { at_ = 0; }
  void SeekToLast() { at_ = keys_->size() - 1; }
  void Seek(std::string_view, std::uint64_t) { SeekToFirst(); }
  void SeekForPrev(std::string_view, std::uint64_t) { SeekToLast(); }
  void Next() { ++at_; }
  void Prev() { --at_; }

 private:
  const std::vector<Key>* keys_;
  std::size_t at_ = 0;
};

}  // namespace beachdb::bench
