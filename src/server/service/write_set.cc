#include "service/write_set.h"

#include <algorithm>
#include <utility>

#include "base/try.h"

namespace beachdb::service {
namespace {

bool IsPointChange(const Change& change) { return change.what <= Change::What::kDelete; }

}  // namespace

Status WriteSet::Reserve(std::size_t bytes) {
  const std::size_t needed = reserved_ + bytes;
  if (needed > kFreeBytes) RETURN_IF_ERROR(charge_.Grow(needed - kFreeBytes - charge_.bytes()));
  reserved_ = needed;
  return OkStatus();
}

void WriteSet::RunCommitHooks() {
  for (const Hook& hook : hooks_) {
    if (hook.on_commit) hook.on_commit();
  }
}

void WriteSet::Add(const Change& change) {
  changes_.push_back(change);
  bytes_ += sizeof change + change.key.size() + change.value.size();
  if (IsPointChange(change) && !change.is_cleanup) watches_.Touch(change.key, watch_log_);
  if (change.what == Change::What::kDeleteRange)
    watches_.Touch(change.key, change.value, watch_log_);
}

void WriteSet::Index() {
  for (std::size_t i = replaced_.size(); i < changes_.size(); ++i) {
    const Change& change = changes_[i];
    if (change.what == Change::What::kDeleteRange) ranges_.Add(change.key, change.value, i);
    replaced_.push_back(IsPointChange(change)
                            ? std::exchange(latest_.try_emplace(change.key, kNone).first->second, i)
                            : kNone);
  }
}

const Change* WriteSet::Find(std::string_view key) {
  Index();
  const auto found = latest_.find(key);
  const std::size_t latest = found == latest_.end() ? kNone : found->second;
  if (const auto range = ranges_.Find(key); range && (latest == kNone || *range > latest))
    return &changes_[*range];
  if (latest != kNone) return &changes_[latest];
  return below != nullptr ? below->Find(key) : nullptr;
}

const WriteSet::OrderedKeys& WriteSet::ChangedKeys() {
  Index();
  for (; ordered_changes_ < changes_.size(); ++ordered_changes_) {
    if (IsPointChange(changes_[ordered_changes_]))
      ordered_keys_.insert(changes_[ordered_changes_].key);
  }
  return ordered_keys_;
}

void WriteSet::Rewind(Mark mark) {
  ordered_changes_ = std::min(ordered_changes_, mark.changes);
  for (; replaced_.size() > mark.changes; replaced_.pop_back()) {
    const Change& change = changes_[replaced_.size() - 1];
    if (!IsPointChange(change)) continue;
    if (replaced_.back() != kNone) {
      latest_[change.key] = replaced_.back();
      continue;
    }
    // The indexes must not keep a view of the key, because its pipeline may be reused.
    latest_.erase(change.key);
    ordered_keys_.erase(change.key);
  }
  changes_.resize(mark.changes);
  ranges_.RemoveFrom(mark.changes);
  for (; watch_log_.size() > mark.watch_steps; watch_log_.pop_back())
    watches_.Undo(watch_log_.back());
  for (; hooks_.size() > mark.hooks; hooks_.pop_back()) {
    if (hooks_.back().on_rollback) hooks_.back().on_rollback();
  }
}

// Skips each change that the index shows to be overwritten by a later change. This is safe because
// the batch is applied atomically, so no reader could see the overwritten value. For example, a
// counter that is incremented many times appears in the batch at most twice.
Status WriteSet::WriteTo(WriteBatch& batch) const {
  std::vector<bool> replaced(changes_.size());
  for (const std::size_t i : replaced_) {
    if (i != kNone) replaced[i] = true;
  }
  for (std::size_t i = 0; i < changes_.size(); ++i) {
    const Change& change = changes_[i];
    if (replaced[i]) continue;
    if (change.what == Change::What::kPut) {
      RETURN_IF_ERROR(change.is_head
                          ? batch.PutMarked(change.key, change.value, change.expires_at_ms)
                          : batch.PutExpiringMs(change.key, change.value, change.expires_at_ms));
    }
    if (change.what == Change::What::kDelete) RETURN_IF_ERROR(batch.Delete(change.key));
    if (change.what == Change::What::kDeleteRange)
      RETURN_IF_ERROR(batch.DeleteRange(change.key, change.value));
  }
  return OkStatus();
}

}  // namespace beachdb::service
