#include "engine/transaction_iterator.h"

#include <utility>

#include "write/key_state.h"

namespace beachdb {

TransactionIterator::TransactionIterator(std::unique_ptr<DbIterator> stored,
                                         std::shared_ptr<TransactionView> view, Status refusal)
    : stored_(std::move(stored)),
      view_(std::move(view)),
      visible_(view_->writes.count()),
      refusal_(std::move(refusal)) {}

void TransactionIterator::StartForward() {
  forward_ = true;
  if (edge_ < stored_->lower()) edge_ = stored_->lower();
  stored_->Seek(edge_);
  own_ = view_->writes.FirstFrom(edge_, visible_);
}

void TransactionIterator::StartBackward() {
  forward_ = false;
  if (edge_.empty() || stored_->BeyondUpper(edge_)) edge_ = stored_->upper();
  SeekStoredBefore(edge_);
  own_ = view_->writes.LastBefore(edge_, visible_);
}

void TransactionIterator::SeekStoredBefore(std::string_view end) {
  if (end.empty()) return stored_->SeekToLast();
  stored_->SeekForPrev(end);
  if (stored_->Valid() && stored_->key() == end) stored_->Prev();
}

void TransactionIterator::StepStored() {
  if (forward_) return stored_->Next();
  stored_->Prev();
}

void TransactionIterator::StepOwn() {
  const WriteIndex& writes = view_->writes;
  own_ = forward_ ? writes.FirstAfter(own_->key, visible_) : writes.LastBefore(own_->key, visible_);
}

void TransactionIterator::MoveInputs(Step step, std::string_view target) {
  if (step == Step::kNext || step == Step::kPrev) {
    if (forward_ == (step == Step::kNext)) return shows_own_ ? StepOwn() : StepStored();
    target = shows_own_ ? own_->key : stored_->key();
  }
  edge_.assign(target);
  // No key sorts between a key and that key with a zero byte appended.
  if (step == Step::kNext || step == Step::kSeekForPrev) edge_.push_back('\0');
  if (step == Step::kFirst || step == Step::kSeek || step == Step::kNext) return StartForward();
  StartBackward();
}

IteratorSource::Position TransactionIterator::Settle() {
  while (stored_->Valid() || stored_->status().ok()) {
    if (own_.has_value() && (stored_->BeyondUpper(own_->key) || stored_->BelowLower(own_->key))) {
      own_.reset();
    }
    shows_own_ =
        !stored_->Valid() ||
        (own_.has_value() && (forward_ ? own_->key < stored_->key() : stored_->key() < own_->key));
    if (shows_own_) {
      if (!own_.has_value()) break;
      const KeyState state = StateAfter(*own_, [this] { return stored_->Now(); });
      if (state.exists) return {true, state.marked, own_->key, state.value, state.expires_at};
      StepOwn();
    } else if (own_.has_value() && own_->key == stored_->key()) {
      StepStored();
    } else if (const RangeStretch deleted = view_->writes.DeletedAround(stored_->key(), visible_);
               deleted.seqno == 0) {
      return {true, stored_->marked(), stored_->key(), stored_->value(), stored_->expires_at()};
    } else if (forward_) {
      stored_->Seek(deleted.end);
    } else {
      SeekStoredBefore(deleted.begin);
    }
  }
  return {};
}

void TransactionIterator::Record(ReadSet& reads, const Position& position, bool is_seek) {
  if (!position.valid && !stored_->status().ok()) return;
  if (position.valid && !shows_own_) reads.AddExpiry(position.expires_at);
  // Both ends of a new range are at edge_ until the code below moves one of them.
  if (is_seek) range_ = reads.AddRange({edge_, edge_});
  ScannedRange& range = reads.range(range_);
  if (!forward_) {
    const std::string_view reached = position.valid ? position.key : stored_->lower();
    if (is_seek || reached < range.begin) range.begin = reached;
  } else if (!position.valid) {
    range.end = stored_->upper();
  } else if (is_seek || !range.EndsAfter(position.key)) {
    range.end.assign(position.key).push_back('\0');
  }
}

IteratorSource::Position TransactionIterator::Move(Step step, std::string_view target) {
  if (!refusal_.ok()) return {};
  MoveInputs(step, target);
  const Position position = Settle();
  if (view_->reads != nullptr) {
    Record(*view_->reads, position, step != Step::kNext && step != Step::kPrev);
  }
  return position;
}

}  // namespace beachdb
