#include "archive/clock_steps.h"

#include <algorithm>

#include <fmt/format.h>

#include "archive/catalog.h"
#include "archive/text_object.h"
#include "base/try.h"

namespace beachdb::archive {
namespace {

// The writer of the object may have lost the race for its segment.
Result<bool> IsClockStepConfirmed(const LogCatalog& catalog, const ClockStep& step) {
  const Result<std::optional<SegmentHeader>> read = catalog.ReadHeader(step.position);
  if (!read.ok() && read.error().code() == Code::kCorruption) return true;
  if (!read.ok()) return read.error();
  const std::optional<SegmentHeader>& header = *read;
  return header && !header->is_gap() && header->previous_time_ms == step.to_ms;
}

}  // namespace

std::string ClockStepName(LogId log, const ClockStep& step) {
  return fmt::format("{}{:020}-{:020}-clock-{:020}", EventsFolder(log), step.from_ms, step.position,
                     step.to_ms);
}

std::optional<ClockStep> ParseClockStepName(LogId log, std::string_view name) {
  const std::string folder = EventsFolder(log);
  if (!name.starts_with(folder)) return std::nullopt;
  name.remove_prefix(folder.size());
  const std::optional<std::uint64_t> from_ms = ParsePaddedNumber(TakeField(name, '-'));
  const std::optional<std::uint64_t> position = ParsePaddedNumber(TakeField(name, '-'));
  if (TakeField(name, '-') != "clock") return std::nullopt;
  const std::optional<std::uint64_t> to_ms = ParsePaddedNumber(name);
  if (!from_ms || !position || !to_ms) return std::nullopt;
  return ClockStep{*position, *from_ms, *to_ms};
}

Result<std::vector<ClockStep>> ReadClockSteps(const LogCatalog& catalog) {
  std::vector<ClockStep> steps;
  ObjectLister lister = catalog.Events();
  for (;;) {
    ASSIGN_OR_RETURN(const std::optional<objects::ObjectInfo> object, lister.Next());
    if (!object) break;
    const std::optional<ClockStep> step = ParseClockStepName(catalog.log(), object->name);
    if (!step) continue;
    ASSIGN_OR_RETURN(const bool is_confirmed, IsClockStepConfirmed(catalog, *step));
    if (is_confirmed) steps.push_back(*step);
  }
  std::ranges::stable_sort(steps, {}, &ClockStep::position);
  return steps;
}

}  // namespace beachdb::archive
