#include "types/member_cursor.h"

#include <string>

#include "base/hash.h"
#include "types/member_records.h"

namespace beachdb::types {
namespace {

constexpr int kPositionBits = 52, kCursorCheckBits = 17;
constexpr int kKeptPositionBits = kPositionBits - kZeroBitsOfCursor;

}  // namespace

Result<MemberCursor> MemberCursor::Parse(const Metadata& metadata, std::uint64_t number) {
  MemberCursor cursor(metadata.seed);
  // A collection without a body is returned in one page.
  if (number == 0 || metadata.id == 0) return cursor;
  cursor.position_ = number % (std::uint64_t{1} << kKeptPositionBits) << kZeroBitsOfCursor;
  cursor.is_restarted_ = number >> (kKeptPositionBits + kCursorCheckBits - 1) == 1;
  if (number == cursor.Encode(cursor.position_)) return cursor;
  if (cursor.is_restarted_) {
    return Error(Code::kInvalidArgument,
                 "invalid cursor: the key was replaced twice during the scan. Start again at 0, "
                 "with a larger COUNT");
  }
  cursor.position_ = 0;
  cursor.is_restarted_ = true;
  return cursor;
}

// The check of a restarted scan is one bit shorter, so the highest bit tells the two kinds apart.
std::uint64_t MemberCursor::Encode(std::uint64_t position) const {
  const int check_bits = is_restarted_ ? kCursorCheckBits - 1 : kCursorCheckBits;
  const std::string bytes = BigEndian(position);
  const std::uint64_t check =
      XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed_) >> (64 - check_bits);
  return (std::uint64_t{1} << check_bits | check) << kKeptPositionBits |
         position >> kZeroBitsOfCursor;
}

}  // namespace beachdb::types
