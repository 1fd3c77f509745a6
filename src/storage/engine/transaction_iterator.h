// Scans the view of a transaction. It merges a scan of the transaction's snapshot with the
// transaction's own writes, and records the key ranges that it moves over as read.
//
// Each seek starts a new range in the read set, and each step extends that range to the new key.
// The scan of the snapshot may be further ahead, but the caller has not seen those keys.
//
// Thread safety: this class is not thread-safe.
// Lifetime: the iterator may outlive its transaction, and then changes nothing in the view.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "engine/write_index.h"
#include "kv/internal_key.h"
#include "read/db_iterator.h"
#include "read/iterator_source.h"
#include "write/read_set.h"

namespace beachdb {

// Remembers the key ranges in which a transaction's iterators have found only deleted and expired
// keys, so that later moves in either direction jump over them. Without it, a transaction that
// drains a queue would step over all items that it has removed in every seek.
//
// Invariant: a run has no live key for any iterator that sees at least the first `since` writes of
// the transaction. It holds because the transaction's snapshot and time never change, and because
// each of its puts takes its key out.
//
// Thread safety: the const methods may run concurrently with each other.
// In all methods, an empty bound is no bound.
class DeadRuns {
 public:
  // Adds the run [begin, end), and joins it with the runs that it touches.
  // REQUIRES: `since` counts all writes for which TakeOut has been called.
  void Add(std::string begin, std::string end, Seqno since);
  // Removes `key` from the run that contains it.
  void TakeOut(std::string_view key);

  // These methods return the far bound of a run for an iterator that sees `visible` writes. EndFrom
  // finds the run that contains `key`, and BeginBefore the one with the keys just before `end`. The
  // result is valid until the next change.
  std::optional<std::string_view> EndFrom(std::string_view key, Seqno visible) const;
  std::optional<std::string_view> BeginBefore(std::string_view end, Seqno visible) const;

 private:
  struct Run {
    std::string end;
    Seqno since = 0;

    bool EndsAfter(std::string_view key) const { return end.empty() || key < end; }
    // Returns true if the run ends at the upper bound `bound` or later.
    bool Reaches(std::string_view bound) const {
      return end.empty() || (!bound.empty() && bound <= end);
    }
  };

  std::map<std::string, Run, std::less<>> runs_;  // by their first keys; no two runs touch
};

// The part of a transaction that its iterators share.
struct TransactionView {
  WriteIndex writes;
  DeadRuns dead;
  ReadSet* reads = nullptr;  // nullptr once the transaction has ended
};

class TransactionIterator final : public IteratorSource {
 public:
  // The iterator sees the writes that the view's index holds now. If `refusal` is an error, the
  // iterator is never valid and reports that error.
  TransactionIterator(std::unique_ptr<DbIterator> stored, std::shared_ptr<TransactionView> view,
                      Status refusal);

  Position Move(Step step, std::string_view target) override;
  Status status() const override { return refusal_.ok() ? stored_->status() : refusal_; }
  void SkipValues() override { stored_->SkipValues(); }
  std::uint64_t skipped_entries() const override { return stored_->skipped_entries(); }

 private:
  // Starts a scan in the current direction at edge_, after moving edge_ within the bounds.
  void Start();
  // Positions both inputs on their first keys at or after `edge`. In reverse, it positions them on
  // their last keys before `edge`, or on their last keys if `edge` is empty.
  void SeekInputs(std::string_view edge);
  // Works like SeekInputs and also skips the known dead run at `edge`. Returns false and moves
  // nothing if there is no such run.
  bool JumpFrom(std::string_view edge);
  // Notes that the move has reached the dead key `key`, and returns JumpFrom(key).
  bool JumpFromDead(std::string_view key);
  void SeekStoredBefore(std::string_view end);
  void StepStored();
  void StepOwn();
  // Moves both inputs to the keys from which the result of `step` is chosen.
  void MoveInputs(Step step, std::string_view target);
  // Advances the inputs until one of them is on a live key, and returns that key's position.
  Position Settle();
  // Adds the keys that a move has passed to the read set. `is_seek` is true if the move started at
  // edge_, and false if it continued from the previous position.
  void Record(ReadSet& reads, const Position& position, bool is_seek);
  // Remembers that the keys from dead_from_ to `position` are dead.
  void AddDeadRun(const Position& position);

  const std::unique_ptr<DbIterator> stored_;
  const std::shared_ptr<TransactionView> view_;
  // The number of the transaction's writes that this iterator sees. It pins those writes.
  const std::shared_ptr<const Seqno> visible_;
  const Status refusal_;

  bool forward_ = true;
  WriteIndex::Cursor own_;  // the next written key in the direction of the scan
  bool exhausted_ = false;  // true if a jump has passed all keys
  bool shows_own_ = false;  // true if the current key comes from own_, and not from stored_
  std::string edge_;        // where the last seek or change of direction started
  std::optional<std::string> dead_from_;  // where the dead keys that this move has passed start
  std::size_t range_ = 0;                 // the index of the current range in the read set
};

}  // namespace beachdb
