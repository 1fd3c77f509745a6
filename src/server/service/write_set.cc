#include "service/write_set.h"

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

std::string_view WriteSet::Keep(std::string_view bytes) {
  constexpr std::size_t kSmallBytesMax = 1024;
  if (bytes.size() > kSmallBytesMax) return kept_.emplace_front(bytes);
  char* const copy = static_cast<char*>(small_objects_.allocate(bytes.size(), 1));
  return {copy, bytes.copy(copy, bytes.size())};
}

void WriteSet::Index() {
  for (std::size_t i = latest_.size(); i < changes_.size(); ++i) {
    const Change& change = changes_[i];
    if (change.what == Change::What::kDeleteRange) ranges_.Add(change.key, change.value, i);
    latest_.Add(IsPointChange(change) ? change.key : std::string_view());
  }
}

const Change* WriteSet::Find(std::string_view key) {
  const std::uint32_t hash = KeyIndex::HashOf(key);
  for (WriteSet* set = this; set != nullptr; set = set->below) {
    set->Index();
    const std::uint32_t latest = set->latest_.Find(key, hash);
    const RangeIndex::Number range = set->ranges_.Find(key);
    if (range && (latest == KeyIndex::kNone || *range > latest)) return &set->changes_[*range];
    if (latest != KeyIndex::kNone) return &set->changes_[latest];
  }
  return nullptr;
}

// A key is listed by its first change, and stays listed until that change is undone.
bool WriteSet::IsFirstOfKey(std::size_t i) const {
  return IsPointChange(changes_[i]) && latest_.ReplacedBy(i) == KeyIndex::kNone;
}

const WriteSet::OrderedKeys& WriteSet::ChangedKeys() {
  Index();
  for (; ordered_changes_ < changes_.size(); ++ordered_changes_) {
    if (IsFirstOfKey(ordered_changes_)) ordered_keys_.insert(changes_[ordered_changes_].key);
  }
  return ordered_keys_;
}

void WriteSet::Rewind(Mark mark) {
  while (ordered_changes_ > mark.changes) {
    if (IsFirstOfKey(--ordered_changes_)) ordered_keys_.erase(changes_[ordered_changes_].key);
  }
  while (latest_.size() > mark.changes) latest_.RemoveLast();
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
  for (std::size_t i = 0; i < latest_.size(); ++i) {
    if (latest_.ReplacedBy(i) != KeyIndex::kNone) replaced[latest_.ReplacedBy(i)] = true;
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
