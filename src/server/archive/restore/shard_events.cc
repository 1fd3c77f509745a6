#include "archive/restore/shard_events.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace beachdb::archive {
namespace {

struct CommandOnShards {
  bool MayInclude(std::uint64_t time_ms, cluster::SlotRange more) const {
    constexpr std::uint64_t kDurationMsMax = 30'000;
    return !slots.empty() && time_ms - began_ms <= kDurationMsMax &&
           std::ranges::none_of(slots,
                                [more](cluster::SlotRange one) { return one.Overlaps(more); });
  }

  std::uint64_t began_ms = 0;
  std::vector<cluster::SlotRange> slots = {};
};

}  // namespace

EventList JoinEventsOfShards(const std::map<cluster::ShardNumber, EventList>& shards,
                             std::size_t count_max) {
  EventList joined;
  std::multimap<std::uint64_t, std::pair<cluster::SlotRange, LogEvent>> by_time;
  for (const auto& [shard, list] : shards) {
    joined.has_older = joined.has_older || list.has_older;
    for (const LogEvent& event : list.events)
      by_time.emplace(event.time_ms, std::pair(cluster::SlotsOf(shard), event));
  }
  std::map<std::string, CommandOnShards> latest_by_kind;
  for (const auto& [time_ms, part] : by_time) {
    const auto& [slots, event] = part;
    CommandOnShards& command = latest_by_kind[EventKindText(event)];
    if (!command.MayInclude(time_ms, slots)) {
      command = {time_ms};
      joined.events.push_back(event);
    }
    command.slots.push_back(slots);
  }
  if (joined.events.size() > count_max) {
    joined.has_older = true;
    joined.events.erase(joined.events.begin(),
                        joined.events.end() - static_cast<std::ptrdiff_t>(count_max));
  }
  return joined;
}

}  // namespace beachdb::archive
