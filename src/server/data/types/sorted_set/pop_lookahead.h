// The sort keys that the next pops from one end of a sorted set will remove, in that order. One
// scan reads them for a whole run of pops, because its seek costs as much as dozens of its steps.
//
// The lookahead grows with the number of keys that the run has popped, so a single pop reads only
// the key that follows it. Limits: about 16 KiB, plus one key.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/explain.h"

namespace beachdb::types {

class PopLookahead {
 public:
  // Notes that `count` keys are about to be popped. A change of the order starts a new run.
  void BeginPop(ScanOrder order, std::uint64_t count) {
    if (order != order_) EndRun();
    order_ = order;
    wanted_ = 1 + kGrowth * popped_;
    popped_ += count;
  }
  // Returns how many keys a scan for the current pop should read after the popped ones.
  std::uint64_t wanted() const { return wanted_; }

  std::size_t size() const { return ends_.size() - first_; }
  // REQUIRES for both functions: size() > 0. The key is valid until the next Append or Clear.
  std::string_view front() const { return KeyAt(first_); }
  std::string_view TakeFront() { return KeyAt(first_++); }

  // Adds the key that follows the last one. Returns whether there is space for another.
  bool Append(std::string_view key) {
    ends_.push_back(bytes_.append(key).size());
    return bytes_.size() < kBytesMax;
  }
  void Clear() {
    bytes_.clear();
    ends_.clear();
    first_ = 0;
  }
  // Ends the run if inserting or erasing `key`, other than by a pop, changes the next keys.
  void NoteChange(std::string_view key) {
    if (size() == 0) return;
    const std::string_view last = KeyAt(ends_.size() - 1);
    if (order_ == ScanOrder::kForward ? key <= last : key >= last) EndRun();
  }

 private:
  static constexpr std::uint64_t kGrowth = 4;
  static constexpr std::size_t kBytesMax = 16u << 10;

  std::string_view KeyAt(std::size_t i) const {
    const std::size_t begin = i == 0 ? 0 : ends_[i - 1];
    return {bytes_.data() + begin, ends_[i] - begin};
  }
  void EndRun() {
    Clear();
    popped_ = 0;
  }

  ScanOrder order_ = ScanOrder::kForward;
  std::uint64_t popped_ = 0;  // in this run
  std::uint64_t wanted_ = 1;
  std::string bytes_;              // the keys, back to back
  std::vector<std::size_t> ends_;  // the offset after each key
  std::size_t first_ = 0;          // the number of keys that were taken
};

}  // namespace beachdb::types
