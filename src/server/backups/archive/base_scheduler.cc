#include "archive/base_scheduler.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "archive/base_attempt.h"
#include "archive/shard_logs.h"
#include "archive/stored_keep.h"
#include "base/strings.h"
#include "base/try.h"
#include "server_base/data_directory.h"

namespace beachdb::archive {
namespace {

// Every attempt flushes the memtable, so lasting failures need long pauses.
constexpr std::uint64_t kBaseBackoffMaxNanos = 300 * kOneSecondNanos;
// A damaged table stays damaged, and each attempt uploads a part of it in vain.
constexpr std::uint64_t kDamagePauseNanos = 3600 * kOneSecondNanos;
constexpr std::uint64_t kSurveySoonNanos = 10 * kOneSecondNanos;
constexpr std::uint64_t kSurveyWhileDueNanos = 60 * kOneSecondNanos;
constexpr std::uint64_t kSurveyRarelyNanos = 600 * kOneSecondNanos;
constexpr std::uint64_t kParentWaitNanos = 30 * kOneSecondNanos;
// The pause between two rounds of pruning while the store is full.
constexpr std::uint64_t kUrgentPruningNanos = 10 * kOneSecondNanos;
// Entries without writes, such as messages of pub/sub, fill segments that only a base can replace.
constexpr std::uint64_t kIdlePositionsMax = 1'000'000;

// Returns the last range up to its last state, although a fast clock may have shown later times.
std::optional<RestorableRange> LastRangeOf(const LogSurvey& survey) {
  if (survey.ranges.empty()) return std::nullopt;
  RestorableRange range = survey.ranges.back();
  range.to_ms = survey.EndOf(range);
  return range;
}

// Returns the last range of the nearest ancestor that has one.
Result<std::optional<RestorableRange>> LastRangeOfAncestors(const LogCatalog& catalog) {
  for (LogId log = catalog.log(); IsLogOfChild(log);) {
    log = ParentLogOf(log);
    ASSIGN_OR_RETURN(const LogSurvey survey, SurveyLog(LogCatalog(catalog.store(), log)));
    if (!survey.ranges.empty()) return LastRangeOf(survey);
  }
  return std::optional<RestorableRange>();
}

}  // namespace

BaseScheduler::BaseScheduler(const WriterContext& context, LogId log)
    : context_(context),
      catalog_(context.store, log),
      upload_(context.store, log, context.environment, context.network),
      ages_(context, log),
      descendant_ages_(context.network.clock()),
      start_nanos_(context.Nanos()),
      survey_backoff_(kOneSecondNanos, kStoreBackoffMaxNanos),
      base_backoff_(kOneSecondNanos, kBaseBackoffMaxNanos),
      round_nanos_(context.Nanos()),
      prune_backoff_(kOneSecondNanos, kBaseBackoffMaxNanos) {}

void BaseScheduler::Step() {
  TakeRequests();
  // A new gap shows that the store works again, and makes a base urgent.
  if (failed_gap_end_ && *failed_gap_end_ != context_.state.facts().log.gap_end) {
    failed_gap_end_.reset();
    retry_nanos_ = 0;
  }
  if (context_.Nanos() >= retry_nanos_) context_.state.Report(WriterTask::kBases, KeepBases());
  ages_.Step(context_.state.facts().log);
  if (!is_pruning_) PlanPruning();
  if (is_pruning_ && context_.Nanos() >= prune_retry_nanos_) Prune();
}

void BaseScheduler::TakeRequests() {
  const BaseRequests requests = context_.state.facts().requests;
  if (requests.ready > request_.value_or(requests.ended)) {
    request_ = requests.ready;
    upload_.RequireCompleteBase();
    retry_nanos_ = 0;
  }
}

void BaseScheduler::EndRequests() {
  if (request_)
    context_.state.Update([&](WriterFacts& facts) { facts.requests.ended = *request_; });
  request_.reset();
}

Status BaseScheduler::KeepBases() {
  LogFacts facts = context_.state.facts().log;
  if (facts.id != log() || !facts.head) return OkStatus();
  // A base needs the segments, and must not take the space that pruning frees for them.
  const bool is_full = facts.is_paused || context_.state.LacksSpace(WriterTask::kSegments);
  const bool surveys = is_full ? !survey_nanos_ : IsSurveyDue(facts);
  seen_changes_ = facts.outside_changes;
  if (!surveys) return OkStatus();
  survey_nanos_.reset();
  if (Status surveyed = Survey(); !surveyed.ok()) {
    retry_nanos_ = context_.Nanos() + survey_backoff_.Next();
    return surveyed;
  }
  survey_backoff_.Reset();
  survey_nanos_ = context_.Nanos();
  surveyed_changes_ = facts.outside_changes;
  // The inherited base comes with the segment after the origin, so this survey may have missed it.
  if (IsOrigin(*facts.head)) return OkStatus();

  facts = context_.state.facts().log;
  if (is_full || facts.id != log() || !facts.makes_bases() || !IsBaseDue(facts)) return OkStatus();
  if (facts.base_position == 0) {
    ASSIGN_OR_RETURN(const bool waits, AwaitAncestors());
    if (waits) return OkStatus();
  }
  if (!context_.state.threads().BeginUpload()) {
    retry_nanos_ = context_.Nanos() + kSurveySoonNanos;
    return OkStatus();
  }
  failed_gap_end_.reset();
  Status made = MakeBase();
  context_.state.threads().EndUpload();
  if (made.ok()) {
    // If each base is overtaken by a gap, the store is too slow, and more bases would not help.
    if (context_.state.facts().log.needs_base()) {
      retry_nanos_ = context_.Nanos() + base_backoff_.Next();
    } else {
      base_backoff_.Reset();
    }
    return made;
  }
  // A node that is cut off from its cluster would repeat the upload without end.
  if (request_ && !context_.source.leads()) {
    context_.logger.Warning(
        "the complete base has failed, and this node no longer leads: run `beach --connect ADDRESS "
        "backup base` again");
    EndRequests();
  }
  failed_gap_end_ = facts.gap_end;
  const Code code = made.error().code();
  const std::uint64_t damage_pause =
      std::min(kDamagePauseNanos, context_.options.schedule().base_interval_nanos);
  retry_nanos_ =
      context_.Nanos() + (code == Code::kCorruption ? damage_pause : base_backoff_.Next());
  if (code != Code::kConflict) return made;
  context_.logger.Info("the archive has given up a base backup: " + made.error().message());
  return OkStatus();
}

Result<bool> BaseScheduler::AwaitAncestors() {
  if (has_left_ancestors_) return false;
  // The parent's last segment usually arrives within a second, and then replaces a whole base.
  if (awaits_parent_ && context_.Nanos() - start_nanos_ < kParentWaitNanos) return true;
  ASSIGN_OR_RETURN(const std::optional<RestorableRange> range, LastRangeOfAncestors(catalog_));
  if (range) {
    context_.state.Update([&](WriterFacts& facts) { facts.log.gap_time_ms = range->to_ms; });
  }
  if (range && !range->gap) {
    // The store may have returned just now, so an ancestor's replica may still upload or record it.
    if (!loss_nanos_) loss_nanos_ = context_.Nanos();
    if (context_.Nanos() - *loss_nanos_ < 2 * kSealedWaitNanos) return true;
    context_.state.CountGap(
        "until this shard's first base, because the writes around its split were not uploaded: "
        "check the store and the free disk space");
  }
  has_left_ancestors_ = true;
  return false;
}

bool BaseScheduler::IsBaseDue(const LogFacts& facts) const {
  if (facts.needs_base() || request_) return true;
  const SegmentHeader& head = *facts.head;
  const std::uint64_t now_ms = context_.WallMs();
  // A base that a wrong clock has dated in the future would delay all further bases.
  if (facts.makes_bases() &&
      facts.base_time_ms > std::max(now_ms, head.last_time_ms) + kClockStepMs)
    return true;
  const bool has_changed = head.last.position > facts.base_position &&
                           (head.last_time_ms > facts.base_time_ms ||
                            head.last.position - facts.base_position > kIdlePositionsMax);
  const std::uint64_t interval_ms = context_.options.schedule().base_interval_nanos / 1'000'000;
  // The parent's log can expire only after the shard has a base of its own.
  return (has_changed || facts.base_is_inherited) && now_ms >= facts.base_time_ms + interval_ms;
}

bool BaseScheduler::IsSurveyDue(const LogFacts& facts) const {
  if (!survey_nanos_ || facts.gap_end == 0) return true;
  const std::uint64_t age = context_.Nanos() - *survey_nanos_;
  // Another writer may have made the base that seems due, or may have recorded a gap.
  if (facts.makes_bases())
    return IsBaseDue(facts) ||
           (facts.outside_changes != surveyed_changes_ && age >= kSurveySoonNanos);
  // The other nodes only keep their status up to date.
  if (IsBaseDue(facts))
    return age >= (facts.needs_base() ? kSurveySoonNanos : kSurveyWhileDueNanos);
  return facts.outside_changes != seen_changes_ && age >= kSurveyRarelyNanos;
}

Status BaseScheduler::Survey() {
  ASSIGN_OR_RETURN(const LogSurvey survey, SurveyLog(catalog_));
  const std::string damage = survey.problems.empty() ? "" : survey.problems.front().message;
  if (!damage.empty() && damage != logged_damage_)
    context_.logger.Warning("the archive is damaged: " + damage + ": run `beach backup verify`");
  logged_damage_ = damage;
  if (survey.bases.empty() && context_.state.facts().log.base_position != 0) {
    context_.logger.Warning(
        "the archive has lost all its bases, probably because it was emptied: nothing can be "
        "restored until the next base");
  }
  awaits_parent_ = survey.awaits_parent;
  ages_.Replace(survey.bases);
  oldest_base_ = survey.bases.empty() ? 0 : survey.bases.front().number;
  successor_ms_.reset();
  for (std::size_t i = 1; i < survey.bases.size(); ++i)
    successor_ms_ = std::min(successor_ms_.value_or(UINT64_MAX), survey.bases[i].time_ms);
  PublishSurvey(survey);
  return OkStatus();
}

void BaseScheduler::PublishSurvey(const LogSurvey& survey) const {
  const BaseSummary base = survey.bases.empty() ? BaseSummary() : survey.bases.back();
  const RestorableRange range = LastRangeOf(survey).value_or(RestorableRange());
  // Every log starts with a gap.
  const std::uint64_t gap_end = survey.gaps.empty() ? 1 : survey.gaps.back().last.position;
  const std::uint64_t gap_time_ms = range.gap ? range.to_ms : survey.description.created_ms;
  context_.state.Update([&](WriterFacts& all) {
    LogFacts& facts = all.log;
    if (facts.id != log()) return;
    if (!facts.needs_base()) {
      facts.gap_time_ms = gap_time_ms;
      facts.gap_nanos = context_.Nanos();
    }
    // The thread of the segments may have recorded a gap since the survey began.
    facts.gap_end = std::max(facts.gap_end, gap_end);
    facts.base_position = base.position;
    facts.base_time_ms = base.time_ms;
    facts.base_is_inherited = base.is_inherited;
    facts.restorable_from_ms = std::min(survey.latest_from_ms(), range.to_ms);
    facts.restorable_to_ms = range.to_ms;
    facts.ExtendRange();
  });
}

Status BaseScheduler::MakeBase() {
  ASSIGN_OR_RETURN(const BaseRecord base, BaseAttempt(context_, catalog_, upload_).Run());
  context_.state.Update([&](WriterFacts& all) {
    ++all.bases;
    LogFacts& facts = all.log;
    if (facts.id != log()) return;
    if (facts.needs_base() && base.position >= facts.gap_end)
      facts.restorable_from_ms = facts.restorable_to_ms = base.time_ms;
    facts.base_position = base.position;
    facts.base_time_ms = base.time_ms;
    facts.base_is_inherited = false;
    if (!facts.needs_base())
      facts.restorable_to_ms = std::max(facts.restorable_to_ms, base.time_ms);
    facts.ExtendRange();
  });
  context_.logger.Info(fmt::format(
      "the archive has base {} at position {}: uploaded {} of {}", base.number, base.position,
      FormatBytes(upload_.progress().uploaded_bytes), FormatBytes(base.bytes())));
  if (const std::uint64_t replaced = upload_.progress().replaced_files; replaced > 0) {
    context_.logger.Warning(fmt::format(
        "the archive may be damaged: {} of its tables failed to read back, and base {} has new "
        "copies: run `beach backup verify`",
        replaced, base.number));
  }
  ages_.Add(base.number, base.position);
  has_new_base_ = true;
  EndRequests();
  return OkStatus();
}

void BaseScheduler::PlanPruning() {
  const LogFacts facts = context_.state.facts().log;
  if (!facts.is_writer) {
    // Another node may have deleted a record just now.
    round_nanos_ = context_.Nanos();
    has_pruned_ = false;
    may_have_garbage_ = true;
  }
  if (facts.id != log() || !facts.makes_bases()) return;
  const ArchiveSchedule schedule = context_.options.schedule();
  const std::uint64_t now_ms = context_.WallMs();
  const std::uint64_t keep_ms = schedule.keep_nanos / 1'000'000;
  const bool has_expired = successor_ms_ && *successor_ms_ + keep_ms <= now_ms &&
                           ages_.NewestOldBase(keep_ms) > oldest_base_;
  if (!has_new_base_ && !may_have_garbage_ && !has_expired) return;

  std::uint64_t pause = schedule.base_interval_nanos;
  if (context_.state.LacksSpace(WriterTask::kSegments) ||
      context_.state.LacksSpace(WriterTask::kBases))
    pause = std::min(pause, kUrgentPruningNanos);
  // A server that restarts more often than it makes bases would otherwise never prune.
  if (has_new_base_ && !has_pruned_) pause = 0;
  if (context_.Nanos() - round_nanos_ < pause) return;
  has_new_base_ = false;
  is_pruning_ = true;
}

Result<bool> BaseScheduler::PruneLogs() {
  std::uint64_t keep_nanos = context_.options.schedule().keep_nanos;
  if (StoredKeep* const keep = context_.options.keep) {
    ASSIGN_OR_RETURN(keep_nanos, keep->ReadForPruning(context_.store, log().timeline));
  }
  const std::uint64_t keep_ms = keep_nanos / 1'000'000;
  // A round that has failed must not go on deleting by a time that has since been raised.
  if (!pruner_ || keep_ms > pruner_keep_ms_) {
    pruner_.emplace(catalog_, ExpiryRule{context_.WallMs(), keep_ms, ages_.NewestOldBase(keep_ms)});
    pruner_keep_ms_ = keep_ms;
  }
  RETURN_IF_ERROR(pruner_->Run());
  return PruneAncestors(catalog_, context_.network, context_.WallMs(), keep_ms, descendant_ages_);
}

void BaseScheduler::Prune() {
  const Result<bool> pruned = PruneLogs();
  context_.state.Report(WriterTask::kPruning, pruned.ok() ? OkStatus() : pruned.error());
  if (!pruned.ok()) {
    prune_retry_nanos_ = context_.Nanos() + prune_backoff_.Next();
    return;
  }
  may_have_garbage_ = pruner_->leaves_objects() || *pruned;
  has_pruned_ = true;
  round_nanos_ = context_.Nanos();
  is_pruning_ = false;
  pruner_.reset();
  prune_backoff_.Reset();
  survey_nanos_.reset();  // The restorable range may start later now.
  context_.state.Wake(WriterThread::kBases);
}

net::PoolTask::Step BaseSchedulerStep(const WriterContext& context) {
  struct Runner {
    bool has_begun = false;
    std::optional<BaseScheduler> scheduler;
  };
  return [&context, runner = std::make_shared<Runner>()] {
    auto& [has_begun, scheduler] = *runner;
    if (!std::exchange(has_begun, true)) {
      const Status removed =
          RemoveTree(context.environment.file_system(), context.options.checkpoint_folder);
      if (!removed.ok())
        context.logger.Warning("removing the archive's old checkpoint: " +
                               removed.error().message());
    }
    if (const std::optional<LogId> log = context.state.facts().log.id) {
      if (!scheduler || scheduler->log() != *log) {
        scheduler.emplace(context, *log);
        context.state.Report(WriterTask::kPruning, OkStatus());
      }
      scheduler->Step();
    }
    return context.NextPollNanos();
  };
}

}  // namespace beachdb::archive
