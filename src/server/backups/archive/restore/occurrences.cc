#include "archive/restore/occurrences.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <tuple>

#include <fmt/format.h>

#include "base/check.h"
#include "base/utc_time.h"

namespace beachdb::archive {
namespace {

// A part of a log in which the clock has run from one time to another without a step.
struct ClockStretch {
  bool ends_with_step() const { return place.last != UINT64_MAX; }
  Occurrence End() const { return {place.log, place.range, place.last + 1, place.last}; }

  Occurrence place;
  std::uint64_t from_ms = 0;
  std::uint64_t to_ms = 0;
};

const BaseSummary& FirstBaseOfRange(const LogSurvey& log, const RestorableRange& range) {
  return *std::ranges::find(log.bases, range.first_base, &BaseSummary::number);
}

void AddStretchesOfRange(const LogSurvey& log, const RestorableRange& range,
                         std::vector<ClockStretch>& stretches) {
  const BaseSummary& base = FirstBaseOfRange(log, range);
  ClockStretch stretch{{&log, &range}, range.from_ms, range.to_ms};
  for (const ClockStep& step : log.steps) {
    if (step.position < base.position || step.position > range.gap.value_or(UINT64_MAX)) continue;
    if (stretch.place.first == 0) stretch.from_ms = base.time_ms;
    stretch.place.last = step.position;
    stretch.to_ms = std::max(stretch.from_ms, step.from_ms);
    stretches.push_back(stretch);
    stretch = {
        {&log, &range, step.position + 1}, step.to_ms, std::max(step.to_ms, log.EndOf(range))};
  }
  stretches.push_back(stretch);
}

// Returns the times between the range with this index, which ends at `end_ms`, and the next one.
ClockStretch LostStretchAfter(const LogSurvey& log, std::size_t index, std::uint64_t end_ms) {
  const BaseSummary* const next =
      index + 1 < log.ranges.size() ? &FirstBaseOfRange(log, log.ranges[index + 1]) : nullptr;
  ClockStretch lost{{&log, nullptr, *log.ranges[index].gap + 1}, end_ms};
  const auto note = [&](std::uint64_t position, std::uint64_t time_ms) {
    if (position >= *log.ranges[index].gap && (next == nullptr || position < next->position))
      lost.from_ms = std::min(lost.from_ms, time_ms);
  };
  for (const SegmentHeader& gap : log.gaps) note(gap.after.position, gap.last_time_ms);
  for (const ClockStep& step : log.steps) note(step.position, step.to_ms);
  lost.to_ms = std::max(lost.from_ms, next != nullptr ? next->time_ms : log.end_ms());
  return lost;
}

std::vector<ClockStretch> StretchesOfLineage(std::span<const LogSurvey* const> lineage) {
  std::vector<ClockStretch> stretches;
  for (const LogSurvey* const log : lineage) {
    for (std::size_t i = 0; log != nullptr && i < log->ranges.size(); ++i) {
      AddStretchesOfRange(*log, log->ranges[i], stretches);
      // The logs of the children tell where the last gap of a parent ends.
      if (log->ranges[i].gap && (log == lineage.back() || i + 1 < log->ranges.size()))
        stretches.push_back(LostStretchAfter(*log, i, stretches.back().to_ms));
    }
  }
  // An idle server archives nothing, so its last state has no end.
  if (!stretches.empty() && stretches.back().place.log == lineage.back() &&
      stretches.back().place.range != nullptr)
    stretches.back().to_ms = UINT64_MAX;
  return stretches;
}

// A time that a step forward has skipped gets the state at that step. If a step back has crossed
// some of the same times, the clock was wrong in between, and the state at either step may be
// meant.
std::vector<Occurrence> OccurrencesOfSkippedTime(const std::vector<ClockStretch>& stretches,
                                                 std::uint64_t time_ms) {
  std::uint64_t from_ms = UINT64_MAX;
  std::uint64_t to_ms = 0;
  const auto skips = [&](std::size_t i) {
    return stretches[i].ends_with_step() && stretches[i].to_ms < time_ms &&
           time_ms < stretches[i + 1].from_ms;
  };
  for (std::size_t i = 0; i + 1 < stretches.size(); ++i) {
    if (!skips(i)) continue;
    from_ms = std::min(from_ms, stretches[i].to_ms);
    to_ms = std::max(to_ms, stretches[i + 1].from_ms);
  }
  std::vector<Occurrence> found;
  for (std::size_t i = 0; i + 1 < stretches.size(); ++i) {
    const ClockStretch& stretch = stretches[i];
    const bool crosses =
        std::max(stretches[i + 1].from_ms, from_ms) < std::min(stretch.to_ms, to_ms);
    if (skips(i) || crosses)
      found.push_back(stretch.ends_with_step() ? stretch.End() : Occurrence{stretch.place.log});
  }
  return found;
}

}  // namespace

bool Occurrence::CanStartFrom(const BaseSummary& base, std::uint64_t time_ms) const {
  return range != nullptr && base.number >= range->first_base && base.number <= range->last_base &&
         base.position <= last && (base.position < first || base.time_ms <= time_ms);
}

const BaseSummary& Occurrence::NewestBase(std::uint64_t time_ms) const {
  const auto base =
      std::find_if(log->bases.rbegin(), log->bases.rend(),
                   [&](const BaseSummary& one) { return CanStartFrom(one, time_ms); });
  CHECK(base != log->bases.rend());
  return *base;
}

std::vector<Occurrence> FindOccurrences(std::span<const LogSurvey* const> lineage,
                                        std::uint64_t time_ms) {
  const std::vector<ClockStretch> stretches = StretchesOfLineage(lineage);
  std::vector<Occurrence> found;
  bool has_gone_back = true;  // since the last occurrence
  std::uint64_t previous_ms = 0;
  for (const ClockStretch& stretch : stretches) {
    has_gone_back = has_gone_back || stretch.from_ms < previous_ms;
    previous_ms = stretch.to_ms;
    if (time_ms < stretch.from_ms || time_ms > stretch.to_ms) continue;
    if (has_gone_back) {
      found.push_back(stretch.place);
    } else if (stretch.place.range != nullptr) {
      // The two stretches only touch, and the later state has all writes of that millisecond.
      found.back() = stretch.place;
    }
    has_gone_back = false;
  }
  // Nothing tells when a last gap ends, so a later time is lost even if a step has skipped it.
  if (found.empty() && !stretches.empty() && stretches.back().place.range == nullptr &&
      time_ms > previous_ms)
    found.push_back(stretches.back().place);
  return found.empty() ? OccurrencesOfSkippedTime(stretches, time_ms) : found;
}

std::vector<Occurrence> FindAlignedOccurrences(std::span<const LogSurvey* const> lineage,
                                               std::uint64_t time_ms, std::size_t count) {
  std::vector<Occurrence> found = FindOccurrences(lineage, time_ms);
  if (found.empty() || found.size() >= count) return found;
  const std::vector<ClockStretch> stretches = StretchesOfLineage(lineage);
  std::multimap<std::uint64_t, Occurrence> by_distance;
  for (std::size_t i = 0; i + 1 < stretches.size(); ++i) {
    ClockStretch stretch = stretches[i];
    Occurrence& place = stretch.place;
    const std::uint64_t next_ms = stretches[i + 1].from_ms;
    if (place.range == nullptr || next_ms >= stretch.to_ms) continue;
    place.last = std::min(place.last, place.log->LastPositionOf(*place.range));
    if (time_ms > stretch.to_ms) by_distance.emplace(time_ms - stretch.to_ms, stretch.End());
    if (time_ms < next_ms) by_distance.emplace(next_ms - time_ms, stretch.End());
  }
  for (const auto& entry : by_distance) {
    if (found.size() < count) found.push_back(entry.second);
  }
  std::ranges::stable_sort(found, {}, [](const Occurrence& place) {
    const std::uint64_t start =
        place.range != nullptr ? FirstBaseOfRange(*place.log, *place.range).position : 0;
    return std::tuple(place.log->description.id.log, std::max(place.first, start), place.last);
  });
  return found;
}

Error AmbiguousTime(std::uint64_t time_ms) {
  return {Code::kInvalidArgument,
          fmt::format("{0} has occurred more than once, because a clock went back: name a position "
                      "instead, which beach backup list shows with --at {0}",
                      TimeText(time_ms))};
}

}  // namespace beachdb::archive
