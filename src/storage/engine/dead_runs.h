// Remembers the key ranges in which a transaction's iterators have found only deleted and expired
// keys, so that later moves in either direction jump over them. Without it, a transaction that
// drains a queue would step over all items that it has removed in every seek.
//
// Invariant: a run has no live key for any iterator that sees at least the first `since` writes of
// the transaction. It holds because the transaction's snapshot and time never change, and because
// each of its puts takes its key out.
//
// Thread safety: the const methods may run concurrently with each other.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "kv/internal_key.h"

namespace beachdb {

// In all methods, an empty bound is no bound.
class DeadRuns {
 public:
  // Adds the run [begin, end), and joins it with the runs that it touches.
  // REQUIRES: `since` counts all writes for which TakeOut has been called.
  void Add(std::string begin, std::string end, Seqno since);
  // Removes `key` from the run that contains it.
  void TakeOut(std::string_view key);

  // These methods return the far bound of a run for an iterator that sees `visible` writes. EndFrom
  // finds the run that contains `key`, and BeginBefore the one with the keys just before `end`. The
  // result is valid until the next change.
  std::optional<std::string_view> EndFrom(std::string_view key, Seqno visible) const;
  std::optional<std::string_view> BeginBefore(std::string_view end, Seqno visible) const;

 private:
  struct Run {
    std::string end;
    Seqno since = 0;

    bool EndsAfter(std::string_view key) const { return end.empty() || key < end; }
    // Returns true if the run ends at the upper bound `bound` or later.
    bool Reaches(std::string_view bound) const {
      return end.empty() || (!bound.empty() && bound <= end);
    }
  };

  std::map<std::string, Run, std::less<>> runs_;  // by their first keys; no two runs touch
};

}  // namespace beachdb
