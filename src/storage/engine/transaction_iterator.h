// Scans the view of a transaction. It merges a scan of the transaction's snapshot with the
// transaction's own writes, and records the key ranges that it moves over as read.
//
// Each seek starts a new range in the read set, and each step extends that range to the new key.
// The scan of the snapshot may be further ahead, but the caller has not seen those keys.
//
// Thread safety: this class is not thread-safe.
// Lifetime: the iterator may outlive its transaction, and then records nothing.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "engine/write_index.h"
#include "read/db_iterator.h"
#include "read/iterator_source.h"
#include "write/read_set.h"

namespace beachdb {

// The part of a transaction that its iterators share.
struct TransactionView {
  WriteIndex writes;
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
  // Positions both inputs on their first keys at or after edge_.
  void StartForward();
  // Positions both inputs on their last keys before edge_, or on their last keys if it is empty.
  void StartBackward();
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

  const std::unique_ptr<DbIterator> stored_;
  const std::shared_ptr<TransactionView> view_;
  const Seqno visible_;  // the number of the transaction's writes that this iterator sees
  const Status refusal_;

  bool forward_ = true;
  std::optional<BatchOp> own_;  // the transaction's next write in the direction of the scan
  bool shows_own_ = false;      // true if the current key comes from own_, and not from stored_
  std::string edge_;            // where the last seek or change of direction started
  std::size_t range_ = 0;       // the index of the current range in the read set
};

}  // namespace beachdb
