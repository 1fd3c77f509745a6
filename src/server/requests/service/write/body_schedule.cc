#include "service/write/body_schedule.h"

#include <algorithm>
#include <iterator>
#include <string>

#include "service/write/write_set.h"
#include "types/collection.h"

namespace beachdb::service {

void BodySchedule::NoteWrite(const Change& change) {
  if (change.is_metadata) {
    NoteMetadata(change.value, change.expires_at_ms);
  } else if (change.what == Change::What::kDeleteRange && IsClientKey(change.key)) {
    CheckNames({std::string(change.key), std::string(change.value)});
  } else if (change.what == Change::What::kDelete && change.key.starts_with(types::kOwnerPrefix)) {
    ForgetLarge(types::IdOf(change.key).value_or(0));
  }
}

void BodySchedule::NoteMetadata(std::string_view bytes, std::uint64_t due_ms) {
  // The body of metadata that cannot be decoded is left to the sweeper's walk.
  const Result<types::Metadata> metadata = types::DecodeMetadataHeader(bytes);
  if (!metadata.ok() || metadata->id == 0) return;
  if (due_ms != 0) CheckAt(metadata->id, due_ms);
  if (metadata->records_written < types::Collection::kFewRecords) return;
  MutexLock lock(mu_);
  if (large_.size() < kEntriesMax) large_.insert(metadata->id);
}

void BodySchedule::CheckAt(std::uint64_t id, std::uint64_t due_ms) {
  const std::uint64_t block = id - id % kBlockIds;
  MutexLock lock(mu_);
  const auto [scheduled, is_new] = due_by_block_.try_emplace(block, due_ms);
  if (!is_new) {
    if (scheduled->second <= due_ms) return;
    blocks_by_due_.erase({std::exchange(scheduled->second, due_ms), block});
  }
  blocks_by_due_.emplace(due_ms, block);
  if (blocks_by_due_.size() <= kEntriesMax) return;
  const auto latest = std::prev(blocks_by_due_.end());
  due_by_block_.erase(latest->second);
  blocks_by_due_.erase(latest);
}

void BodySchedule::CheckNames(const KeyRange& names) {
  MutexLock lock(mu_);
  if (!names_) names_ = names;
  names_->from = std::min(names_->from, names.from);
  names_->to = names_->to.empty() || names.to.empty() ? "" : std::max(names_->to, names.to);
}

void BodySchedule::ForgetLarge(std::uint64_t id) {
  MutexLock lock(mu_);
  large_.erase(id);
}

std::optional<std::uint64_t> BodySchedule::TakeDueBlock(std::uint64_t now_ms) {
  MutexLock lock(mu_);
  if (blocks_by_due_.empty() || blocks_by_due_.begin()->first > now_ms) return std::nullopt;
  const std::uint64_t block = blocks_by_due_.begin()->second;
  blocks_by_due_.erase(blocks_by_due_.begin());
  due_by_block_.erase(block);
  return block;
}

std::optional<KeyRange> BodySchedule::TakeNames() {
  MutexLock lock(mu_);
  return std::exchange(names_, std::nullopt);
}

std::uint64_t BodySchedule::LargeAfter(std::uint64_t id) const {
  MutexLock lock(mu_);
  const auto next = large_.upper_bound(id);
  return next == large_.end() ? 0 : *next;
}

}  // namespace beachdb::service
