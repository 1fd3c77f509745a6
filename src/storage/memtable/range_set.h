// An immutable set of a memtable's range tombstones. Most of the tombstones are kept sorted. The
// newest few are in a short unsorted list, so that adding a tombstone does not require sorting all
// of them again.
//
// Thread safety: immutable, and therefore thread-safe.
// Lifetime: the keys are views of bytes that the memtable owns. Copies share the sorted set.
#pragma once

#include <algorithm>
#include <cstddef>
#include <memory>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/range_tombstones.h"

namespace beachdb {

class RangeSet {
 public:
  // The maximum number of recently added tombstones that are kept in the unsorted list recent_. The
  // limit is small, because every lookup scans that whole list.
  static constexpr std::size_t kRecentMax = 32;

  // Builds a set from `all`, which lists the range tombstones in the order in which they were
  // added. `before` is the memtable's previous set, or nullptr. To avoid sorting, the new set
  // shares the sorted tombstones of `before`, and keeps the newer tombstones in an unsorted list.
  // If that list would have more than kRecentMax elements, the constructor sorts all tombstones
  // again instead.
  RangeSet(std::span<const RangeTombstone> all, const RangeSet* before) {
    if (before != nullptr && all.size() - before->sorted_->size() <= kRecentMax) {
      sorted_ = before->sorted_;
      recent_.assign(all.begin() + static_cast<std::ptrdiff_t>(sorted_->size()), all.end());
    } else {
      sorted_ = std::make_shared<const RangeTombstones>(
          std::vector<RangeTombstone>(all.begin(), all.end()));
    }
  }

  // Returns the seqno of the newest tombstone that covers `key` at `snapshot`, or 0 (see
  // RangeTombstones::Covering).
  Seqno Covering(std::string_view key, Seqno snapshot) const {
    Seqno newest = sorted_->Covering(key, snapshot);
    for (const RangeTombstone& tombstone : recent_) {
      if (tombstone.seqno <= snapshot && tombstone.Covers(key)) {
        newest = std::max(newest, tombstone.seqno);
      }
    }
    return newest;
  }

  // Returns a key range around `key` in which Covering gives the same result (see
  // RangeTombstones::Around).
  RangeStretch Around(std::string_view key, Seqno snapshot) const {
    RangeStretch stretch = sorted_->Around(key, snapshot);
    for (const RangeTombstone& tombstone : recent_) {
      stretch.Narrow(StretchAround(key, tombstone, snapshot));
    }
    return stretch;
  }
  // Calls `visit(tombstone)` for each tombstone that covers `key`.
  template <typename Visit>
  void VisitCovering(std::string_view key, Visit visit) const {
    sorted_->VisitCovering(key, visit);
    for (const RangeTombstone& tombstone : recent_) {
      if (tombstone.Covers(key)) visit(tombstone);
    }
  }
  // Works like RangeTombstones::FindNewer.
  template <typename Matches>
  const RangeTombstone* FindNewer(Seqno since, Matches matches) const {
    for (const RangeTombstone& tombstone : recent_) {
      if (tombstone.seqno > since && matches(tombstone)) return &tombstone;
    }
    return sorted_->FindNewer(since, matches);
  }

  // Appends all tombstones to `out`, in no particular order.
  void AppendTo(std::vector<RangeTombstone>& out) const {
    for (std::size_t i = 0; i < sorted_->size(); ++i) out.push_back((*sorted_)[i]);
    out.insert(out.end(), recent_.begin(), recent_.end());
  }

  std::size_t MemoryUsage() const { return sorted_->MemoryUsage() + RecentMemory(); }
  // Returns the number of bytes that destroying this set would free while the set `kept` stays
  // alive. If both sets share their sorted tombstones, the result does not include those
  // tombstones.
  std::size_t MemoryBeside(const RangeSet& kept) const {
    return kept.sorted_ == sorted_ ? RecentMemory() : MemoryUsage();
  }

 private:
  std::size_t RecentMemory() const { return recent_.capacity() * sizeof(RangeTombstone); }

  std::shared_ptr<const RangeTombstones> sorted_;
  std::vector<RangeTombstone> recent_;
};

}  // namespace beachdb
