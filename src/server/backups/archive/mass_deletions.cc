#include "archive/mass_deletions.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>

#include "base/try.h"

namespace beachdb::archive {
namespace {

constexpr std::uint64_t kDeletionMinuteMs = 60'000;
// All shards together may delete this many keys per minute, and twice their usual number.
constexpr double kAllowedDeletionsPerMinute = 300;
// A burst also ends after this time without an unusual rate.
constexpr std::uint64_t kBurstPauseMs = 30'000;
// A smaller excess occurs by chance.
constexpr double kReportedExcessMin = 8;
constexpr std::size_t kDeletionReportsMax = 256;

}  // namespace

DeletionWatch::DeletionWatch(cluster::ShardNumber shard)
    : share_(static_cast<double>(cluster::SlotsOf(shard).size()) / cluster::kSlots) {}

double DeletionWatch::CountInMinute(std::uint64_t time_ms, std::uint64_t keys) {
  const std::uint64_t minute = time_ms_ / kDeletionMinuteMs;
  const std::uint64_t end =
      std::min(time_ms / kDeletionMinuteMs, minute + earlier_minutes_.size() + 1);
  for (std::uint64_t ended = minute; ended < end; ++ended) {
    earlier_minutes_[ended % earlier_minutes_.size()] = keys_of_minute_;
    keys_of_minute_ = 0;
  }
  keys_of_minute_ += keys;
  auto sorted = earlier_minutes_;
  std::ranges::sort(sorted);
  return static_cast<double>(sorted[sorted.size() / 2]);
}

void DeletionWatch::Add(std::uint64_t position, std::uint64_t time_ms, std::uint64_t deleted_keys) {
  if (deleted_keys == 0 || position <= position_) return;
  const double usual = CountInMinute(time_ms, deleted_keys);
  const double allowed_per_ms =
      (2 * usual + kAllowedDeletionsPerMinute * share_) / kDeletionMinuteMs;
  const std::uint64_t pause_ms = time_ms - std::min(time_ms, time_ms_);
  position_ = position;
  time_ms_ = time_ms;
  excess_ -= allowed_per_ms * static_cast<double>(pause_ms);
  if (excess_ <= 0 || pause_ms >= kBurstPauseMs) {
    excess_ = 0;
    burst_ = {time_ms, position, LogEventKind::kMassDelete};
    reported_keys_ = 0;
  }
  excess_ += static_cast<double>(deleted_keys);
  burst_.keys += deleted_keys;
  // Keys are not spread evenly, so a shard reports half of its share. The excess must also be
  // worth five seconds of the usual deletions.
  const double excess_min =
      std::max({kMassDeletionKeys * share_ / 2, usual / 12, kReportedExcessMin});
  if (reported_keys_ == 0 && excess_ < excess_min) return;
  excess_ = std::min(excess_, allowed_per_ms * kBurstPauseMs);
  const bool becomes_listed =
      reported_keys_ < kMassDeletionKeys && burst_.keys >= kMassDeletionKeys;
  if (burst_.keys < reported_keys_ + reported_keys_ / 4 && !becomes_listed) return;
  reported_keys_ = burst_.keys;
  reports_.push_back({position, burst_});
  if (reports_.size() > kDeletionReportsMax) reports_.pop_front();
}

std::vector<LogEvent> DeletionWatch::EventsOf(std::uint64_t after, std::uint64_t last) const {
  std::vector<LogEvent> events;
  for (const auto& [position, event] : reports_) {
    if (position <= after || position > last) continue;
    if (!events.empty() && events.back().position == event.position) events.pop_back();
    events.push_back(event.position == burst_.position ? burst_ : event);
  }
  return events;
}

Result<std::vector<LogEvent>> ReadDeletionBursts(const LogCatalog& catalog) {
  std::map<std::uint64_t, LogEvent> by_position;
  ObjectLister lister = catalog.Events();
  for (;;) {
    ASSIGN_OR_RETURN(const std::optional<objects::ObjectInfo> object, lister.Next());
    if (!object) break;
    const std::optional<LogEvent> event = ParseEventName(catalog.log(), object->name);
    if (!event || event->kind != LogEventKind::kMassDelete) continue;
    LogEvent& known = by_position[event->position];
    if (event->keys >= known.keys) known = *event;
  }
  std::vector<LogEvent> bursts;
  bursts.reserve(by_position.size());
  for (const auto& entry : by_position) bursts.push_back(entry.second);
  return bursts;
}

}  // namespace beachdb::archive
