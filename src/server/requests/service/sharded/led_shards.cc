#include "service/sharded/led_shards.h"

#include <algorithm>

#include "service/notify/key_events.h"

namespace beachdb::service {

void LedShards::Note(const ShardView& view, cluster::NodeId self, std::uint64_t now) {
  MutexLock lock(mu_);
  lost_.clear();
  leaderless_.clear();
  // A new child has no master until the map knows it, so its parent's master answers for it.
  std::vector<cluster::ShardNumber> led;
  for (const ShardRoute& route : view.shards) {
    const auto has_led_it = [&route](const auto& entry) {
      return entry.second == kForever && cluster::SlotsOf(entry.first).Overlaps(route.slots);
    };
    if (route.master == self || (route.master == 0 && std::ranges::any_of(led_until_, has_led_it)))
      led.push_back(route.number);
    if (route.is_lost) lost_.push_back(route.slots);
    if (route.leader == 0) leaderless_.push_back(route.slots);
  }
  layout_ = view.layout;
  for (auto& [shard, until] : led_until_) until = std::min(until, now);
  for (const cluster::ShardNumber shard : led) led_until_[shard] = kForever;
}

void LedShards::NoteEarlier(cluster::ShardNumber shard, std::uint64_t now) {
  MutexLock lock(mu_);
  led_until_.try_emplace(shard, now);
}

std::vector<cluster::SlotRange> LedShards::Current() const {
  MutexLock lock(mu_);
  return WithLedSince(lost_, kForever);
}

std::vector<cluster::SlotRange> LedShards::Recent(std::uint64_t now) const {
  MutexLock lock(mu_);
  return WithLedSince(leaderless_, now - std::min(now, kMemoryNanos));
}

std::vector<cluster::SlotRange> LedShards::WithLedSince(std::vector<cluster::SlotRange> slots,
                                                        std::uint64_t time) const {
  for (const auto& [shard, until] : led_until_) {
    if (until >= time) slots.push_back(cluster::SlotsOf(shard));
  }
  return slots;
}

bool LedShards::IsEventOfOtherNode(std::string_view channel, std::string_view text) const {
  const std::optional<EventChannel> events = ParseEventChannel(channel);
  if (!events) return false;
  MutexLock lock(mu_);
  if (!layout_) return false;
  const cluster::Slot slot = layout_->SlotOf(events->database, events->key.value_or(text));
  return std::ranges::none_of(led_until_, [slot](const auto& entry) {
    return entry.second == kForever && cluster::SlotsOf(entry.first).Contains(slot);
  });
}

}  // namespace beachdb::service
