// Combines range tombstones from any number of sorted runs, and finds the newest tombstone that
// covers a key.
//
// The caller passes either the tombstones that are visible to one snapshot, or those that were
// written between two adjacent snapshots. For each key, only the newest covering tombstone matters.
// The constructor therefore splits the tombstones at every start and end key into sorted fragments
// that do not overlap. There are at most twice as many fragments as tombstones. RocksDB and Pebble
// also split range tombstones into fragments. Unlike them, this class keeps only the newest
// sequence number of each fragment, because the snapshot is already known.
//
// This class is not thread-safe, because it caches the result of the last lookup to make lookups
// during a scan O(1). It keeps its own copies of the keys.
#pragma once

#include <cstddef>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "kv/internal_key.h"
#include "kv/range_tombstones.h"

namespace beachdb {

class RangeCover {
 public:
  RangeCover() = default;
  // Splits `tombstones`, which need not be sorted, into non-overlapping key ranges ("fragments").
  explicit RangeCover(std::vector<RangeTombstone> tombstones);
  // NOLINTNEXTLINE(performance-noexcept-move-constructor): moving a std::deque allocates.
  RangeCover(RangeCover&&) = default;
  RangeCover& operator=(RangeCover&&) = default;

  bool empty() const { return fragments_.empty(); }
  // Returns the non-overlapping key ranges into which the tombstones were split, in key order. Each
  // has the sequence number of the newest tombstone that covers it. Adjacent ranges with the same
  // sequence number have been joined.
  const std::vector<RangeTombstone>& fragments() const { return fragments_; }

  // Returns the sequence number of the newest tombstone that covers `key`, or 0 if none covers it.
  Seqno At(std::string_view key) {
    if (!here_.Holds(key)) [[unlikely]]
      Find(key);
    return here_.seqno;
  }
  // BeginHere and EndHere describe the deleted key range that the last call to At found. BeginHere
  // returns its start key, and EndHere returns its exclusive end key.
  // REQUIRES: the last call to At returned a nonzero sequence number.
  std::string_view BeginHere() const { return here_.begin; }
  std::string_view EndHere() const { return here_.end; }

  // Returns the lowest value that At returns for any key in the inclusive range [first, last]. The
  // result is therefore 0 if some key in that range is not covered by a tombstone.
  Seqno OldestOver(std::string_view first, std::string_view last) const;

 private:
  // A key range in which At returns the same result for every key. It is either an element of
  // fragments_ or a gap that no tombstone covers.
  struct Place {
    std::string_view begin;  // inclusive
    std::string_view end;    // exclusive; ignored if `last` is set
    bool first = false;      // true if the range has no lower bound
    bool last = false;
    Seqno seqno = 0;

    bool Holds(std::string_view key) const {
      return (first || begin <= key) && (last || key < end);
    }
  };
  // Returns the index of the first range in fragments_ whose end key is greater than `key`.
  std::size_t FirstReaching(std::string_view key) const;
  void Find(std::string_view key);

  // owns the start and end keys that the elements of fragments_ point to
  std::deque<std::string> keys_;
  std::vector<RangeTombstone> fragments_;
  Place here_{.begin = {}, .end = {}, .first = true, .last = true, .seqno = 0};
};

}  // namespace beachdb
