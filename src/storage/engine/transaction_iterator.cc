#include "engine/transaction_iterator.h"

#include <iterator>
#include <utility>

#include "write/key_state.h"

namespace beachdb {

void DeadRuns::Add(std::string begin, std::string end, Seqno since) {
  Run joined{std::move(end), since};
  if (!joined.EndsAfter(begin)) return;
  auto next = runs_.lower_bound(begin);
  if (next != runs_.begin() && std::prev(next)->second.Reaches(begin)) begin = (--next)->first;
  while (next != runs_.end() && (joined.end.empty() || next->first <= joined.end)) {
    if (next->second.Reaches(joined.end)) joined.end = std::move(next->second.end);
    next = runs_.erase(next);
  }
  runs_.emplace_hint(next, std::move(begin), std::move(joined));
}

void DeadRuns::TakeOut(std::string_view key) {
  const auto next = runs_.upper_bound(key);
  if (next == runs_.begin() || !std::prev(next)->second.EndsAfter(key)) return;
  auto split = runs_.extract(std::prev(next));
  Run& run = split.mapped();
  Add(std::move(split.key()), std::string(key), run.since);
  Add(std::string(key) + '\0', std::move(run.end), run.since);
}

std::optional<std::string_view> DeadRuns::EndFrom(std::string_view key, Seqno visible) const {
  const auto next = runs_.upper_bound(key);
  if (next == runs_.begin()) return std::nullopt;
  const Run& run = std::prev(next)->second;
  if (run.since > visible || !run.EndsAfter(key)) return std::nullopt;
  return run.end;
}

std::optional<std::string_view> DeadRuns::BeginBefore(std::string_view end, Seqno visible) const {
  const auto next = end.empty() ? runs_.end() : runs_.lower_bound(end);
  if (next == runs_.begin()) return std::nullopt;
  const auto& [begin, run] = *std::prev(next);
  if (run.since > visible || !run.Reaches(end)) return std::nullopt;
  return begin;
}

TransactionIterator::TransactionIterator(std::unique_ptr<DbIterator> stored,
                                         std::shared_ptr<TransactionView> view, Status refusal)
    : stored_(std::move(stored)),
      view_(std::move(view)),
      visible_(view_->writes.Pin()),
      refusal_(std::move(refusal)) {}

void TransactionIterator::Start() {
  exhausted_ = false;
  if (forward_) {
    if (edge_ < stored_->lower()) edge_ = stored_->lower();
  } else if (edge_.empty() || stored_->BeyondUpper(edge_)) {
    edge_ = stored_->upper();
  }
  // Only a seek clears an earlier error of stored_, and a jump may need none.
  if (!stored_->status().ok() || !JumpFrom(edge_)) SeekInputs(edge_);
}

void TransactionIterator::SeekInputs(std::string_view edge) {
  own_ = forward_ ? view_->writes.FirstFrom(edge) : view_->writes.LastBefore(edge);
  if (forward_) return stored_->Seek(edge);
  SeekStoredBefore(edge);
}

bool TransactionIterator::JumpFrom(std::string_view edge) {
  const std::optional<std::string_view> bound =
      forward_ ? view_->dead.EndFrom(edge, *visible_) : view_->dead.BeginBefore(edge, *visible_);
  if (!bound.has_value()) return false;
  exhausted_ = bound->empty();
  if (!exhausted_) SeekInputs(*bound);
  return true;
}

bool TransactionIterator::JumpFromDead(std::string_view key) {
  if (!dead_from_.has_value()) dead_from_ = key;
  return JumpFrom(key);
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
  own_ = forward_ ? std::next(own_) : view_->writes.Previous(own_);
}

void TransactionIterator::MoveInputs(Step step, std::string_view target) {
  if (step == Step::kNext || step == Step::kPrev) {
    if (forward_ == (step == Step::kNext)) return shows_own_ ? StepOwn() : StepStored();
    target = shows_own_ ? std::string_view(own_->first) : stored_->key();
  }
  edge_.assign(target);
  // No key sorts between a key and that key with a zero byte appended.
  if (step == Step::kNext || step == Step::kSeekForPrev) edge_.push_back('\0');
  forward_ = step == Step::kFirst || step == Step::kSeek || step == Step::kNext;
  Start();
}

IteratorSource::Position TransactionIterator::Settle() {
  const WriteIndex& writes = view_->writes;
  while (!exhausted_ && (stored_->Valid() || stored_->status().ok())) {
    const std::string_view own_key = own_ != writes.none() ? own_->first : std::string_view();
    shows_own_ =
        !own_key.empty() && !stored_->BeyondUpper(own_key) && !stored_->BelowLower(own_key) &&
        (!stored_->Valid() || (forward_ ? own_key <= stored_->key() : stored_->key() <= own_key));
    if (shows_own_) {
      const std::optional<BatchOp> op = writes.At(own_, *visible_);
      if (!op.has_value()) {  // The key was first written after this iterator was created.
        StepOwn();
      } else if (stored_->Valid() && stored_->key() == own_key) {
        StepStored();
      } else {
        const KeyState state = StateAfter(*op, [this] { return stored_->Now(); });
        if (state.exists) return {true, state.marked, own_key, state.value, state.expires_at};
        if (!JumpFromDead(own_key)) StepOwn();
      }
      continue;
    }
    if (!stored_->Valid()) break;
    const RangeStretch deleted = writes.DeletedAround(stored_->key(), *visible_);
    if (deleted.seqno == 0) {
      return {true, stored_->marked(), stored_->key(), stored_->value(), stored_->expires_at()};
    }
    if (JumpFromDead(stored_->key())) continue;
    if (forward_) {
      stored_->Seek(deleted.end);
    } else {
      SeekStoredBefore(deleted.begin);
    }
  }
  return {};
}

void TransactionIterator::Record(ReadSet& reads, const Position& position, bool is_seek) {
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

void TransactionIterator::AddDeadRun(const Position& position) {
  // An iterator that misses the newest writes cannot tell which keys they have put.
  if (*visible_ != view_->writes.count()) return;
  if (forward_) {
    view_->dead.Add(*dead_from_, std::string(position.valid ? position.key : stored_->upper()),
                    *visible_);
  } else {
    view_->dead.Add(
        position.valid ? std::string(position.key) + '\0' : std::string(stored_->lower()),
        *dead_from_, *visible_);
  }
}

IteratorSource::Position TransactionIterator::Move(Step step, std::string_view target) {
  if (!refusal_.ok()) return {};
  const std::uint64_t skipped = stored_->skipped_entries();
  dead_from_.reset();
  MoveInputs(step, target);
  const Position position = Settle();
  if (view_->reads == nullptr || (!position.valid && !stored_->status().ok())) return position;
  const bool is_seek = step != Step::kNext && step != Step::kPrev;
  Record(*view_->reads, position, is_seek);
  if (is_seek && (dead_from_.has_value() || stored_->skipped_entries() != skipped)) {
    dead_from_ = edge_;
  }
  if (dead_from_.has_value()) AddDeadRun(position);
  return position;
}

}  // namespace beachdb
