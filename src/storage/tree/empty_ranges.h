// Remembers key ranges that hold only deleted keys, so that iterators can skip them.
//
// When a database is used as a queue, each scan for the head steps over the tombstones of all items
// that were removed before. An iterator that has passed many tombstones reports their key range.
// The thread that commits the next group of writes (the leader) validates and stores the range, and
// later seeks into the range jump over it. The ranges exist only in memory, and forgetting one
// is always safe.
//
//   Note     An iterator reports that [begin, end) has no live key at its snapshot.
//   Adopt    The leader accepts the reported range, up to the first key that was put since.
//   Fill     The leader removes the key of each new put from the range that contains it.
//   EndOf    An iterator asks how far it may skip. In reverse, it calls BeginBefore.
//
// Invariant: a range contains no visible put for any snapshot at or after the range's `since`
// seqno. An expired put also counts as a put here, because the application's clock may go
// backwards. The invariant holds because the leader updates the ranges before its writes become
// visible, and an iterator reads the ranges after it has taken its snapshot.
//
// In a read-only engine, each refresh takes the leader's part (engine/follower.h).
//
// Thread safety: any thread may call any(), Note, EndOf and BeginBefore. The other functions
// require the commit lock, or the lock of the refresh.
// Limits: at most 8,192 ranges are kept, and their bounds are at most 1 KiB long.
#pragma once

#include <atomic>
#include <optional>
#include <string>
#include <string_view>

#include "base/mutex.h"
#include "kv/internal_key.h"
#include "memtable/memtable.h"
#include "tree/empty_range_list.h"
#include "tree/snapshot_list.h"

namespace beachdb {

class EmptyRanges {
 public:
  // Returns true if any empty range is stored, or has been reported with Note and is waiting to be
  // stored. This check is cheap, so callers use it to avoid calling the other functions.
  bool any() const { return any_.load(std::memory_order_relaxed); }

  // Reports that [begin, end) has no live key at `snapshot`. The report takes effect at the next
  // call to Adopt. Only the latest report is kept until then.
  void Note(std::string_view begin, std::string_view end, Seqno snapshot);
  // Returns true if `key` is in a key range that is known to hold no live keys at `snapshot`. In
  // that case, the end of the range is stored in `end`. `key` may be a view of the string `end`.
  bool EndOf(std::string_view key, Seqno snapshot, std::string& end) const {
    return ranges_.EndOf(key, snapshot, end);
  }
  // Works like EndOf for the keys just before `end`, and stores the first key of their range.
  bool BeginBefore(std::string_view end, Seqno snapshot, std::string& begin) const {
    return ranges_.BeginBefore(end, snapshot, begin);
  }

  // Stores the range that was last reported with Note, so that iterators can skip it. The range is
  // cut off at the first key that has been put since the report. To find that key, `active` must
  // hold all writes with seqnos in (sealed, visible]. Snapshots from `since` on may skip the range.
  // The live `snapshots` decide which of the earlier ranges are joined.
  // REQUIRES: since >= visible, and no such snapshot reads tables that a compaction had replaced
  // before the report. Those tables may hold an expired value that the report has not seen.
  void Adopt(const MemTable& active, Seqno sealed, Seqno visible, Seqno since,
             const SnapshotList& snapshots);
  // Updates the ranges that are recorded as empty, so that they exclude every key that `batch`
  // puts.
  // REQUIRES: the batch is valid and not visible yet.
  void Fill(std::string_view batch);
  // Forgets the ranges that were last stored or extended at or before `seqno`. Old ranges are not
  // worth keeping, because every put must search the list of ranges.
  void ForgetUpTo(Seqno seqno);

 private:
  void EndAtFirstPut(EmptyRange& note, const MemTable& active) const;

  std::atomic<bool> any_{false};  // written under mu_
  EmptyRangeList ranges_;
  Mutex mu_;
  // The key range that an iterator reported as empty by calling Note(), until Adopt() processes the
  // report. The range's `since` field holds the seqno of the iterator's snapshot.
  std::optional<EmptyRange> note_ GUARDED_BY(mu_);
};

}  // namespace beachdb
