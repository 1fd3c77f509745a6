// Judges the state that a restore without options gives. It works on surveys, and sends no request.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "archive/restore/timeline_plan.h"
#include "archive/restore/verify.h"
#include "archive/survey.h"

namespace beachdb::archive {

// Returns whether a time is further ahead than the clocks of two machines usually differ. Such a
// time does not show which state is the latest.
bool IsInFuture(std::uint64_t time_ms, std::uint64_t now_ms);

// Returns a problem for each place at which `logs` show writes that the plan does not reach.
std::vector<ArchiveProblem> FindUnreachedWrites(std::span<const LogSurvey> logs,
                                                const TimelinePlan& latest);

// Returns a problem unless the plan's last write or base is at most `age_max_ms` old.
std::optional<ArchiveProblem> CheckAgeOfState(const TimelinePlan& latest, std::uint64_t now_ms,
                                              std::uint64_t age_max_ms);

}  // namespace beachdb::archive
