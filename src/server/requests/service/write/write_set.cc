#include "service/write/write_set.h"

#include <algorithm>
#include <utility>

#include "base/try.h"
#include "types/body_keys.h"

namespace beachdb::service {
namespace {

bool IsPointChange(const Change& change) { return change.what <= Change::What::kDelete; }

}  // namespace

Status WriteSet::ReserveInBudget(std::size_t bytes) {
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

void WriteSet::IndexNewChanges() {
  if (latest_.size() == 0) latest_.Reserve(changes_.capacity());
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
    if (!set->ranges_.empty()) [[unlikely]] {
      const RangeIndex::Number range = set->ranges_.Find(key);
      if (range && (latest == KeyIndex::kNone || *range > latest)) return &set->changes_[*range];
    }
    if (latest != KeyIndex::kNone) return &set->changes_[latest];
  }
  return nullptr;
}

bool WriteSet::IsFirstOfKey(std::size_t change) const {
  return IsPointChange(changes_[change]) && latest_.ReplacedBy(change) == KeyIndex::kNone;
}

// The first bucket takes the keys that belong to no body.
std::vector<std::uint32_t>& WriteSet::BucketOf(std::string_view key) {
  constexpr std::size_t kBodyBuckets = 64;
  if (unordered_.empty()) unordered_.resize(1 + kBodyBuckets);
  const bool is_of_body =
      key.size() >= types::kPartPrefixSize && key.starts_with(types::kBodyPrefix);
  return unordered_[is_of_body ? 1 + Hash64({key.data(), types::kPartPrefixSize}) % kBodyBuckets
                               : 0];
}

void WriteSet::SortIntoBuckets() {
  Index();
  for (; sorted_changes_ < changes_.size(); ++sorted_changes_) {
    if (IsFirstOfKey(sorted_changes_))
      BucketOf(changes_[sorted_changes_].key)
          .push_back(static_cast<std::uint32_t>(sorted_changes_));
  }
}

void WriteSet::Order(std::vector<std::uint32_t>& bucket) {
  for (const std::uint32_t change : bucket)
    ordered_keys_.insert(ordered_keys_.end(), changes_[change].key);
  bucket.clear();
}

const WriteSet::OrderedKeys& WriteSet::ChangedKeys() {
  SortIntoBuckets();
  for (std::vector<std::uint32_t>& bucket : unordered_) Order(bucket);
  return ordered_keys_;
}

const WriteSet::OrderedKeys& WriteSet::ChangedKeysOfPart(std::string_view key) {
  SortIntoBuckets();
  if (!unordered_.empty()) Order(BucketOf(key));
  return ordered_keys_;
}

void WriteSet::Rewind(Mark mark) {
  body_cache_.Clear();
  while (sorted_changes_ > mark.changes) {
    if (!IsFirstOfKey(--sorted_changes_)) continue;
    const std::string_view key = changes_[sorted_changes_].key;
    if (std::vector<std::uint32_t>& bucket = BucketOf(key); bucket.empty()) {
      ordered_keys_.erase(key);
    } else {
      bucket.pop_back();
    }
  }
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

std::vector<bool> WriteSet::FindReplacedByMetadata() const {
  std::vector<bool> replaced(changes_.size());
  for (std::size_t i = 0; i < latest_.size(); ++i) {
    if (changes_[i].is_metadata && latest_.ReplacedBy(i) != KeyIndex::kNone)
      replaced[latest_.ReplacedBy(i)] = true;
  }
  return replaced;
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
