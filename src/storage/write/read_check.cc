#include "write/read_check.h"

#include "base/try.h"
#include "write/find_change.h"
#include "write/key_state.h"

namespace beachdb {
namespace {

// The leader checks up to this many keys itself. That takes about as long as a small commit.
constexpr std::size_t kLeaderKeysMax = 16;

}  // namespace

void ReadWatches::Add(ReadCheck& check) {
  MutexLock lock(mu_);
  check.watch_index_ = checks_.size();
  checks_.push_back(&check);
  count_.store(checks_.size());
}

void ReadWatches::Remove(ReadCheck& check) {
  MutexLock lock(mu_);
  checks_.back()->watch_index_ = check.watch_index_;
  checks_[check.watch_index_] = checks_.back();
  checks_.pop_back();
  count_.store(checks_.size(), std::memory_order_relaxed);
}

void ReadWatches::Show(const Writer* writers, Seqno after, Seqno last) {
  MutexLock lock(mu_);
  for (ReadCheck* const check : checks_) {
    if (check->finished_) continue;
    if (check->shown_last_ != after) check->shown_after_ = after;
    check->shown_last_ = last;
    for (const Writer* writer = writers; writer != nullptr && !check->touched_;
         writer = writer->next) {
      if (writer->count > 0) check->touched_ = check->reads_.IsTouchedBy(writer->batch);
    }
  }
}

void ReadCheck::Prepare(EngineContext& context, const LsmTree& tree, ReadWatches& watches) {
  if (reads_.ranges().empty() && reads_.keys().size() <= kLeaderKeysMax) return;
  watches.Add(*this);
  watches_ = &watches;
  // Load the seqno before the state, so that the state holds every write up to that seqno, or a
  // newer write to the same key.
  const Seqno visible = context.snapshots.visible();
  if (visible == checked_) return;
  prepared_ = FindChange(*tree.TakeCurrent(), context.empty_ranges, reads_, checked_);
  checked_ = visible;
}

Status ReadCheck::Finish(EngineContext& context, const LsmTree& tree, Seqno last_seqno) {
  finished_ = true;
  RETURN_IF_ERROR(prepared_);
  if (touched_) return ReadConflict("one of the keys was written during the commit");
  const Seqno unseen_last = shown_last_ == last_seqno ? shown_after_ : last_seqno;
  if (unseen_last > checked_) {
    RETURN_IF_ERROR(FindChange(*tree.TakeCurrent(), context.empty_ranges, reads_, checked_));
  }
  if (IsExpiry(reads_.expires_at()) && !reads_.expires_at().IsAfter(context.expiry.Now())) {
    return ReadConflict("one of the values has expired");
  }
  return OkStatus();
}

}  // namespace beachdb
