// Chooses the ranges that an operator gets to see. A survey's range spans all times that a wrong
// clock has shown, so it can cover a gap before or after it. A listed range ends with its own first
// or last state on each side where times may be lost. Plans must use the survey's ranges.
#pragma once

#include <span>
#include <vector>

#include "archive/survey.h"

namespace beachdb::archive {

// Returns the listed ranges of `log`. If `others` has the log of a descendant, `log` has ended.
std::vector<RestorableRange> ListedRanges(const LogSurvey& log,
                                          std::span<const LogSurvey> others = {});
// Returns the surveys with their listed ranges.
std::vector<LogSurvey> WithListedRanges(std::span<const LogSurvey> logs);

}  // namespace beachdb::archive
