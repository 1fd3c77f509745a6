// The sort key of a member is its coded score in eight bytes, followed by its name. Comparing sort
// keys as bytes gives the order of the sorted set.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "types/body_keys.h"

namespace beachdb::types {

inline constexpr std::size_t kScoreSize = sizeof(std::uint64_t);
// This key is greater than all sort keys.
inline constexpr std::string_view kEndOfSortKeys = "\xff\xff\xff\xff\xff\xff\xff\xff";

// Returns a number that sorts as the score does. Both zeros have the same code.
// REQUIRES: `score` is not NaN.
inline std::uint64_t CodeOfScore(double score) {
  constexpr std::uint64_t kSign = std::uint64_t{1} << 63;
  const auto bits = std::bit_cast<std::uint64_t>(score);
  return score < 0 ? ~bits : bits | kSign;
}

inline std::string SortKey(std::uint64_t code, std::string_view member = {}) {
  std::string key;
  key.reserve(kScoreSize + member.size());
  AppendBigEndian(key, code);
  key += member;
  return key;
}

// REQUIRES for both functions: `key` has at least kScoreSize bytes.
inline double ScoreOfSortKey(std::string_view key) {
  constexpr std::uint64_t kSign = std::uint64_t{1} << 63;
  const std::uint64_t code = ReadBigEndian(key);
  return std::bit_cast<double>((code & kSign) != 0 ? code ^ kSign : ~code);
}
inline std::string_view MemberOfSortKey(std::string_view key) { return key.substr(kScoreSize); }

// A placed key is a stem, one or more words of a label, and a zero byte (see placed_keys.h).
inline constexpr std::size_t kStemSize = kScoreSize + 256;
inline constexpr std::size_t kLabelWordSize = sizeof(std::uint64_t);

// Returns whether `key` has the form of a placed key. A sort key can have that form too.
inline bool MayBePlacedKey(std::string_view key) {
  return key.size() > kStemSize + kLabelWordSize &&
         (key.size() - kStemSize) % kLabelWordSize == 1 && key.back() == '\0';
}

// Receives a sort key, which is valid during the call. Returns whether to continue.
using SortKeyVisitor = std::function<Result<bool>(std::string_view key)>;

// The members with ranks in [begin, end). The lowest member has rank 0.
struct RankRange {
  std::uint64_t size() const { return end > begin ? end - begin : 0; }

  std::uint64_t begin = 0;
  std::uint64_t end = 0;
};

}  // namespace beachdb::types
