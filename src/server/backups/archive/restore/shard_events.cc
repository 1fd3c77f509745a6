#include "archive/restore/shard_events.h"

#include <algorithm>
#include <utility>

#include "archive/mass_deletions.h"
#include "archive/restore/time_search.h"
#include "base/try.h"

namespace beachdb::archive {
namespace {

using cluster::ShardNumber;

// Returns the command nearest in time that the event may be a part of, or null.
TimelineEvent* FindCommandOf(std::vector<TimelineEvent>& commands, ShardNumber shard,
                             const LogEvent& event) {
  constexpr std::uint64_t kDurationMsMax = 30'000;
  const auto overlaps = [shard](const auto& part) {
    return cluster::SlotsOf(part.first).Overlaps(cluster::SlotsOf(shard));
  };
  TimelineEvent* nearest = nullptr;
  std::uint64_t nearest_ms = kDurationMsMax + 1;
  for (auto command = commands.rbegin(); command != commands.rend(); ++command) {
    const LogEvent& first = command->first;
    if (first.kind != event.kind || first.database != event.database) continue;
    if (std::ranges::any_of(command->parts, overlaps)) break;
    const std::uint64_t distance_ms =
        std::max(first.time_ms, event.time_ms) - std::min(first.time_ms, event.time_ms);
    if (distance_ms >= nearest_ms) continue;
    nearest = &*command;
    nearest_ms = distance_ms;
  }
  return nearest;
}

// Returns how often the time of the event had occurred before it.
std::size_t EarlierOccurrences(const ShardTree& tree, const TimelineEvent& event) {
  std::size_t count = 0;
  for (const Occurrence& place : tree.OccurrencesOf(event.shard, event.first.time_ms,
                                                    tree.CountOccurrences(event.first.time_ms))) {
    if (place.log == tree.Find(event.shard) && place.range != nullptr &&
        event.first.position <= std::min(place.last, place.log->LastPositionOf(*place.range)))
      break;
    ++count;
  }
  return count;
}

Status FindStateBefore(objects::ObjectStore& store, net::Network& network, const ShardTree& tree,
                       TimelineEvent& event, std::vector<std::string>& warnings) {
  // The event of a gap names the last state before it.
  const std::uint64_t back = event.first.kind == LogEventKind::kGap ? 0 : 1;
  ArchivePosition known{tree.timeline()};
  for (const auto& [shard, position] : event.parts) {
    // The other shards may have lost keys before their own bursts began.
    if (event.first.kind != LogEventKind::kMassDelete || shard == event.shard)
      known.shards[shard] = position - back;
  }
  const std::uint64_t time_ms = std::max(event.first.time_ms, back) - back;
  const Result<std::optional<ArchivePosition>> position =
      CompletePosition(store, network, tree, known, time_ms, EarlierOccurrences(tree, event));
  if (position.ok()) {
    if (*position) event.before = **position;
  } else if (position.error().code() == Code::kCorruption) {
    warnings.push_back(position.error().message() +
                       "; an event therefore has a time instead of a position");
    event.before = time_ms;
  } else {
    return position.error();
  }
  return OkStatus();
}

// Times do not order the events of different shards after a step back. The positions of each slot
// grow, also across splits, and so does their sum. An event without a position keeps its place.
void SortByPositions(std::vector<TimelineEvent>& events) {
  std::vector<TimelineEvent*> places;
  std::multimap<std::uint64_t, TimelineEvent> by_sum;
  for (TimelineEvent& event : events) {
    const auto* const position =
        event.before ? std::get_if<ArchivePosition>(&*event.before) : nullptr;
    if (position == nullptr) continue;
    std::uint64_t sum = 0;
    for (const auto& [shard, last] : position->shards) sum += last * cluster::SlotsOf(shard).size();
    by_sum.emplace(sum, event);
    places.push_back(&event);
  }
  for (TimelineEvent* const place : places)
    *place = std::move(by_sum.extract(by_sum.begin()).mapped());
}

}  // namespace

std::vector<TimelineEvent> JoinEventsOfShards(
    const std::map<ShardNumber, std::vector<LogEvent>>& shards) {
  // It holds the shard and the index of each log's next event.
  std::multimap<std::uint64_t, std::pair<ShardNumber, std::size_t>> next;
  for (const auto& [shard, events] : shards) {
    if (!events.empty()) next.insert({events.front().time_ms, {shard, 0}});
  }
  std::vector<TimelineEvent> joined;
  while (!next.empty()) {
    const std::pair<ShardNumber, std::size_t> place = next.extract(next.begin()).mapped();
    const ShardNumber shard = place.first;
    const std::vector<LogEvent>& events = shards.at(shard);
    const LogEvent& event = events[place.second];
    if (place.second + 1 < events.size())
      next.insert({events[place.second + 1].time_ms, {shard, place.second + 1}});
    if (TimelineEvent* const command = FindCommandOf(joined, shard, event)) {
      command->parts[shard] = event.position;
      command->first.keys += event.keys;
    } else {
      joined.push_back({event, shard, {{shard, event.position}}});
    }
  }
  return joined;
}

Result<TimelineEvents> ListTimelineEvents(objects::ObjectStore& store, net::Network& network,
                                          const ShardTree& tree, EventLimits limits) {
  TimelineEvents list;
  std::map<ShardNumber, std::vector<LogEvent>> shards;
  for (const auto& [shard, log] : tree.logs()) {
    const LogCatalog catalog(store, log->description.id);
    ASSIGN_OR_RETURN(const EventList newest, NewestEvents(catalog, limits.events));
    std::vector<LogEvent>& events = shards[shard];
    ASSIGN_OR_RETURN(events, ReadDeletionBursts(catalog));
    events.insert(events.end(), newest.events.begin(), newest.events.end());
    std::ranges::stable_sort(events, {}, &LogEvent::position);
    list.has_older = list.has_older || newest.has_older;
  }
  std::vector<TimelineEvent> joined = JoinEventsOfShards(shards);
  for (auto event = joined.rbegin(); event != joined.rend(); ++event) {
    const bool is_burst = event->first.kind == LogEventKind::kMassDelete;
    if (is_burst && event->first.keys < kMassDeletionKeys) continue;
    std::size_t& left = is_burst ? limits.mass_deletions : limits.events;
    list.has_older = list.has_older || left == 0;
    if (left == 0) continue;
    --left;
    RETURN_IF_ERROR(FindStateBefore(store, network, tree, *event, list.warnings));
    list.events.push_back(std::move(*event));
  }
  std::ranges::reverse(list.events);
  SortByPositions(list.events);
  return list;
}

}  // namespace beachdb::archive
