// A range tombstone records a DeleteRange operation. The tombstone is kept until all of the data
// that it hides has been removed.
//
// A range tombstone hides all older versions of all keys in [begin, end). Like a point tombstone,
// it is stored in one sorted run (a memtable or a table). A lookup checks the runs from newest to
// oldest, and stops at the first run with a tombstone that covers the key.
//
// RangeTombstones holds the tombstones of one run, and serves lookups and scans at any snapshot.
// RangeCover (range_cover.h) combines the tombstones of many runs for callers that merge runs.
//
// RangeTombstones is an interval tree stored as a sorted array. Each node records the largest end
// key and the range of sequence numbers in its subtree (Cormen et al., "Augmenting data
// structures"). It is immutable after construction and therefore thread-safe. Its keys are views of
// memory that the run owns.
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
  std::string_view end;    // exclusive; greater than `begin`
  Seqno seqno = 0;

  bool Covers(std::string_view key) const { return begin <= key && key < end; }
  friend bool operator==(const RangeTombstone&, const RangeTombstone&) = default;
};

// A contiguous key range in which all keys have the same newest covering range tombstone, or in
// which no key is covered by a range tombstone.
struct RangeStretch {
  std::string_view begin;  // inclusive; empty if there is no lower bound
  std::string_view end;    // exclusive; empty if there is no upper bound
  Seqno seqno = 0;         // sequence number of the newest covering tombstone; 0 if there is none

  bool Holds(std::string_view key) const { return begin <= key && (end.empty() || key < end); }
  // Intersects this range with `other`, and keeps the higher of the two sequence numbers.
  void Narrow(const RangeStretch& other) {
    begin = std::max(begin, other.begin);
    if (end.empty() || (!other.end.empty() && other.end < end)) end = other.end;
    seqno = std::max(seqno, other.seqno);
  }
};
// Returns a key range that contains `key` and is either entirely inside or entirely outside
// `tombstone`. The result has the tombstone's sequence number if the tombstone covers `key` and is
// visible at `snapshot`. Otherwise its sequence number is 0.
RangeStretch StretchAround(std::string_view key, const RangeTombstone& tombstone, Seqno snapshot);

// Returns whether `a` comes before `b` in the order in which range tombstones are stored. They are
// sorted by start key, then by sequence number (newest first), and then by end key.
bool StoredBefore(const RangeTombstone& a, const RangeTombstone& b);

// Returns the smallest valid key that is greater than `key`, or an empty string if there is none. A
// valid key has at most kMaxKeySize bytes.
std::string KeySuccessor(std::string_view key);
// Converts the exclusive upper bound `end` into an inclusive upper bound. If the last byte of `end`
// is zero, as in most results of KeySuccessor, the function returns `end` without that byte. This
// is exactly the largest key before `end`. Otherwise, the largest key before `end` is impractically
// long (kMaxKeySize bytes). The function then returns `end` itself, which is slightly too large.
std::string_view LastBefore(std::string_view end);

class RangeTombstones {
 public:
  RangeTombstones() = default;
  explicit RangeTombstones(std::vector<RangeTombstone> tombstones);

  bool empty() const { return nodes_.empty(); }
  std::size_t size() const { return nodes_.size(); }
  // Returns the i-th tombstone in sorted order (see StoredBefore).
  const RangeTombstone& operator[](std::size_t i) const { return nodes_[i].tombstone; }
  std::size_t MemoryUsage() const { return nodes_.capacity() * sizeof(Node); }

  // Returns the sequence number of the newest tombstone that covers `key` and is visible at
  // `snapshot`, or 0 if there is none.
  Seqno Covering(std::string_view key, Seqno snapshot) const {
    const RangeTombstone* newest = Newest(key, snapshot);
    return newest != nullptr ? newest->seqno : 0;
  }
  // Returns the result of Covering(key, snapshot), together with a key range around `key` in which
  // every key has that same result. The caller can thus skip the lookup for nearby keys. On each
  // side of `key`, the range extends at least to the nearest start key or end key of a tombstone.
  RangeStretch Around(std::string_view key, Seqno snapshot) const;
  // Calls `visit(tombstone)` for each tombstone that covers `key`, in sorted order (see
  // StoredBefore).
  template <typename Visit>
  void VisitCovering(std::string_view key, Visit visit) const {
    VisitCovering(0, nodes_.size(), key, visit);
  }
  // Returns a tombstone with a sequence number above `since` for which `matches` is true, or
  // nullptr. The search leaves out every subtree that holds only older tombstones.
  template <typename Matches>
  const RangeTombstone* FindNewer(Seqno since, Matches matches) const {
    return FindNewer(0, nodes_.size(), since, matches);
  }

 private:
  struct Node {
    RangeTombstone tombstone;
    // The largest end key, and the smallest and largest sequence numbers, of all tombstones in the
    // subtree that is rooted at this node.
    std::string_view end_max;
    Seqno seqno_min = 0;
    Seqno seqno_max = 0;
  };
  void Summarize(std::size_t first, std::size_t end);
  const RangeTombstone* Newest(std::string_view key, Seqno snapshot) const;
  void Search(std::size_t first, std::size_t end, std::string_view key, Seqno snapshot,
              const RangeTombstone** newest) const;
  // Searches the nodes at indexes [first, end) for the largest tombstone end key that is at most
  // `key`. If that end key is greater than `*last`, the function stores it in `*last`.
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
  template <typename Matches>
  const RangeTombstone* FindNewer(std::size_t first, std::size_t end, Seqno since,
                                  Matches& matches) const {
    if (first == end) return nullptr;
    const std::size_t middle = first + (end - first) / 2;
    const Node& root = nodes_[middle];
    if (root.seqno_max <= since) return nullptr;
    if (root.tombstone.seqno > since && matches(root.tombstone)) return &root.tombstone;
    const RangeTombstone* const found = FindNewer(first, middle, since, matches);
    return found != nullptr ? found : FindNewer(middle + 1, end, since, matches);
  }

  std::vector<Node> nodes_;
};

// Returns the encoding of `tombstones` for a table file (docs/internals/formats/sstable.md). The
// tombstones must be in the order of StoredBefore.
//
//   offset  size  field
//        0     4  count             at least 1
//   then, for each tombstone:
//       varint    begin size        followed by the start key
//       varint    end size          followed by the end key
//            8    seqno
std::string EncodeRangeTombstones(std::span<const RangeTombstone> tombstones);

// Decodes the output of EncodeRangeTombstones. The returned keys are views into `bytes`. Returns
// kCorruption, with the index and offset of the bad tombstone, unless `bytes` holds one or more
// valid tombstones in the right order and nothing else.
Result<std::vector<RangeTombstone>> DecodeRangeTombstones(std::string_view bytes);

}  // namespace beachdb
