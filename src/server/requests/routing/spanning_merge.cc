#include "routing/spanning_merge.h"

#include <iterator>
#include <utility>

namespace beachdb::service {
namespace {

std::size_t MemoryOfItem(const std::string& key, const Answer& item) {
  std::size_t bytes = 2 * key.size() + (2 + item.items.size()) * sizeof item;
  for (const Answer& field : item.items) bytes += field.bytes ? field.bytes->size() : 0;
  return bytes;
}

}  // namespace

PageMerge::PageMerge(const KeyRange& range, ScanOrder order,
                     const std::vector<cluster::SlotRange>& shards)
    : range_(range), is_forward_(order == ScanOrder::kForward), unread_(range) {
  for (const cluster::SlotRange slots : shards) progress_[slots.last] = {slots, range};
}

PageMerge::Progress* PageMerge::ProgressOf(cluster::SlotRange slots) {
  const auto found = progress_.lower_bound(slots.first);
  if (found == progress_.end() || !found->second.slots.Overlaps(slots)) return nullptr;
  if (found->second.slots == slots) return &found->second;
  const Progress parent = std::move(progress_.extract(found).mapped());
  const auto inherit = [&](int first, int last) {
    const cluster::SlotRange part{static_cast<cluster::Slot>(first),
                                  static_cast<cluster::Slot>(last)};
    if (first <= last) progress_[part.last] = {part, parent.rest, parent.page_bound};
  };
  inherit(parent.slots.first, slots.first - 1);
  inherit(slots.first, slots.last);
  inherit(slots.last + 1, parent.slots.last);
  return &progress_[slots.last];
}

const KeyRange* PageMerge::RangeFor(cluster::SlotRange slots) {
  const Progress* const shard = ProgressOf(slots);
  if (shard == nullptr || !shard->rest || !unread_) return nullptr;
  // The initial bound of a reverse scan may be empty, and then comes before all others.
  const bool is_ahead = shard->page_bound && *shard->page_bound != BoundOf(range_) &&
                        Precedes(BoundOf(*unread_), *shard->page_bound);
  return is_ahead ? nullptr : &*shard->rest;
}

bool PageMerge::AddPage(cluster::SlotRange slots, std::vector<Answer> items,
                        const std::optional<std::string>& next) {
  Progress* const shard = ProgressOf(slots);
  if (shard == nullptr || !shard->rest) return false;
  shard->page_bound = BoundOf(*shard->rest);
  shard->rest = next ? std::optional(StartingAt(*next)) : std::nullopt;
  for (Answer& item : items) {
    std::optional<std::string> key = item.items.empty() ? item.bytes : item.items[0].bytes;
    if (!key) return false;
    const auto [added, is_new] = items_.emplace(*std::move(key), std::move(item));
    if (is_new) bytes_ += MemoryOfItem(added->first, added->second);
  }
  return true;
}

void PageMerge::EndRound() {
  unread_.reset();
  for (const auto& [last_slot, shard] : progress_) {
    if (shard.rest && (!unread_ || shard.rest->Contains(*unread_))) unread_ = shard.rest;
  }
}

std::optional<Answer> PageMerge::Take() {
  if (items_.empty()) return std::nullopt;
  const auto next = is_forward_ ? items_.begin() : std::prev(items_.end());
  const std::string& key = next->first;
  if (unread_ && unread_->from <= key && (unread_->to.empty() || key < unread_->to))
    return std::nullopt;
  bytes_ -= MemoryOfItem(key, next->second);
  return std::move(items_.extract(next).mapped());
}

std::optional<KeyRange> PageMerge::Rest() const {
  if (items_.empty()) return unread_;
  KeyRange held = StartingAt(is_forward_ ? items_.begin()->first : items_.rbegin()->first);
  if (unread_ && unread_->Contains(held)) return unread_;
  return held;
}

KeyRange PageMerge::StartingAt(const std::string& key) const {
  return is_forward_ ? KeyRange{key, range_.to} : KeyRange{range_.from, key + '\0'};
}

}  // namespace beachdb::service
