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
#include "archive/restore/occurrences.h"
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
           (position < first_timed || time_ms <= until_ms.value_or(UINT64_MAX));
  }

  LogSurvey survey;
  BaseSummary base;
  RestorableRange range;  // the one that has the base
  bool replays = false;   // whether the restore applies the batches after the base
  std::optional<std::uint64_t> until_ms;
  std::optional<std::uint64_t> until_position;
  // The batches before this position precede a step of the clock, so `until_ms` does not apply.
  std::uint64_t first_timed = 0;
  std::vector<std::string> warnings;
  bool lacks_writes = false;  // A warning says that the archive cannot supply the requested state.
  std::shared_ptr<const RestorePlan> parent;  // restores the state of an inherited base
};

// Returns the plan for a request. `logs` is the result of SurveyArchive. Returns kInvalidArgument,
// with the choices that exist, if the request fits no state or several. Returns kCorruption if it
// needs a damaged record, and kNotSupported for a timeline with several logs, which needs
// timeline_plan.h.
Result<RestorePlan> PlanRestore(std::span<const LogSurvey> logs, const RestoreRequest& request,
                                std::uint64_t now_ms);

// Returns the plan for one occurrence of a time. REQUIRES: it is not inside a gap.
RestorePlan PlanOccurrence(const Occurrence& place, std::uint64_t time_ms);
// Returns the plan for a position in one log. The errors are those of PlanRestore.
Result<RestorePlan> PlanPosition(const LogSurvey& log, std::uint64_t position);
// Returns the newest base from which the position can be restored, or null.
const BaseSummary* FindBaseForPosition(const LogSurvey& log, std::uint64_t position);

// Returns whether the timeline of `log` was written after that of `other`. The current timeline is
// the one that was written last. For a sharded timeline, pass its summary.
bool IsWrittenLater(const LogSurvey& log, const LogSurvey& other);

// Returns the range that has the base. REQUIRES: the base is one of the survey's.
const RestorableRange& RangeOfBase(const LogSurvey& survey, const BaseSummary& base);

}  // namespace beachdb::archive
