#include "archive/restore/restore_plan.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "archive/listed_ranges.h"
#include "archive/restore/latest_state.h"
#include "archive/shard_logs.h"
#include "base/check.h"
#include "base/try.h"
#include "base/utc_time.h"

namespace beachdb::archive {
namespace {

using Candidates = std::vector<const LogSurvey*>;

// A message lists at most this many ranges, the newest ones.
constexpr std::size_t kRangesInMessageMax = 8;
// Two timelines that ran side by side, and end this close together, may both be in use.
constexpr std::uint64_t kSimultaneousEndsMs = 60'000;

Error RefusedRestore(std::string message) { return {Code::kInvalidArgument, std::move(message)}; }

bool HoldsBackups(const LogSurvey* log) { return log->description.source == SourceKind::kBackups; }

std::uint64_t TimelineOfLog(const LogSurvey* log) { return log->description.id.timeline; }

std::uint64_t BeginOfLog(const LogSurvey* log) {
  std::uint64_t begin_ms = log->description.created_ms;
  for (const RestorableRange& range : log->ranges) begin_ms = std::min(begin_ms, range.from_ms);
  return begin_ms;
}

bool HasReachedTime(const LogSurvey* log, std::uint64_t time_ms) {
  return std::ranges::any_of(
      log->ranges, [time_ms](const RestorableRange& range) { return range.to_ms >= time_ms; });
}

bool RanSideBySide(const LogSurvey* log, const LogSurvey* later) {
  return TimelineOfLog(log) != TimelineOfLog(later) &&
         log->end_ms() > later->description.created_ms;
}

// Returns the problem of the newest damaged or missing record in [from, to], or nullptr.
const ObjectProblem* FindLostRecord(const LogSurvey& log, std::uint64_t from, std::uint64_t to) {
  const ObjectProblem* found = nullptr;
  for (const ObjectProblem& problem : log.problems) {
    const std::optional<std::uint64_t> number = ParseBaseName(log.description.id, problem.object);
    if (number && *number >= from && *number <= to) found = &problem;
  }
  return found;
}

const BaseSummary* FindBaseSummary(const LogSurvey& log, std::uint64_t number) {
  for (const BaseSummary& base : log.bases) {
    if (base.number == number) return &base;
  }
  return nullptr;
}

std::string RangesText(const LogSurvey& log) {
  const std::size_t omitted = log.ranges.size() - std::min(log.ranges.size(), kRangesInMessageMax);
  std::vector<std::string> texts;
  if (omitted > 0) texts.emplace_back("...");
  const std::vector<RestorableRange> ranges = ListedRanges(log);
  for (const RestorableRange& range : std::span(ranges).subspan(omitted)) {
    texts.push_back(fmt::format("{} to {}", TimeText(range.from_ms), TimeText(range.to_ms)));
  }
  return texts.empty() ? "nothing" : fmt::format("{}", fmt::join(texts, ", "));
}

std::string CandidatesText(const Candidates& logs) {
  std::vector<std::string> texts;
  texts.reserve(logs.size());
  for (const LogSurvey* log : logs) {
    texts.push_back(fmt::format("timeline {} ({}) can restore {}", TimelineText(TimelineOfLog(log)),
                                SourceKindName(log->description.source), RangesText(*log)));
  }
  return fmt::format("{}", fmt::join(texts, "; "));
}

Error SeveralTimelinesFit(const Candidates& logs) {
  return RefusedRestore("several timelines fit: choose one with --timeline; " +
                        CandidatesText(logs));
}

// Returns the logs that the request does not rule out, in the order of their creation.
Result<Candidates> FindCandidates(std::span<const LogSurvey> logs, const RestoreRequest& request) {
  const std::optional<std::uint64_t> timeline =
      request.position ? request.position->timeline : request.timeline;
  Candidates found;
  for (const LogSurvey& log : logs) {
    if (!timeline || TimelineOfLog(&log) == *timeline) found.push_back(&log);
  }
  if (found.empty() && timeline) {
    return RefusedRestore(fmt::format("the archive has no timeline {}: see beach backup list",
                                      TimelineText(*timeline)));
  }
  // A log whose records are damaged still counts, so that no other timeline silently replaces it.
  std::erase_if(found, [](const LogSurvey* log) {
    return log->bases.empty() && FindLostRecord(*log, 1, UINT64_MAX) == nullptr;
  });
  if (found.empty()) {
    return RefusedRestore(
        "nothing can be restored, because there is no base yet: wait until "
        "the server has uploaded its first base");
  }
  if (const std::optional<std::uint64_t> number = request.base) {
    std::erase_if(found, [&](const LogSurvey* log) {
      return FindBaseSummary(*log, *number) == nullptr &&
             FindLostRecord(*log, *number, *number) == nullptr;
    });
    if (found.empty()) {
      return RefusedRestore(
          fmt::format("there is no base or backup {}: see beach backup list", *number));
    }
  } else if (!std::all_of(found.begin(), found.end(), HoldsBackups)) {
    std::erase_if(found, HoldsBackups);
  }
  return found;
}

// A log whose description is lost has no database, and may belong to any of them.
bool HaveSeveralDatabases(const Candidates& logs) {
  std::set<std::string_view> databases;
  for (const LogSurvey* log : logs) databases.insert(log->description.database);
  databases.erase("");
  return databases.size() > 1;
}

// Returns the log whose timeline fits the request. The other logs of that timeline are no rivals.
Result<const LogSurvey*> ChooseLog(Candidates logs, const RestoreRequest& request,
                                   std::uint64_t now_ms) {
  const auto is_one_timeline = [](const Candidates& some) {
    return std::all_of(some.begin(), some.end(), [&](const LogSurvey* log) {
      return TimelineOfLog(log) == TimelineOfLog(some.front());
    });
  };
  if (is_one_timeline(logs)) return logs.front();
  // The log of one database never continues that of another. Logs of backups always differ in that.
  if ((request.base && !request.time_ms) || HaveSeveralDatabases(logs) ||
      std::any_of(logs.begin(), logs.end(), HoldsBackups))
    return SeveralTimelinesFit(logs);
  if (const std::optional<std::uint64_t> time_ms = request.time_ms) {
    const Candidates all = logs;
    std::erase_if(logs, [&](const LogSurvey* log) { return BeginOfLog(log) > *time_ms; });
    if (logs.empty()) {
      return RefusedRestore(
          fmt::format("{} is before the first base: {}", TimeText(*time_ms), CandidatesText(all)));
    }
    Candidates active = logs;
    std::erase_if(active, [&](const LogSurvey* log) {
      return log->end_ms() < *time_ms && !HasReachedTime(log, *time_ms);
    });
    if (!is_one_timeline(active)) return SeveralTimelinesFit(active);
    if (!active.empty()) {
      // A timeline with a fast clock only seems to have outlasted the ones that began after it.
      if (active.front() != logs.back() && IsInFuture(active.front()->end_ms(), now_ms))
        return SeveralTimelinesFit(logs);
      return active.front();
    }
  }
  const LogSurvey* const current = std::ranges::max(
      logs, [](const LogSurvey* a, const LogSurvey* b) { return IsWrittenLater(*b, *a); });
  if (!request.time_ms && IsInFuture(current->end_ms(), now_ms)) {
    return SeveralTimelinesFit(logs).WithContext(
        fmt::format("timeline {} ends in the future (it is now {}), so ",
                    TimelineText(TimelineOfLog(current)), TimeText(now_ms)));
  }
  std::erase_if(logs, [&](const LogSurvey* log) {
    // A timeline that ends before its creation has had a wrong clock, so its end proves nothing.
    const bool is_misdated = log->end_ms() < log->description.created_ms &&
                             log->description.created_ms > current->end_ms();
    const bool is_rival =
        RanSideBySide(log, current) && log->end_ms() + kSimultaneousEndsMs > current->end_ms();
    return log != current && !is_rival && !is_misdated;
  });
  if (!is_one_timeline(logs)) return SeveralTimelinesFit(logs);
  return current;
}

Error UnreachableTime(const LogSurvey& log, std::uint64_t time_ms, std::string_view reason) {
  return RefusedRestore(
      fmt::format("{} is {}: {}", TimeText(time_ms), reason, CandidatesText({&log})));
}

// `base` is the base that the request names, or null.
Result<RestorePlan> PlanTime(const LogSurvey& log, std::uint64_t time_ms, const BaseSummary* base) {
  std::vector<Occurrence> places = FindOccurrences(Candidates{&log}, time_ms);
  if (base != nullptr)
    std::erase_if(places, [&](const Occurrence& one) { return !one.CanStartFrom(*base, time_ms); });
  if (std::ranges::any_of(places, [](const Occurrence& one) { return one.range != nullptr; })) {
    if (places.size() > 1) return AmbiguousTime(time_ms);
    return PlanOccurrence(places.front(), time_ms);
  }
  if (base != nullptr && time_ms < base->time_ms) {
    return RefusedRestore(fmt::format("{} is before base {}, whose time is {}", TimeText(time_ms),
                                      base->number, TimeText(base->time_ms)));
  }
  if (base != nullptr) return UnreachableTime(log, time_ms, "beyond a gap that follows this base");
  if (const ObjectProblem* lost = FindLostRecord(log, 1, UINT64_MAX)) {
    return Error(Code::kCorruption, fmt::format("{}; no other base reaches {}: {}", lost->message,
                                                TimeText(time_ms), CandidatesText({&log})));
  }
  return UnreachableTime(
      log, time_ms,
      time_ms < log.ranges.front().from_ms ? "before the first base" : "inside a gap");
}

RestorePlan PlanFromBase(const LogSurvey& log, const BaseSummary& base) {
  RestorePlan plan;
  plan.survey = log;
  plan.base = base;
  plan.range = RangeOfBase(log, base);
  plan.replays = !HoldsBackups(&log);
  return plan;
}

Result<RestorePlan> PlanLatest(const LogSurvey& log) {
  // An older base may replace a damaged one only if it leads to the same state.
  const std::uint64_t newest = log.bases.empty() ? 0 : log.bases.back().number;
  const ObjectProblem* const lost = FindLostRecord(log, newest + 1, UINT64_MAX);
  if (lost != nullptr && (log.bases.empty() || HoldsBackups(&log) || log.ranges.back().gap)) {
    return Error(Code::kCorruption, fmt::format("{}; choose an earlier state with --at: {}",
                                                lost->message, CandidatesText({&log})));
  }
  return PlanFromBase(log, log.bases.back());
}

Result<RestorePlan> PlanMoment(const LogSurvey& log, const RestoreRequest& request,
                               const BaseSummary* base) {
  if (request.time_ms) return PlanTime(log, *request.time_ms, base);
  const auto entry = request.position->shards.find(ShardOfLog(log.description.id));
  if (entry != request.position->shards.end()) return PlanPosition(log, entry->second);
  return RefusedRestore(
      fmt::format("timeline {} does not have the shards of this position: see beach backup list",
                  TimelineText(TimelineOfLog(&log))));
}

Result<RestorePlan> PlanInLog(const LogSurvey& log, const RestoreRequest& request) {
  if (!request.base)
    return request.has_moment() ? PlanMoment(log, request, nullptr) : PlanLatest(log);
  const BaseSummary* const base = FindBaseSummary(log, *request.base);
  if (base == nullptr)
    return Error(Code::kCorruption, FindLostRecord(log, *request.base, *request.base)->message);
  if (!request.has_moment()) {
    RestorePlan plan = PlanFromBase(log, *base);
    plan.replays = false;
    return plan;
  }
  ASSIGN_OR_RETURN(RestorePlan plan, PlanMoment(log, request, base));
  if (base->number < plan.range.first_base || base->number > plan.base.number) {
    return RefusedRestore(
        fmt::format("base {} does not lead to this position: omit --id", base->number));
  }
  plan.base = *base;
  return plan;
}

// Returns the first timeline after the planned one if the time lies between the two, or nullptr.
const LogSurvey* FindTimelineAfterTime(std::span<const LogSurvey> logs, const RestorePlan& plan) {
  if (!plan.until_ms || plan.until_position || *plan.until_ms <= plan.survey.end_ms() ||
      HoldsBackups(&plan.survey))
    return nullptr;
  for (const LogSurvey& log : logs) {
    if (!HoldsBackups(&log) && log.description.created_ms > *plan.until_ms) return &log;
  }
  return nullptr;
}

void AddWarnings(std::span<const LogSurvey> logs, const RestoreRequest& request,
                 RestorePlan& plan) {
  std::vector<std::string>& warnings = plan.warnings;
  if (request.base || request.position) return;
  for (const LogSurvey& log : logs) {
    if (request.timeline || request.time_ms || log.bases.empty() || HoldsBackups(&log) ||
        !RanSideBySide(&log, &plan.survey))
      continue;
    warnings.push_back(
        fmt::format("this timeline was written last, but timeline {0} has other writes up to {1}: "
                    "to restore those instead, add --timeline {0}",
                    TimelineText(TimelineOfLog(&log)), TimeText(log.end_ms())));
    // A copy that has outlived its original may have replaced it, or may have been a test.
    if (log.description.created_ms < plan.survey.description.created_ms) plan.lacks_writes = true;
  }
  const std::size_t choices = warnings.size();
  // A server that has left its timeline cannot record a gap in it.
  if (const LogSurvey* next = request.timeline ? nullptr : FindTimelineAfterTime(logs, plan)) {
    warnings.push_back(fmt::format(
        "this timeline ends at {}, and timeline {} begins only at {}: if the server accepted "
        "writes in between, the restored state lacks them",
        TimeText(plan.survey.end_ms()), TimelineText(TimelineOfLog(next)),
        TimeText(next->description.created_ms)));
  }
  for (const LogSurvey& log : logs) {
    const std::uint64_t created_ms = log.description.created_ms;
    if (request.timeline || !log.bases.empty() || HoldsBackups(&log) ||
        !IsWrittenLater(log, plan.survey) || created_ms > plan.until_ms.value_or(UINT64_MAX)) {
      continue;
    }
    warnings.push_back(
        fmt::format("the newer timeline {} began at {}, but it has no base and cannot be restored",
                    TimelineText(TimelineOfLog(&log)), TimeText(created_ms)));
  }
  if (warnings.size() > choices) plan.lacks_writes = true;
}

}  // namespace

Status RestoreRequest::SetMoment(const Moment& moment) {
  const ArchivePosition* const named = std::get_if<ArchivePosition>(&moment);
  if (named == nullptr) {
    time_ms = std::get<std::uint64_t>(moment);
    return OkStatus();
  }
  if (timeline && *timeline != named->timeline) {
    return RefusedRestore(fmt::format("the position {} is not in timeline {}: omit --timeline",
                                      PositionText(*named), TimelineText(*timeline)));
  }
  timeline = named->timeline;
  position = *named;
  return OkStatus();
}

RestorePlan PlanOccurrence(const Occurrence& place, std::uint64_t time_ms) {
  RestorePlan plan = PlanFromBase(*place.log, place.NewestBase(time_ms));
  plan.until_ms = time_ms;
  plan.first_timed = place.first;
  if (place.last != UINT64_MAX) plan.until_position = place.last;
  return plan;
}

const BaseSummary* FindBaseForPosition(const LogSurvey& log, std::uint64_t position) {
  for (auto base = log.bases.rbegin(); base != log.bases.rend(); ++base) {
    if (base->position <= position && position <= log.LastPositionOf(RangeOfBase(log, *base)))
      return &*base;
  }
  return nullptr;
}

Result<RestorePlan> PlanPosition(const LogSurvey& log, std::uint64_t position) {
  if (HoldsBackups(&log))
    return RefusedRestore("backups have no positions: choose one with --id instead of --at");
  if (const BaseSummary* const base = FindBaseForPosition(log, position)) {
    RestorePlan plan = PlanFromBase(log, *base);
    plan.until_position = position;
    return plan;
  }
  std::vector<std::string> texts;
  for (const RestorableRange& range :
       std::span(log.ranges).last(std::min(log.ranges.size(), kRangesInMessageMax)))
    texts.push_back(fmt::format("{} to {}", FindBaseSummary(log, range.first_base)->position,
                                log.LastPositionOf(range)));
  const std::string message =
      fmt::format("position {} cannot be restored: {} has {}{}", position,
                  TimelineAndShardText(log.description.id),
                  texts.empty() ? "no base" : "the positions ", fmt::join(texts, ", "));
  const ObjectProblem* const lost = FindLostRecord(log, 1, UINT64_MAX);
  return lost != nullptr ? Error(Code::kCorruption, lost->message + "; " + message)
                         : RefusedRestore(message);
}

bool IsWrittenLater(const LogSurvey& log, const LogSurvey& other) {
  return std::tuple(log.end_ms(), log.description.created_ms, log.description.id) >
         std::tuple(other.end_ms(), other.description.created_ms, other.description.id);
}

const RestorableRange& RangeOfBase(const LogSurvey& survey, const BaseSummary& base) {
  const auto range =
      std::ranges::lower_bound(survey.ranges, base.number, {}, &RestorableRange::last_base);
  CHECK(range != survey.ranges.end());
  return *range;
}

Result<RestorePlan> PlanRestore(std::span<const LogSurvey> logs, const RestoreRequest& request,
                                std::uint64_t now_ms) {
  ASSIGN_OR_RETURN(const Candidates candidates, FindCandidates(logs, request));
  // The archive's clock may be ahead of this machine's, so a time that it has reached is past.
  const auto has_reached = [&](const LogSurvey* log) {
    return HasReachedTime(log, *request.time_ms);
  };
  if (request.time_ms && *request.time_ms > now_ms &&
      std::none_of(candidates.begin(), candidates.end(), has_reached)) {
    return RefusedRestore(fmt::format("{} is in the future (it is now {}): {}",
                                      TimeText(*request.time_ms), TimeText(now_ms),
                                      CandidatesText(candidates)));
  }
  ASSIGN_OR_RETURN(const LogSurvey* const chosen, ChooseLog(candidates, request, now_ms));
  const auto log_count = std::count_if(logs.begin(), logs.end(), [&](const LogSurvey& log) {
    return TimelineOfLog(&log) == TimelineOfLog(chosen);
  });
  if (log_count > 1) {
    return Error(Code::kNotSupported,
                 fmt::format("timeline {} has {} logs, but this build restores only a timeline "
                             "with one log: use a newer build",
                             TimelineText(TimelineOfLog(chosen)), log_count));
  }
  ASSIGN_OR_RETURN(RestorePlan plan, PlanInLog(*chosen, request));
  AddWarnings(logs, request, plan);
  return plan;
}

}  // namespace beachdb::archive
