// Converts between the cursors that clients pass to HSCAN, SSCAN and ZSCAN and those of
// ScanMembers, which are called positions here. A client's cursor has at most 14 digits, which Lua
// can print, and a check that tells it from other numbers. See
// docs/internals/formats/collections-hash.md.
#pragma once

#include <cstdint>

#include "types/metadata.h"

namespace beachdb::types {

class MemberCursor {
 public:
  // Release 0.4.0 takes every number as a position, so a cluster that may have such a node uses
  // kPosition.
  enum class Form : std::uint8_t { kChecked, kPosition };

  // A number that is not a cursor of this collection restarts the scan.
  MemberCursor(const Metadata& metadata, std::uint64_t number, Form form);

  std::uint64_t position() const { return position_; }
  // Returns the number with which the client continues at `next`, a result of ScanMembers.
  std::uint64_t NumberFor(std::uint64_t next) const;

 private:
  Form form_;
  std::uint64_t seed_;
  std::uint64_t position_ = 0;
};

}  // namespace beachdb::types
