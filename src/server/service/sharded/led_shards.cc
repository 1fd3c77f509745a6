#include "service/sharded/led_shards.h"

#include <algorithm>

#include "service/notify/key_events.h"

namespace beachdb::service {

void LedShards::Note(const ShardView& view, cluster::NodeId self, std::uint64_t now) {
  MutexLock lock(mu_);
  // Until another node is known to lead a slot, its previous leader answers for it. No key then
  // drops out of the counts during an election or a split.
  std::vector<cluster::ShardNumber> led;
  for (const ShardRoute& route : view.shards) {
    const auto has_led_it = [&route](const auto& entry) {
      return entry.second == kForever && cluster::SlotsOf(entry.first).Overlaps(route.slots);
    };
    if (route.leader == self || (route.leader == 0 && std::ranges::any_of(led_until_, has_led_it)))
      led.push_back(route.number);
  }
  layout_ = view.layout;
  for (auto& [shard, until] : led_until_) until = std::min(until, now);
  for (const cluster::ShardNumber shard : led) led_until_[shard] = kForever;
}

std::vector<cluster::SlotRange> LedShards::Current() const { return LedSince(kForever); }

std::vector<cluster::SlotRange> LedShards::Recent(std::uint64_t now) const {
  return LedSince(now - std::min(now, kMemoryNanos));
}

std::vector<cluster::SlotRange> LedShards::LedSince(std::uint64_t time) const {
  MutexLock lock(mu_);
  std::vector<cluster::SlotRange> slots;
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
