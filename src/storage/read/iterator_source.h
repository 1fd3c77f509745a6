// The interface of a scan that a DbIterator forwards its calls to, instead of merging memtables and
// tables itself. It lets a higher layer, such as a transaction, hand out an ordinary Iterator
// without making the calls of all other iterators virtual.
#pragma once

#include <cstdint>
#include <string_view>

#include "beachdb/result.h"
#include "kv/expiry.h"

namespace beachdb {

class IteratorSource {
 public:
  enum class Step : std::uint8_t { kFirst, kLast, kSeek, kSeekForPrev, kNext, kPrev };
  // The views are valid until the next move.
  struct Position {
    bool valid = false;
    bool marked = false;
    std::string_view key = {};
    std::string_view value = {};
    Moment expires_at = {};
  };

  virtual ~IteratorSource() = default;

  // Moves like the Iterator method that `step` names, and returns the new position. Only the two
  // seeks use `target`, which may point into the current position.
  virtual Position Move(Step step, std::string_view target) = 0;
  virtual Status status() const = 0;
  virtual void SkipValues() = 0;
  virtual std::uint64_t skipped_entries() const = 0;
};

}  // namespace beachdb
