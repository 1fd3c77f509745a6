// Converts between the cursors that clients pass to HSCAN, SSCAN and ZSCAN and those of
// ScanMembers, which are called positions here. A client's cursor has at most 14 digits, which Lua
// can print, and a check that tells it from other numbers. See
// docs/internals/formats/collections-hash.md.
#pragma once

#include <cstdint>

#include "beachdb/result.h"
#include "types/metadata.h"

namespace beachdb::types {

class MemberCursor {
 public:
  // A number that is not a cursor of this collection restarts the scan. Returns an error if the
  // scan has already been restarted, because it might never finish.
  static Result<MemberCursor> Parse(const Metadata& metadata, std::uint64_t number);

  std::uint64_t position() const { return position_; }
  // Returns the number with which the client continues at `next`, a result of ScanMembers.
  std::uint64_t NumberFor(std::uint64_t next) const { return next == 0 ? 0 : Encode(next); }

 private:
  explicit MemberCursor(std::uint64_t seed) : seed_(seed) {}
  std::uint64_t Encode(std::uint64_t position) const;

  std::uint64_t seed_;
  bool is_restarted_ = false;
  std::uint64_t position_ = 0;
};

}  // namespace beachdb::types
