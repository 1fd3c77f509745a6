#include "archive/restore/verify.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <map>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "archive/catalog.h"
#include "archive/encryption/stored_key_sets.h"
#include "archive/restore/base_reader.h"
#include "archive/restore/latest_state.h"
#include "archive/restore/segment_chain.h"
#include "archive/restore/timeline_plan.h"
#include "base/try.h"
#include "base/utc_time.h"
#include "format/file_names.h"
#include "io/environment.h"
#include "server_base/data_directory.h"

namespace beachdb::archive {
namespace {

// Every time after the end of a log is restored from its last range.
std::uint64_t LastTimeOfRange(const RestorableRange& range) {
  return range.gap ? range.to_ms : TimeSpan::kNoEnd;
}

// Returns the times that are restored from the bases of `range` whose position is below
// `position`, starting no earlier than `from_ms`.
TimeSpan TimesBeforePosition(const LogSurvey& log, const RestorableRange& range,
                             std::uint64_t from_ms, std::uint64_t position) {
  TimeSpan span{std::max(from_ms, range.from_ms), LastTimeOfRange(range)};
  for (const BaseSummary& base : log.bases) {
    if (base.number < range.first_base || base.number > range.last_base) continue;
    if (base.position < position) continue;
    span.to_ms = base.time_ms - 1;
    break;
  }
  span.to_ms = std::max(span.to_ms, span.from_ms);
  return span;
}

// Returns the times that are restored from one base.
TimeSpan TimesOfBase(const LogSurvey& log, const BaseSummary& base) {
  const RestorableRange& range = RangeOfBase(log, base);
  const auto next = std::ranges::upper_bound(log.bases, base.number, {}, &BaseSummary::number);
  if (base.number == range.last_base) return {base.time_ms, LastTimeOfRange(range)};
  return {base.time_ms, std::max(next->time_ms, base.time_ms + 1) - 1};
}

// Returns the times that are lost with the record `number`, unless an earlier base leads to them.
std::optional<TimeSpan> TimesOfLostRecord(const LogSurvey& log, std::uint64_t number) {
  const auto next = std::ranges::lower_bound(log.bases, number, {}, &BaseSummary::number);
  TimeSpan span{log.description.created_ms,
                next == log.bases.end() ? TimeSpan::kNoEnd : next->time_ms - 1};
  if (next != log.bases.begin()) {
    const BaseSummary& previous = *(next - 1);
    const RestorableRange& range = RangeOfBase(log, previous);
    const bool has_segments = log.description.source != SourceKind::kBackups;
    if (has_segments && (!range.gap || range.last_base > number)) return std::nullopt;
    span.from_ms = (has_segments ? range.to_ms : previous.time_ms) + 1;
  }
  span.from_ms = std::min(span.from_ms, span.to_ms);
  return span;
}

// The functions above assume that the times rise with the positions. After a step of the clock, an
// object may be needed for any time of its log.
TimeSpan WidenedBySteps(const LogSurvey& log, TimeSpan span) {
  if (log.steps.empty()) return span;
  for (const RestorableRange& range : log.ranges)
    span = {std::min(span.from_ms, range.from_ms), std::max(span.to_ms, range.to_ms)};
  return span;
}

std::string_view RemedyOfDamage(const LogSurvey& log) {
  if (log.description.source == SourceKind::kBackups) {
    return "delete the damaged pieces, and run `beach backup create`, which then uploads their "
           "files again";
  }
  return "unless `beach backup verify --latest` passes, run `beach --connect ADDRESS backup base`, "
         "which uploads a complete base; the earlier damage is reported until it is pruned";
}

class ArchiveVerifier {
 public:
  ArchiveVerifier(objects::ObjectStore& store, const ArchiveCheck& check)
      : store_(store),
        check_(check),
        environment_(*check.restore.database.environment),
        now_ms_(environment_.clock().WallMicros() / 1000) {}

  Result<ArchiveCheckReport> Run(std::span<const LogSurvey> logs) {
    const RestoreRequest request = check_.only.value_or(RestoreRequest());
    const Result<TimelinePlan> plan = PlanTimeline(logs, request, now_ms_);
    if (check_.only) {
      RETURN_IF_ERROR(plan);
      report_.warnings = plan->warnings;
      for (const auto& [shard, one] : plan->shards) RETURN_IF_ERROR(CheckOneRestore(one));
    } else {
      RETURN_IF_ERROR(CheckAll(logs));
    }
    if (const Status copies = CheckKeySetCopies(store_); !copies.ok()) {
      if (copies.error().code() != Code::kCorruption) return copies.error();
      report_.problems.push_back({"", copies.error().message(), std::nullopt});
    }
    if (!request.has_moment() && !request.base) JudgeLatest(logs, plan);
    return std::move(report_);
  }

