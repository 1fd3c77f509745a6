#include "archive/restore/verify.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "archive/catalog.h"
#include "archive/restore/base_reader.h"
#include "archive/restore/segment_chain.h"
#include "archive/restore/time_text.h"
#include "archive/restore/timeline_plan.h"
#include "base/try.h"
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

class ArchiveVerifier {
 public:
  ArchiveVerifier(objects::ObjectStore& store, const ArchiveCheck& check)
      : store_(store), check_(check), environment_(*check.restore.database.environment) {}

  Result<ArchiveCheckReport> Run(std::span<const LogSurvey> logs) {
    const std::uint64_t now_ms = environment_.clock().WallMicros() / 1000;
    if (check_.only) {
      ASSIGN_OR_RETURN(const TimelinePlan plan, PlanTimeline(logs, *check_.only, now_ms));
      report_.warnings = plan.warnings;
      for (const auto& [shard, one] : plan.shards) RETURN_IF_ERROR(CheckOneRestore(one));
      return std::move(report_);
    }
    std::set<std::uint64_t> timelines;
    for (const LogSurvey& log : logs) {
      RETURN_IF_ERROR(CheckLog(log));
      if (!log.bases.empty() && !log.is_shard_of_backups())
        timelines.insert(log.description.id.timeline);
    }
    if (timelines.empty())
      Note({"", "nothing can be restored, because there is no readable base"}, std::nullopt);
    if (check_.scratch.empty()) return std::move(report_);
    for (const std::uint64_t timeline : timelines) {
      const Result<TimelinePlan> plan = PlanTimeline(logs, {.timeline = timeline}, now_ms);
      if (plan.ok()) {
        if (plan->is_sharded())
          report_.warnings.insert(report_.warnings.end(), plan->warnings.begin(),
                                  plan->warnings.end());
        for (const auto& [shard, one] : plan->shards) RETURN_IF_ERROR(Try(one));
      } else {
        report_.warnings.push_back("no trial restore: " + plan.error().message());
      }
    }
    return std::move(report_);
  }

 private:
  // Holds the problems of each file that was checked, by the name of its first piece.
  using CheckedFiles = std::map<std::string, std::vector<ObjectProblem>>;

  void Show(RestoreProgress::Stage stage, std::uint64_t bytes, std::uint64_t part,
            std::uint64_t whole) const {
    if (check_.restore.progress) check_.restore.progress({stage, bytes, part, whole});
  }

  // Adds a problem, or extends the times of an object that already has one.
  void Note(const ObjectProblem& problem, std::optional<TimeSpan> affects) {
    if (!problem.object.empty()) {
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
        RETURN_IF_ERROR(CheckChain(log, base, UINT64_MAX));
    }
    for (const ObjectProblem& problem : log.problems) {
      const std::optional<std::uint64_t> number = ParseBaseName(log.description.id, problem.object);
      Note(problem, number ? TimesOfLostRecord(log, *number) : std::nullopt);
    }
    return OkStatus();
  }

  Status CheckOneRestore(const RestorePlan& plan) {
    // A trial restore checks all that it reads, but stops at the first damaged object.
    if (!check_.scratch.empty()) {
      const std::size_t problems = report_.problems.size();
      RETURN_IF_ERROR(Try(plan));
      if (report_.problems.size() == problems) return OkStatus();
    }
    return CheckObjectsOf(plan);
  }

  Status CheckObjectsOf(const RestorePlan& plan) {
    if (plan.parent) RETURN_IF_ERROR(CheckObjectsOf(*plan.parent));
    CheckedFiles checked;
    RETURN_IF_ERROR(CheckBase(plan.survey, plan.base, checked));
    if (!plan.replays) return OkStatus();
    return CheckChain(plan.survey, plan.base, plan.until_ms.value_or(UINT64_MAX));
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
      for (const ObjectProblem& problem : file.second) Note(problem, TimesOfBase(log, base));
    }
    return OkStatus();
  }

  // Checks the segments from `base` to the end of its range, or until one is beyond `until_ms`.
  Status CheckChain(const LogSurvey& log, const BaseSummary& base, std::uint64_t until_ms) {
    const RestorableRange& range = RangeOfBase(log, base);
    SegmentChain chain(LogCatalog(store_, log.description.id), *check_.restore.network, log, base);
    for (;;) {
      ASSIGN_OR_RETURN(std::optional<ChainLink> link, chain.Next());
      if (!link || (range.gap && link->after >= *range.gap)) break;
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
      const std::uint64_t time_ms = link->segment->header().last_time_ms;
      if (time_ms > until_ms) break;
      Show(RestoreProgress::Stage::kReadSegments, chain.bytes(),
           std::max(time_ms, base.time_ms) - base.time_ms,
           std::min(until_ms, range.to_ms) - base.time_ms);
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
    Note(*link.problem, TimesBeforePosition(log, range, from_ms, link.last));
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
        plan.until_ms.value_or(plan.replays ? plan.range.to_ms : plan.base.time_ms);
    const std::vector<std::string> messages =
        problems.ok() ? *problems : std::vector<std::string>{problems.error().message()};
    for (const std::string& message : messages) {
      Note({"", fmt::format("the trial restore of {} at {}: {}",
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
