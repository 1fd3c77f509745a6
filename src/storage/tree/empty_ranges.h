// Remembers key ranges that hold only deleted keys, so that iterators can skip them.
//
// When a database is used as a queue, each scan for the head steps over the tombstones of all items
// that were taken before. An iterator that has passed many tombstones reports the range, the leader
// of the next commit group adopts it, and later seeks into the range jump to its end. The ranges
// exist only in memory, and forgetting one is always safe.
//
//   Note     An iterator reports that [begin, end) has no live key at its snapshot.
//   Adopt    The leader accepts the reported range, up to the first key that was put since.
//   Fill     The leader removes the key of each new put from the range that contains it.
//   EndOf    An iterator asks how far it may skip.
//
// Invariant: no snapshot from a range's `since` up to the visible seqno sees a put in that range.
// This includes expired puts, because the application's clock may go backwards. The invariant holds
// because the leader updates the ranges before its writes become visible, and an iterator reads
// them after it has taken its snapshot.
//
// Thread safety: any thread may call any(), Note and EndOf. The other functions require the commit
// lock.
// Limits: the newest 128 ranges are kept, and their bounds are at most 1 KiB long.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/mutex.h"
#include "base/shared_atomic.h"
#include "kv/internal_key.h"
#include "memtable/memtable.h"

namespace beachdb {

class EmptyRanges {
 public:
  EmptyRanges() = default;
  ~EmptyRanges() { delete ranges_.load(); }
  EmptyRanges(const EmptyRanges&) = delete;
  EmptyRanges& operator=(const EmptyRanges&) = delete;

  // Returns false if there are no ranges and no pending report, so that callers can skip the other
  // functions.
  bool any() const { return any_.load(std::memory_order_relaxed); }

  // Reports that [begin, end) has no live key at `snapshot`. This replaces an earlier report that
  // has not been adopted yet.
  void Note(std::string_view begin, std::string_view end, Seqno snapshot);
  // If `key` is in a range that is empty at `snapshot`, stores the end of that range in `end` and
  // returns true. `key` may point into `end`.
  bool EndOf(std::string_view key, Seqno snapshot, std::string& end) const;

  // Turns the pending report into a range. `active` must hold all writes with seqnos after
  // `sealed`, up to `visible`.
  void Adopt(const MemTable& active, Seqno sealed, Seqno visible);
  // Removes the keys that `batch` puts from the ranges.
  // REQUIRES: the batch is valid and not visible yet.
  void Fill(std::string_view batch);
  // Forgets the ranges that have not been extended after `seqno`. Unused ranges are dropped because
  // they add a search to every put.
  void ForgetUpTo(Seqno seqno);

 private:
  struct Range {
    std::string begin;
    std::string end;
    Seqno since = 0;
    int splits = 0;  // how often puts have split this range
  };
  using Ranges = std::vector<std::shared_ptr<const Range>>;  // in key order, disjoint

  static Ranges::const_iterator FirstEndingAfter(const Ranges& ranges, std::string_view key);
  void EndAtFirstPut(Range& note, const MemTable& active) const;
  void Insert(Range range);
  void TakeOut(std::string_view key);
  void Publish(Ranges ranges);

  std::atomic<bool> any_{false};  // written under mu_
  // This list is replaced as a whole, and old lists are freed by epoch-based reclamation.
  SharedAtomic<const Ranges*> ranges_{new Ranges};
  Mutex mu_;
  // This is the pending report. Its `since` is the snapshot of the iterator.
  std::optional<Range> note_ GUARDED_BY(mu_);
};

}  // namespace beachdb