 private:
  // Holds the problems of each file that was checked, by the name of its first piece.
  using CheckedFiles = std::map<std::string, std::vector<ObjectProblem>>;

  Status CheckAll(std::span<const LogSurvey> logs) {
    for (const LogSurvey& log : logs) RETURN_IF_ERROR(CheckLog(log));
    const std::vector<LogSurvey> summaries = SummarizeTimelines(logs);
    for (const LogSurvey& summary : summaries) {
      const std::uint64_t timeline = summary.description.id.timeline;
      const Result<TimelinePlan> plan = PlanTimeline(logs, {.timeline = timeline}, now_ms_);
      // JudgeLatest reports it as a problem if the only timeline has no base.
      if (!plan.ok() && (summaries.size() > 1 || !summary.bases.empty())) {
        report_.warnings.push_back(fmt::format("no trial restore of timeline {}: {}",
                                               TimelineText(timeline), plan.error().message()));
      }
      if (!plan.ok() || check_.scratch.empty()) continue;
      if (plan->is_sharded())
        report_.warnings.insert(report_.warnings.end(), plan->warnings.begin(),
                                plan->warnings.end());
      for (const auto& [shard, one] : plan->shards) RETURN_IF_ERROR(Try(one));
    }
    return OkStatus();
  }

  void JudgeLatest(std::span<const LogSurvey> logs, const Result<TimelinePlan>& latest) {
    std::vector<ArchiveProblem>& problems = report_.problems;
    if (latest.ok()) {
      std::ranges::move(FindUnreachedWrites(logs, *latest), std::back_inserter(problems));
      if (!check_.age_max_ms) return;
      if (const auto problem = CheckAgeOfState(*latest, now_ms_, *check_.age_max_ms))
        problems.push_back(*problem);
      return;
    }
    // Several databases may keep their backups in one place, which then has no latest state.
    const auto is_of_backups = [](const LogSurvey& log) {
      return log.description.source == SourceKind::kBackups;
    };
    const auto has_base = [](const LogSurvey& log) { return !log.bases.empty(); };
    if (!check_.age_max_ms && std::ranges::all_of(logs, is_of_backups) &&
        std::ranges::any_of(SummarizeTimelines(logs), has_base))
      return;
    problems.push_back({"", "a restore of the latest state fails: " + latest.error().message(),
                        std::nullopt, ArchiveProblem::Kind::kIncomplete});
  }

  void Show(RestoreProgress::Stage stage, std::uint64_t bytes, std::uint64_t part,
            std::uint64_t whole) const {
    if (check_.restore.progress) check_.restore.progress({stage, bytes, part, whole});
  }

  // Adds a problem, or extends the times of an object that already has one.
  void Note(const LogSurvey& log, const ObjectProblem& problem, std::optional<TimeSpan> affects) {
    if (affects && std::ranges::count(report_.remedies, RemedyOfDamage(log)) == 0)
      report_.remedies.emplace_back(RemedyOfDamage(log));
    if (!problem.object.empty()) {
      if (affects) affects = WidenedBySteps(log, *affects);
      const auto [known, is_new] = noted_.emplace(problem.object, report_.problems.size());
      if (!is_new) {
        std::optional<TimeSpan>& span = report_.problems[known->second].affects;
        if (span && affects) span->to_ms = std::max(span->to_ms, affects->to_ms);
        return;
      }
    }
    report_.problems.push_back({problem.object, problem.message, affects});
  }

  Result<bool> IsPruned(const LogSurvey& log, std::uint64_t number) const {
    ASSIGN_OR_RETURN(const std::optional<std::string> start,
                     store_.Read(BaseName(log.description.id, number), 1));
    return !start.has_value();
  }

