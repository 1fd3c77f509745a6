#include "types/member_cursor.h"

#include <string>

#include "base/hash.h"
#include "types/member_records.h"

namespace beachdb::types {
namespace {

constexpr int kPositionBits = 52, kCursorCheckBits = 17;
constexpr int kKeptPositionBits = kPositionBits - kZeroBitsOfCursor;
// A restarted scan uses this seed in place of the body's. It would otherwise never finish if the
// key were replaced more often than a scan takes.
constexpr std::uint64_t kRestartedSeed = 0;

std::uint64_t CheckedCursor(std::uint64_t position, std::uint64_t seed) {
  const std::string bytes = BigEndian(position);
  const std::uint64_t check =
      XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed) >> (64 - kCursorCheckBits);
  return (std::uint64_t{1} << kCursorCheckBits | check) << kKeptPositionBits |
         position >> kZeroBitsOfCursor;
}

}  // namespace

MemberCursor::MemberCursor(const Metadata& metadata, std::uint64_t number) : seed_(metadata.seed) {
  if (number == 0) return;
  position_ = number % (std::uint64_t{1} << kKeptPositionBits) << kZeroBitsOfCursor;
  if (number == CheckedCursor(position_, seed_)) return;
  seed_ = kRestartedSeed;
  if (number != CheckedCursor(position_, seed_)) position_ = 0;
}

std::uint64_t MemberCursor::NumberFor(std::uint64_t next) const {
  return next == 0 ? next : CheckedCursor(next, seed_);
}

}  // namespace beachdb::types
