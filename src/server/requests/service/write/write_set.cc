#include "service/write/write_set.h"

#include <algorithm>
#include <utility>

#include "base/try.h"

namespace beachdb::service {
namespace {

bool IsPointChange(const Change& change) { return change.what <= Change::What::kDelete; }

}  // namespace

Status WriteSet::Reserve(std::size_t bytes) {
  const std::size_t needed = reserved_ + bytes;
  if (needed > kFreeBytes + charge_.bytes())
    RETURN_IF_ERROR(charge_.Grow(needed - kFreeBytes - charge_.bytes()));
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
  if (IsPointChange(change)) body_cache_.NoteWrite(change.key);
  if (change.what != Change::What::kDeleteRange) return;
  watches_.Touch(change.key, change.value, watch_log_);
  body_cache_.NoteRangeDelete(change.key, change.value);
}

void WriteSet::AddWithCopy(Change change) {
  change.value = copies_.insert_or_assign(changes_.size(), std::string(change.value)).first->second;
  Add(change);
}

void WriteSet::DropOverwritten(Mark outer, Mark inner) {
  if (copies_.empty()) return;
  Index();
  for (std::size_t i = inner.changes; i < changes_.size(); ++i) {
    const std::uint32_t replaced = latest_.ReplacedBy(i);
    if (replaced == KeyIndex::kNone || replaced < outer.changes || copies_.erase(replaced) == 0)
      continue;
    const std::size_t freed = std::exchange(changes_[replaced].value, {}).size();
    bytes_ -= freed;
    // The value was reserved twice: for this copy, and for the batch, which now omits it.
    reserved_ -= std::min(reserved_, 2 * freed);
  }
}

std::string_view WriteSet::Keep(std::string_view bytes) {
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

// A key is listed by its first put, and stays listed until that put is undone.
const WriteSet::OrderedKeys& WriteSet::PutKeys() {
  Index();
  for (; ordered_changes_ < changes_.size(); ++ordered_changes_) {
    if (changes_[ordered_changes_].what != Change::What::kPut) continue;
    const std::uint32_t replaced = latest_.ReplacedBy(ordered_changes_);
    if (replaced != KeyIndex::kNone && changes_[replaced].what == Change::What::kPut) continue;
    if (ordered_keys_.insert(changes_[ordered_changes_].key).second)
      first_puts_.push_back(ordered_changes_);
  }
  return ordered_keys_;
}

void WriteSet::Rewind(Mark mark) {
  body_cache_.Clear();
  for (; !first_puts_.empty() && first_puts_.back() >= mark.changes; first_puts_.pop_back())
    ordered_keys_.erase(changes_[first_puts_.back()].key);
  ordered_changes_ = std::min(ordered_changes_, mark.changes);
  while (latest_.size() > mark.changes) latest_.RemoveLast();
  changes_.resize(mark.changes);
  copies_.erase(copies_.lower_bound(mark.changes), copies_.end());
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
      RETURN_IF_ERROR(change.is_metadata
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