  Status CheckLog(const LogSurvey& log) {
    // A base shares files only with the base before it.
    CheckedFiles checked;
    for (const BaseSummary& base : log.bases) RETURN_IF_ERROR(CheckBase(log, base, checked));
    const bool has_segments = log.description.source != SourceKind::kBackups;
    for (const BaseSummary& base : log.bases) {
      if (has_segments && base.number == RangeOfBase(log, base).first_base)
        RETURN_IF_ERROR(CheckChain(log, base, nullptr));
    }
    for (const ObjectProblem& problem : log.problems) {
      const std::optional<std::uint64_t> number = ParseBaseName(log.description.id, problem.object);
      Note(log, problem, number ? TimesOfLostRecord(log, *number) : std::nullopt);
    }
    return OkStatus();
  }

  Status CheckOneRestore(const RestorePlan& plan) {
    // A trial restore checks all that it reads, but stops at the first damaged object. It only
    // warns of a gap whose event is missing.
    if (!check_.scratch.empty()) {
      const std::size_t findings = report_.problems.size() + report_.warnings.size();
      RETURN_IF_ERROR(Try(plan));
      if (report_.problems.size() + report_.warnings.size() == findings) return OkStatus();
    }
    return CheckObjectsOf(plan);
  }

  Status CheckObjectsOf(const RestorePlan& plan) {
    if (plan.parent) RETURN_IF_ERROR(CheckObjectsOf(*plan.parent));
    CheckedFiles checked;
    RETURN_IF_ERROR(CheckBase(plan.survey, plan.base, checked));
    if (!plan.replays) return OkStatus();
    return CheckChain(plan.survey, plan.base, &plan);
  }

  // Checks the files of a base that `checked` lacks, and leaves only this base's files there.
  Status CheckBase(const LogSurvey& log, const BaseSummary& base, CheckedFiles& checked) {
    const LogCatalog catalog(store_, log.description.id);
    ASSIGN_OR_RETURN(const std::optional<BaseRecord> record, catalog.ReadBase(base.number));
    if (!record) return OkStatus();
    const auto key_of = [&](const BaseFile& file) {
      return PieceName(catalog.log(), file.folder, file.name, 0);
    };
    CheckedFiles results;
    std::vector<BaseFile> unread;
    std::uint64_t unread_bytes = 0;
    for (const BaseFile& file : record->files) {
      if (results.insert(checked.extract(key_of(file))).inserted) continue;
      unread.push_back(file);
      unread_bytes += file.size;
    }
    BaseReader reader(catalog, *check_.restore.network, unread);
    std::uint64_t done = 0;
    const auto count = [&](std::uint64_t /*offset*/, std::string_view bytes) {
      done += bytes.size();
      Show(RestoreProgress::Stage::kReadBase, done, done, unread_bytes);
      return OkStatus();
    };
    for (const BaseFile& file : unread) {
      ASSIGN_OR_RETURN(results[key_of(file)], reader.ReadNextFile(count));
    }
    ++report_.bases;
    report_.files += unread.size();
    report_.bytes += done;
    checked = std::move(results);
    ASSIGN_OR_RETURN(const bool pruned, IsPruned(log, base.number));
    if (pruned) return OkStatus();
    for (const auto& file : checked) {
      for (const ObjectProblem& problem : file.second) Note(log, problem, TimesOfBase(log, base));
    }
    return OkStatus();
  }

  // Checks the segments from `base` to the end of its range, or only those that `plan` needs.
  Status CheckChain(const LogSurvey& log, const BaseSummary& base, const RestorePlan* plan) {
    const RestorableRange& range = RangeOfBase(log, base);
    SegmentChain chain(LogCatalog(store_, log.description.id), *check_.restore.network, log, base);
    const std::uint64_t end =
        std::min(range.gap.value_or(UINT64_MAX),
                 plan != nullptr ? plan->until_position.value_or(UINT64_MAX) : UINT64_MAX);
    for (;;) {
      ASSIGN_OR_RETURN(std::optional<ChainLink> link, chain.Next());
      if (!link || link->after >= end) break;
      if (link->segment) {
        ++report_.segments;
        link->problem = FindBadBatch(*link->segment);
      } else if (link->gap) {
        const std::string name = EventName(
            log.description.id,
            {link->gap->previous_time_ms, link->gap->after.position, LogEventKind::kGap, 0});
        link->problem = ObjectProblem{name, name + ": it is missing, so its gap is not listed"};
      }
      if (link->problem) RETURN_IF_ERROR(NoteBrokenLink(log, base, *link));
      if (!link->segment) continue;
      if (plan != nullptr && !plan->Includes(link->last, link->segment->header().last_time_ms))
        break;
      Show(RestoreProgress::Stage::kReadSegments, chain.bytes(), link->last - base.position,
           std::min(end, log.LastPositionOf(range)) - base.position);
    }
    report_.bytes += chain.bytes();
    return OkStatus();
  }

