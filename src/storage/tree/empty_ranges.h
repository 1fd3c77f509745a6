// Ranges of keys that hold nothing but what is deleted, so that iterators need not step through it.
//
// Whoever takes from a queue meets the tombstones of all that was taken before. An iterator that
// has passed many leaves a note, the leader of the next commit adopts it, and later seeks into that
// range begin at its end. Nothing of it is stored, and to forget a range is always right.
//
//   Note     an iterator     nothing lives in [begin, end) at its snapshot
//   Adopt    the leader      the note, up to the first key that has been put since
//   Fill     the leader      a put takes its key out of the range that has it
//   EndOf    an iterator     how far it may jump
//
// The invariant: in a range no snapshot from its `since` up to the visible seqno sees a put, not
// even one that has expired (a caller's clock may go back). Only the leader can keep it: it changes
// the ranges before its writes become visible, and an iterator asks after it has got its snapshot.
//
// Thread safety: any, Note and EndOf from any thread; the rest from whoever has the turn to commit.
// Limits: 128 ranges, the newest; between keys of up to 1 KiB.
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

  // False: there is neither a range nor a note, so nothing to ask and nothing to do.
  bool any() const { return any_.load(std::memory_order_relaxed); }

  // Takes the place of a note that has not been adopted yet.
  void Note(std::string_view begin, std::string_view end, Seqno snapshot);
  // False: `key` is in no range that holds for `snapshot`. It may lie in `end`.
  bool EndOf(std::string_view key, Seqno snapshot, std::string& end) const;

  // `active` has all that was written behind the seqno `sealed`, up to `visible`.
  void Adopt(const MemTable& active, Seqno sealed, Seqno visible);
  // REQUIRES: the batch is valid, and not visible yet.
  void Fill(std::string_view batch);
  // Forgets the ranges that nobody has extended behind this seqno: each costs every put a search.
  void ForgetUpTo(Seqno seqno);

 private:
  struct Range {
    std::string begin;
    std::string end;
    Seqno since = 0;
    int splits = 0;  // by puts
  };
  using Ranges = std::vector<std::shared_ptr<const Range>>;  // in key order, disjoint

  static Ranges::const_iterator FirstEndingAfter(const Ranges& ranges, std::string_view key);
  void EndAtFirstPut(Range& note, const MemTable& active) const;
  void Insert(Range range);
  void TakeOut(std::string_view key);
  void Publish(Ranges ranges);

  std::atomic<bool> any_{false};                    // written under mu_
  SharedAtomic<const Ranges*> ranges_{new Ranges};  // replaced whole, freed by epochs
  Mutex mu_;
  std::optional<Range> note_ GUARDED_BY(mu_);  // `since` is the iterator's snapshot
};

}  // namespace beachdb
