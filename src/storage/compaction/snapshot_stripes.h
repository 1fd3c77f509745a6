// Divides the seqnos into intervals, called "stripes", using the live snapshots as boundaries. The
// first stripe extends up to and including the oldest snapshot, the second up to the next snapshot,
// and so on. The last stripe is everything newer than all snapshots. If a key has several versions
// in one stripe, every reader sees either all of them or none, so only the newest must be kept.
#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "kv/internal_key.h"

namespace beachdb {

class SnapshotStripes {
 public:
  // `snapshots` lists the seqnos of the live snapshots in ascending order.
  explicit SnapshotStripes(std::vector<Seqno> snapshots) : snapshots_(std::move(snapshots)) {}

  std::size_t count() const { return snapshots_.size() + 1; }
  // Returns the index of the interval between snapshots that contains `seqno`. Index 0 is the
  // interval up to and including the oldest snapshot.
  std::size_t Of(Seqno seqno) const {
    if (snapshots_.empty() || seqno <= snapshots_.front()) return 0;
    if (seqno > snapshots_.back()) return snapshots_.size();
    return static_cast<std::size_t>(std::lower_bound(snapshots_.begin(), snapshots_.end(), seqno) -
                                    snapshots_.begin());
  }

 private:
  std::vector<Seqno> snapshots_;
};

}  // namespace beachdb
