// Chooses the timeline and the base for a restore, by the rules in the section "Restoring" of
// docs/internals/formats/archive.md. It works on surveys, and sends no request.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "archive/restore/moment.h"
#include "archive/survey.h"
#include "beachdb/result.h"

namespace beachdb::archive {

struct RestoreRequest {
  // Sets `time_ms` or `position`. A position also sets `timeline`, and the call returns
  // kInvalidArgument if that was set to another one.
  Status SetMoment(const Moment& moment);
  bool has_moment() const { return time_ms || position; }

  // Without a time or a position, the request is for the latest state, or for that of `base`.
  std::optional<std::uint64_t> time_ms = {};
  std::optional<std::uint64_t> timeline = {};
  std::optional<std::uint64_t> base = {};
  std::optional<ArchivePosition> position = {};
};

struct RestorePlan {
  // Returns whether the state includes this batch, which follows the base. If it does not, it
  // includes no later batch either.
  bool Includes(std::uint64_t position, std::uint64_t time_ms) const {
    return replays && position <= until_position.value_or(UINT64_MAX) &&
           time_ms <= until_ms.value_or(UINT64_MAX);
  }

  LogSurvey survey;
  BaseSummary base;
  RestorableRange range;  // the one that has the base
  bool replays = false;   // whether the restore applies the batches after the base
  std::optional<std::uint64_t> until_ms;
  std::optional<std::uint64_t> until_position;
  std::vector<std::string> warnings;
  std::shared_ptr<const RestorePlan> parent;  // restores the state of an inherited base
};

// Returns the plan for a request. `logs` is the result of SurveyArchive. Returns kInvalidArgument,
// with the choices that exist, if the request fits no state or several. Returns kCorruption if it
// needs a damaged record, and kNotSupported for a timeline with several logs, which needs
// timeline_plan.h.
Result<RestorePlan> PlanRestore(std::span<const LogSurvey> logs, const RestoreRequest& request,
                                std::uint64_t now_ms);

// Returns the range that has the base. REQUIRES: the base is one of the survey's.
const RestorableRange& RangeOfBase(const LogSurvey& survey, const BaseSummary& base);

}  // namespace beachdb::archive
