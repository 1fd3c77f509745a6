// Finds the places in a log at which its clock has shown a time. There are several if the clock has
// gone back. "Restoring" in docs/internals/formats/archive.md states the rules. The functions work
// on surveys, and send no request.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "archive/survey.h"
#include "beachdb/result.h"

namespace beachdb::archive {

// The state at an occurrence has all batches before the position `first`, and those up to `last`
// that are not later than the time. The pointers lead into a survey.
struct Occurrence {
  // Returns whether a restore of that state can start from the base.
  bool CanStartFrom(const BaseSummary& base, std::uint64_t time_ms) const;
  // Returns the newest such base. REQUIRES: `range` is set, and the time is that of the occurrence.
  const BaseSummary& NewestBase(std::uint64_t time_ms) const;

  const LogSurvey* log = nullptr;
  const RestorableRange* range = nullptr;  // is null inside a gap
  std::uint64_t first = 0;
  std::uint64_t last = UINT64_MAX;
};

// Returns the occurrences in the order of the logs. `lineage` has the logs of a shard's ancestors,
// oldest first, and then its own. A log that does not exist is null.
std::vector<Occurrence> FindOccurrences(std::span<const LogSurvey* const> lineage,
                                        std::uint64_t time_ms);

// Shards note one step back at different times, so a time near it can occur more often in one log
// than in another. This function adds the states at the nearest steps back, until there are `count`
// occurrences or no such steps are left.
std::vector<Occurrence> FindAlignedOccurrences(std::span<const LogSurvey* const> lineage,
                                               std::uint64_t time_ms, std::size_t count);

// Returns the refusal of a time that has several occurrences.
Error AmbiguousTime(std::uint64_t time_ms);

}  // namespace beachdb::archive
