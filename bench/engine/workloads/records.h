// Generates the keys and values that the workloads write, and checks the results of reads.
//
// Every key has 16 bytes, and keys sort in the order of their indexes. There are two shapes:
//   decimal  for example "0000000000001234"; all keys share a long prefix
//   hashed   8 bytes that look random and differ early, followed by 8 random bytes
//
// A value consists of the last 8 bytes of its key, an 8-byte stamp that identifies the write,
// filler, and the last byte of the key. A read can therefore check its result with two loads. A
// truncated value or the value of another key fails the run.
#pragma once

#include <array>
#include <charconv>
#include <compare>
#include <cstdint>
#include <cstring>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/coding.h"

namespace beachdb::bench {

enum class KeyShape : std::uint8_t { kDecimal, kHashed };

inline constexpr std::size_t kKeyBytes = 16;
inline constexpr std::size_t kMinValueBytes = 24;

class Key {
 public:
  std::string_view view() const { return {bytes_.data(), kKeyBytes}; }
  char* data() { return bytes_.data(); }

 private:
  std::array<char, kKeyBytes> bytes_{};
};

// Maps each index in [0, count) to a key.
class KeySpace {
 public:
  // `count` must be at least 1 and less than 2^32.
  KeySpace(KeyShape shape, std::uint64_t count);

  std::uint64_t count() const { return count_; }

  Key At(std::uint64_t index) const {
    Key key;
    if (shape_ == KeyShape::kDecimal) {
      std::array<char, 20> digits;
      const char* end = std::to_chars(digits.data(), digits.data() + digits.size(), index).ptr;
      const auto length = static_cast<std::size_t>(end - digits.data());
      std::memset(key.data(), '0', kKeyBytes);
      std::memcpy(key.data() + kKeyBytes - length, digits.data(), length);
    } else {
      const std::uint64_t noise = Mix(index);
      StoreFixed64(key.data(), __builtin_bswap64(index * stride_ + noise % stride_));
      StoreFixed64(key.data() + 8, Mix(noise));
    }
    return key;
  }

  // Returns a key close to At(index) that is never written.
  Key Absent(std::uint64_t index) const {
    Key key = At(index);
    char& last = key.data()[kKeyBytes - 1];
    last = shape_ == KeyShape::kDecimal ? ';' : static_cast<char>(last ^ 1);
    return key;
  }

  // Returns additional key number `n`, which sorts between the regular keys. Consecutive numbers
  // give distant keys. All of them are distinct, and differ from every key that At or Absent
  // returns. `n` must be less than MaxAdded().
  Key Added(std::uint64_t n) const;
  std::uint64_t MaxAdded() const { return gaps_ * kAddedPerGap; }

 private:
  // An added key differs from a regular key only in its last byte. Decimal keys replace a final '9'
  // with a byte from '<' upwards. Hashed keys use other values of their random last byte.
  static constexpr std::uint64_t kAddedPerGap = 190;

  // Applies the finaliser of SplitMix64 (Steele 2014), a bijection that scatters consecutive
  // inputs.
  static std::uint64_t Mix(std::uint64_t x) {
    x += 0x9e3779b97f4a7c15u;
    x = (x ^ (x >> 30)) * 0xbf58476d1ce4e5b9u;
    x = (x ^ (x >> 27)) * 0x94d049bb133111ebu;
    return x ^ (x >> 31);
  }

  KeyShape shape_;
  std::uint64_t count_;
  std::uint64_t stride_;
  std::uint64_t gaps_;      // number of positions at which keys can be added
  std::uint64_t gap_step_;  // distance in gaps between consecutive added keys; coprime to gaps_
};

// Generates values whose filler compresses to about half its size. The class is not thread-safe.
class ValueMaker {
 public:
  ValueMaker(std::size_t value_bytes, std::uint64_t seed);
  // Returns the value for `key`. It remains valid until the next call.
  std::string_view Make(std::string_view key, std::uint64_t stamp) {
    if (filler_at_ + value_.size() > filler_.size()) filler_at_ = 0;
    char* out = value_.data();
    std::memcpy(out + 16, filler_.data() + filler_at_, value_.size() - 17);
    std::memcpy(out, key.data() + 8, 8);
    StoreFixed64(out + 8, stamp);
    out[value_.size() - 1] = key[kKeyBytes - 1];
    filler_at_ += 61;  // divides no block size, so that the values keep differing
    return value_;
  }