  static std::optional<ObjectProblem> FindBadBatch(SegmentDecoder& segment) {
    const SegmentHeader& header = segment.header();
    for (BatchView batch; segment.Next(batch);) {
      const Result<WriteBatch> writes = DecodeArchivedBatch(header, batch);
      if (writes.ok()) continue;
      return ObjectProblem{SegmentName(header.log, header.after.position),
                           writes.error().message()};
    }
    return std::nullopt;
  }

  Status NoteBrokenLink(const LogSurvey& log, const BaseSummary& start, const ChainLink& link) {
    const RestorableRange& range = RangeOfBase(log, start);
    // Pruning removes the oldest records first, so the newest base that needs the link decides.
    std::uint64_t newest = start.number;
    for (const BaseSummary& base : log.bases) {
      if (base.number <= range.last_base && base.position < link.last)
        newest = std::max(newest, base.number);
    }
    ASSIGN_OR_RETURN(const bool pruned, IsPruned(log, newest));
    if (pruned) return OkStatus();
    const std::uint64_t from_ms = std::max(link.previous_time_ms, start.time_ms);
    Note(log, *link.problem, TimesBeforePosition(log, range, from_ms, link.last));
    return OkStatus();
  }

  Status Try(const RestorePlan& plan) {
    const std::string directory =
        JoinPath(check_.scratch, fmt::format("beach-verify-{:016x}", environment_.Seed()));
    const Result<std::vector<std::string>> problems = RestoreAndCheck(plan, directory);
    const Status removed = RemoveTree(environment_.file_system(), directory);
    if (!problems.ok() && problems.error().code() != Code::kCorruption)
      return problems.error().WithContext("the trial restore: ");
    const std::uint64_t time_ms =
        plan.until_ms.value_or(plan.replays ? plan.survey.EndOf(plan.range) : plan.base.time_ms);
    const std::vector<std::string> messages =
        problems.ok() ? *problems : std::vector<std::string>{problems.error().message()};
    for (const std::string& message : messages) {
      Note(plan.survey,
           {"", fmt::format("the trial restore of {} at {}: {}",
                            TimelineAndShardText(plan.survey.description.id), TimeText(time_ms),
                            message)},
           TimeSpan{time_ms, time_ms});
    }
    return removed;
  }

  Result<std::vector<std::string>> RestoreAndCheck(const RestorePlan& plan,
                                                   const std::string& directory) {
    ASSIGN_OR_RETURN(const RestoreReport restored,
                     RestoreFromArchive(store_, plan, directory, check_.restore));
    report_.warnings.insert(report_.warnings.end(), restored.warnings.begin(),
                            restored.warnings.end());
    ASSIGN_OR_RETURN(Db db, Db::OpenReadOnly(directory, check_.restore.database));
    VerifyOptions options;
    options.progress = [this](std::uint64_t done, std::uint64_t whole) {
      Show(RestoreProgress::Stage::kCheckDatabase, done, done, whole);
    };
    ASSIGN_OR_RETURN(VerifyReport verified, db.Verify(options));
    if (verified.problems.empty() && check_.check_database) {
      ASSIGN_OR_RETURN(verified.problems, check_.check_database(db));
    }
    RETURN_IF_ERROR(db.Close());
    if (verified.problems.empty()) {
      report_.restores.push_back(
          {plan.survey.description.id, plan.base.number, restored.time_ms, verified.entries});
    }
    return std::move(verified.problems);
  }

  objects::ObjectStore& store_;
  const ArchiveCheck& check_;
  Environment& environment_;
  const std::uint64_t now_ms_;
  ArchiveCheckReport report_;
  std::map<std::string, std::size_t> noted_;  // the index of each object's problem
};

}  // namespace

Result<ArchiveCheckReport> VerifyArchive(objects::ObjectStore& store,
                                         std::span<const LogSurvey> logs,
                                         const ArchiveCheck& check) {
  return ArchiveVerifier(store, check).Run(logs);
}

}  // namespace beachdb::archive
