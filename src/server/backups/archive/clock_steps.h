// The steps of the clock that dates a log. The times of a log never decrease between two steps,
// apart from gaps. "Times" in docs/internals/formats/archive.md states the rules.
//
// A step starts a segment, whose `previous time` is the new time. An empty object marks it:
//
//   LOG/events/<from>-<position>-clock-<to>
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "archive/names.h"
#include "beachdb/result.h"

namespace beachdb::archive {

class LogCatalog;

// After `position`, the clock has jumped from `from_ms` to `to_ms`, in either direction. If no
// server has seen that happen, `from_ms` is only the last time that the log had reached.
struct ClockStep {
  std::uint64_t position = 0;
  std::uint64_t from_ms = 0;
  std::uint64_t to_ms = 0;

  friend bool operator==(const ClockStep&, const ClockStep&) = default;
};

std::string ClockStepName(LogId log, const ClockStep& step);
std::optional<ClockStep> ParseClockStepName(LogId log, std::string_view name);

// Returns the steps whose segments exist, in the order of their positions. It lists the events, and
// reads one header for each step. A step whose segment is damaged counts.
Result<std::vector<ClockStep>> ReadClockSteps(const LogCatalog& catalog);

}  // namespace beachdb::archive