 private:
  std::string value_;
  std::string filler_;
  std::size_t filler_at_ = 0;
};

inline std::uint64_t StampOf(std::string_view value) { return LoadFixed64(value.data() + 8); }

// Checks the results that one thread reads, and counts the wrong ones.
class RecordChecker {
 public:
  explicit RecordChecker(std::size_t value_bytes) : value_bytes_(value_bytes) {}

  // Checks the result of a get.
  void Answer(std::string_view key, std::string_view value) {
    if (!Fits(key, value)) Wrong("a value of another key, or damaged", key);
    ++records_;
    if (stamps_ != nullptr) stamps_->push_back(StampOf(value));
  }

  // To check a scan, call BeginWalk and then Visit for each record in scan order.
  enum class Order : std::uint8_t { kAscending, kDescending };
  void BeginWalk(Order order) {
    order_ = order;
    walked_ = 0;
  }
  void Visit(std::string_view key, std::string_view value) {
    if (!Fits(key, value)) return Wrong("a value of another key, or damaged", key);
    const KeyNumber now = NumberOf(key);
    if (walked_ != 0 && (order_ == Order::kAscending ? now <= previous_ : now >= previous_)) {
      Wrong("a key out of order", key);
    }
    previous_ = now;
    if (walked_ == 0) first_ = now;
    ++walked_;
    ++records_;
  }
  std::uint64_t walked() const { return walked_; }
  // Return true if the first or the last record of the current scan has `key`.
  bool BeganAt(std::string_view key) const { return walked_ != 0 && first_ == NumberOf(key); }
  bool EndedAt(std::string_view key) const { return walked_ != 0 && previous_ == NumberOf(key); }

  // Makes `judge` decide whether later records are correct. Use it for values that do not come from
  // a ValueMaker.
  using RecordJudge = std::function<bool(std::string_view key, std::string_view value)>;
  void JudgeBy(RecordJudge judge) { judge_ = std::move(judge); }

  // Makes every later call of Answer append the value's stamp to `stamps`.
  void KeepStamps(std::vector<std::uint64_t>* stamps) { stamps_ = stamps; }

  void Wrong(std::string_view what, std::string_view key);

  std::uint64_t records() const { return records_; }
  std::uint64_t wrong() const { return wrong_; }
  const std::string& first_wrong() const { return first_wrong_; }

 private:
  // Represents a key as a 128-bit number with the same sort order.
  struct KeyNumber {
    std::uint64_t high = 0;
    std::uint64_t low = 0;
    friend auto operator<=>(const KeyNumber&, const KeyNumber&) = default;
  };
  static KeyNumber NumberOf(std::string_view key) {
    return {__builtin_bswap64(LoadFixed64(key.data())),
            __builtin_bswap64(LoadFixed64(key.data() + 8))};
  }

  bool Fits(std::string_view key, std::string_view value) const {
    if (judge_) return AskJudge(key, value);
    return key.size() == kKeyBytes && value.size() == value_bytes_ &&
           LoadFixed64(value.data()) == LoadFixed64(key.data() + 8) &&
           value.back() == key[kKeyBytes - 1];
  }
  // This is not inline, so that Visit stays small enough to be inlined into scan loops.
  [[gnu::cold]] bool AskJudge(std::string_view key, std::string_view value) const;

  const std::size_t value_bytes_;
  std::uint64_t records_ = 0;
  std::uint64_t wrong_ = 0;
  std::string first_wrong_;
  Order order_ = Order::kAscending;
  std::uint64_t walked_ = 0;
  KeyNumber previous_;
  KeyNumber first_;
  std::vector<std::uint64_t>* stamps_ = nullptr;
  RecordJudge judge_;
};

// Returns all indexes in [0, count) in random order.
std::vector<std::uint32_t> ShuffledIndexes(std::uint64_t count, std::uint64_t seed);

// Returns `draws` ranks in [0, count) from a Zipf distribution with exponent `theta`. Rank 0 is the
// most frequent. It uses the closed-form inversion of Gray et al. (1994).
std::vector<std::uint32_t> ZipfRanks(std::uint64_t count, double theta, std::uint64_t draws,
                                     std::uint64_t seed);
// Like ZipfRanks, but returns key indexes, which are assigned to the ranks at random.
std::vector<std::uint32_t> ZipfIndexes(std::uint64_t count, double theta, std::uint64_t draws,
                                       std::uint64_t seed);

}  // namespace beachdb::bench
