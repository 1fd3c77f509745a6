// Decides whether the reads of a transaction are still valid at its position in the commit order.
//
// Every write between the snapshot and that position must be compared with the reads. For a few
// keys, the leader of the commit group does all of that. A search for many keys or for ranges could
// hold up other writers, so the work is then split in three:
//
//   writes up to the start of the commit   the committing thread searches the tree (Prepare)
//   groups that commit in the meantime     their leaders compare their batches (ReadWatches::Show)
//   earlier batches of the same group      its leader compares them (guard_check.h)
//
// The first two parts can leave a gap, because an ingestion has no batches to show, and because a
// leader may look for watches just before one is added. Each watch therefore records which seqnos
// it was shown. Finish searches the tree again unless they follow the checked ones without a gap.
#pragma once

#include <cstddef>
#include <vector>

#include "base/mutex.h"
#include "base/shared_atomic.h"
#include "beachdb/result.h"
#include "kv/internal_key.h"
#include "tree/engine_context.h"
#include "tree/lsm_tree.h"
#include "write/read_set.h"
#include "write/write_queue.h"

namespace beachdb {

class ReadCheck;

// Lists the checks that want to see every commit. The class is thread-safe.
class ReadWatches {
 public:
  void Add(ReadCheck& check);
  void Remove(ReadCheck& check);

  bool any() const { return count_.load(std::memory_order_relaxed) > 0; }
  // Compares the committed batches of a group, whose seqnos are (after, last], with each check.
  // REQUIRES: the caller holds the commit lock.
  void Show(const Writer* writers, Seqno after, Seqno last);

 private:
  Mutex mu_;
  std::vector<ReadCheck*> checks_ GUARDED_BY(mu_);
  SharedAtomic<std::size_t> count_{0};
};

// Lifetime: the reads and the transaction's snapshot must outlive the check.
class ReadCheck {
 public:
  // REQUIRES: `reads` is sealed.
  ReadCheck(const ReadSet& reads, Seqno snapshot) : reads_(reads), checked_(snapshot) {}
  ReadCheck(const ReadCheck&) = delete;
  ReadCheck& operator=(const ReadCheck&) = delete;
  ~ReadCheck() {
    if (watches_ != nullptr) watches_->Remove(*this);
  }

  const ReadSet& reads() const { return reads_; }

  // Does the part of the check that needs no commit lock. A conflict is kept for Finish to report.
  // The caller thus learns of it only once the conflicting write is visible to a retry.
  void Prepare(EngineContext& context, const LsmTree& tree, ReadWatches& watches);
  // Returns kConflict if a write up to `last_seqno` has touched the reads, or if a value that was
  // read has expired. REQUIRES: the caller holds the commit lock, and `last_seqno` is the last
  // seqno of the previous group.
  Status Finish(EngineContext& context, const LsmTree& tree, Seqno last_seqno);

 private:
  friend class ReadWatches;

  const ReadSet& reads_;
  ReadWatches* watches_ = nullptr;  // set while this check is listed there
  std::size_t watch_index_ = 0;     // its position in that list, which the list's mutex protects
  Seqno checked_;                   // `prepared_` covers all writes up to this seqno
  Status prepared_;

  // The commit lock protects the following fields. The check was shown all writes with seqnos in
  // (shown_after_, shown_last_].
  Seqno shown_after_ = 0;
  Seqno shown_last_ = 0;
  bool touched_ = false;   // true if a write that was shown has touched the reads
  bool finished_ = false;  // true once Finish has been called
};

}  // namespace beachdb
