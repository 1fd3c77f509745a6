// Deletions of key ranges: what DeleteRange leaves behind until nothing is left for it to hide.
//
// A range tombstone hides every version of every key in [begin, end) that is older than itself.
// Like a tombstone of one key it lives in one run (a memtable, a table); runs are ordered by age,
// so a lookup asks each run it comes to, newest first, and is done when one covers its key.
//
// RangeTombstones is the set of one run, for lookups and walks at any snapshot. RangeCover
// (range_cover.h) is what the sets of many runs add up to, for who merges them.
//
// Thread safety: immutable once made. Lifetime: keys are views of bytes that the run owns.
// Technique: an interval tree laid out as a sorted array, whose nodes know the last end and the
// newest seqno below them (Cormen et al., "Augmenting data structures").
#pragma once

#include <algorithm>
#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "kv/internal_key.h"

namespace beachdb {

struct RangeTombstone {
  std::string_view begin;  // inclusive
  std::string_view end;    // exclusive; above begin
  Seqno seqno = 0;

  bool Covers(std::string_view key) const { return begin <= key && key < end; }
  friend bool operator==(const RangeTombstone&, const RangeTombstone&) = default;
};

// Keys side by side that the same tombstone hides, or none.
struct RangeStretch {
  std::string_view begin;  // inclusive; empty: from the first key on
  std::string_view end;    // exclusive; empty: up to the last
  Seqno seqno = 0;         // of the newest tombstone that covers them; 0: none does

  bool Holds(std::string_view key) const { return begin <= key && (end.empty() || key < end); }
  // To the keys that `other` holds, too, with the newer tombstone of the two.
  void Narrow(const RangeStretch& other) {
    begin = std::max(begin, other.begin);
    if (end.empty() || (!other.end.empty() && other.end < end)) end = other.end;
    seqno = std::max(seqno, other.seqno);
  }
};
// What one tombstone says of the keys around `key` to a reader at `snapshot`.
RangeStretch StretchAround(std::string_view key, const RangeTombstone& tombstone, Seqno snapshot);

// The order in which they are stored: by begin, the newest first, then by end.
bool StoredBefore(const RangeTombstone& a, const RangeTombstone& b);

// The smallest key behind `key`; empty: there is none. Keys have at most kMaxKeySize bytes.
std::string KeySuccessor(std::string_view key);
// No range that ends at `end` covers a key behind this one. It is the last key before the end where
// that is a short one, as before an end that KeySuccessor has made; else the end, which is not
// covered.
std::string_view LastBefore(std::string_view end);

class RangeTombstones {
 public:
  RangeTombstones() = default;
  explicit RangeTombstones(std::vector<RangeTombstone> tombstones);

  bool empty() const { return nodes_.empty(); }
  std::size_t size() const { return nodes_.size(); }
  // The i-th in stored order.
  const RangeTombstone& operator[](std::size_t i) const { return nodes_[i].tombstone; }
  std::size_t MemoryUsage() const { return nodes_.capacity() * sizeof(Node); }

  // The seqno of the newest one that covers `key` and that the snapshot sees; 0: none does.
  Seqno Covering(std::string_view key, Seqno snapshot) const {
    const RangeTombstone* newest = Newest(key, snapshot);
    return newest != nullptr ? newest->seqno : 0;
  }
  // The same, and how far around `key` it holds good: at least up to where one of them begins or
  // ends.
  RangeStretch Around(std::string_view key, Seqno snapshot) const;
  // Calls `visit(tombstone)` for each that covers `key`, in stored order.
  template <typename Visit>
  void VisitCovering(std::string_view key, Visit visit) const {
    VisitCovering(0, nodes_.size(), key, visit);
  }

 private:
  struct Node {
    RangeTombstone tombstone;
    // Of the node and of what the search below it may reach.
    std::string_view end_max;
    Seqno seqno_min = 0;
    Seqno seqno_max = 0;
  };
  void Summarize(std::size_t first, std::size_t end);
  const RangeTombstone* Newest(std::string_view key, Seqno snapshot) const;
  void Search(std::size_t first, std::size_t end, std::string_view key, Seqno snapshot,
              const RangeTombstone** newest) const;
  // Raises `last` to the last end that is not behind `key`.
  void SearchEnd(std::size_t first, std::size_t end, std::string_view key,
                 std::string_view* last) const;
  template <typename Visit>
  void VisitCovering(std::size_t first, std::size_t end, std::string_view key, Visit& visit) const {
    while (first != end) {
      const std::size_t middle = first + (end - first) / 2;
      const Node& root = nodes_[middle];
      if (root.end_max <= key) return;
      VisitCovering(first, middle, key, visit);
      if (root.tombstone.begin > key) return;
      if (key < root.tombstone.end) visit(root.tombstone);
      first = middle + 1;
    }
  }

  std::vector<Node> nodes_;
};

// How a set of them is stored in a table (docs/reference/formats/sstable.md), in stored order:
//
//   offset  size  field
//        0     4  count             at least 1
//   then, back to back:
//       varint    begin size        then as many bytes
//       varint    end size          then as many bytes
//            8    seqno
std::string EncodeRangeTombstones(std::span<const RangeTombstone> tombstones);

// Views into `bytes`. kCorruption: anything but what EncodeRangeTombstones makes of at least one
// valid tombstone in stored order; names the tombstone and the offset.
Result<std::vector<RangeTombstone>> DecodeRangeTombstones(std::string_view bytes);

}  // namespace beachdb
