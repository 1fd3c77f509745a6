// Reclaims the space of deleted, overwritten and expired values, even if the database is never
// read.
//
// The idle timer calls CheckSpace one second after a write, a change to the set of tables or the
// release of a snapshot. It also calls CheckSpace when values are due to expire. CheckSpace
// schedules SpaceTask, which reads the expiry clock and, if the result may have changed, runs a
// survey to estimate the dead bytes in each table (space_survey.h). SpaceTask then tells the timer
// when to call again. If nothing changes and nothing will expire, it requests no further call.
#include <algorithm>
#include <utility>

#include "background/background.h"
#include "base/out_of_memory.h"

namespace beachdb {
namespace {

constexpr std::uint64_t kSecondNanos = IdleTimer::kReminderNanos;
// After this many nanoseconds without a write, the database counts as idle for a long time
// (Activity::kResting), and tables are rewritten more readily to free space.
constexpr std::uint64_t kRestNanos = 10 * kSecondNanos;

// These factors limit the time spent searching tables for deleted, overwritten and expired data. If
// a search took time T, the next search starts at least 50 * T later while writes continue. If
// writes have paused, it starts at least 10 * T later.
constexpr std::uint64_t kSurveyGapWriting = 50;
constexpr std::uint64_t kSurveyGapIdle = 10;

// SpaceTask must poll, because nothing notifies it when the TTL clock jumps or when the cause of an
// earlier failure goes away. The polling interval is at most the time since the last write divided
// by kPollShare. Polling stops after kPollingEndsNanos (about 30 years) without a write. That limit
// lets a test with a simulated clock finish after about 170 polls.
constexpr std::uint64_t kPollShare = 8;
constexpr std::uint64_t kPollingEndsNanos = 1'000'000'000 * kSecondNanos;

}  // namespace

void Background::CheckSpace() {
  MutexLock lock(mu_);
  if (stop_.load() || poisoned()) return;
  if (checking_space_) return context_.idle.RemindIn(kSecondNanos);
  SurviveLocked([&]() REQUIRES(mu_) {
    executor_.Schedule(Lane::kFetch, [this] { SpaceTask(); });
    checking_space_ = true;
  });
}

void Background::NoteSpaceChanged() {
  space_changed_.store(true);
  context_.idle.RemindIn(kSecondNanos);
}

Activity Background::CurrentActivity() const {
  if (!context_.idle.is_idle()) return Activity::kWriting;
  return context_.idle.IdleNanos() >= kRestNanos ? Activity::kResting : Activity::kPaused;
}

void Background::SpaceTask() {
  // Running out of memory does no harm here, because the search for dead data only reads tables. In
  // that case the search is simply requested again.
  const Status outcome = CatchOutOfMemory("the survey of dead space", [&] {
    WatchSpace();
    return OkStatus();
  });
  if (!outcome.ok()) NoteSpaceChanged();
  MutexLock lock(mu_);
  checking_space_ = false;
  progress_.NotifyAll();
}

void Background::WatchSpace() {
  ExpiryClock& expiry = context_.expiry;
  if (tree_.TakeCurrent()->active->has_expiring()) expiry.Use();
  const std::uint64_t horizon = expiry.Horizon();
  const std::uint64_t now = expiry.InUseNow();
  const std::uint64_t tables_due = NoteExpiries(*tree_.version(), horizon);
  {
    MutexLock lock(mu_);
    uncollected_.clear();
  }
  Kick();
  if (IsSurveyDue(now)) RunSurvey(horizon, now);

  const std::uint64_t idle = context_.idle.IdleNanos();
  if (context_.idle.is_idle() && survey_.activity != Activity::kResting) {
    context_.idle.RemindIn(std::max(kRestNanos - std::min(idle, kRestNanos), kSecondNanos));
  }
  if (idle >= kPollingEndsNanos) return;
  const std::uint64_t poll_max = std::max<std::uint64_t>(idle / kPollShare / kSecondNanos, 1);
  if (!survey_.status.ok() || rewrite_failed_.load()) {
    context_.idle.RemindIn(poll_max * kSecondNanos);
  }
  const std::uint64_t due = std::min(tables_due, survey_.due);
  if (due == ExpiryClock::kNever) return;
  // Choose when to read the expiry clock again. If the clock has advanced since the last poll, wait
  // until `due`, when the next values expire. If the clock has stopped, double the polling
  // interval.
  const bool runs = now != std::exchange(survey_.polled_at, now) && due > now;
  survey_.poll_seconds = std::min(runs ? due - now : 2 * survey_.poll_seconds, poll_max);
  context_.idle.RemindIn(survey_.poll_seconds * kSecondNanos);
}

bool Background::IsSurveyDue(std::uint64_t now) {
  const Activity activity = CurrentActivity();
  if (!space_changed_.load() && !rewrite_failed_.load() && survey_.status.ok() &&
      now < survey_.due && activity <= survey_.activity &&
      context_.snapshots.visible() == survey_.seqno) {
    return false;
  }
  const bool writing = activity == Activity::kWriting && !paused_.load();
  const std::uint64_t gap = survey_.nanos * (writing ? kSurveyGapWriting : kSurveyGapIdle);
  const std::uint64_t passed = context_.clock.MonotonicNanos() - survey_.ended_at;
  if (passed < gap) {
    context_.idle.RemindIn(gap - passed);
    return false;
  }
  // Do not search for dead data again while a table that the previous search selected is ready to
  // be rewritten. This check runs again after each rewrite.
  MutexLock lock(mu_);
  const auto can_run = [&](const SparseTable& table) { return table.needs <= activity; };
  if (std::none_of(sparse_.begin(), sparse_.end(), can_run)) return true;
  space_changed_.store(true);
  return false;
}

void Background::RunSurvey(std::uint64_t horizon, std::uint64_t now) {
  const std::uint64_t started = context_.clock.MonotonicNanos();
  const std::uint64_t sealed = tree_.sealed();
  space_changed_.store(false);
  rewrite_failed_.store(false);
  survey_.activity =
      std::max(CurrentActivity(), paused_.exchange(false) ? Activity::kPaused : Activity::kWriting);
  survey_.seqno = context_.snapshots.visible();
  // Store the seqno at which this search for dead data starts. If an older snapshot is released
  // later, more entries may become removable, so NoteReleased then requests a new search.
  survey_awaits_.store(survey_.seqno);
  SurveyResult result =
      surveyor_.Run(survey_.activity, horizon, now, [this] { return stop_.load(); });
  survey_.due = result.due;
  survey_.ended_at = context_.clock.MonotonicNanos();
  survey_.nanos = survey_.ended_at - started;
  if (!result.status.ok() && survey_.status.ok()) {
    context_.logger.Warning("the survey of dead space skips a table until it can be read: " +
                            result.status.ToString());
  }
  survey_.status = std::move(result.status);
  flush_wanted_at_.store(result.flush ? sealed : kNoFlushWanted);
  if (result.flush) {
    // Flushing the active memtable would let compactions free more space, so a flush has been
    // requested. WritePath::FlushWhenIdle ignores the request while a writer holds the commit lock.
    // Therefore check again every second until the memtable has been queued for flushing.
    space_changed_.store(true);
    if (!tree_.TakeCurrent()->active->empty()) context_.idle.RemindIn(kSecondNanos);
  }
  MutexLock lock(mu_);
  sparse_ = std::move(result.sparse);
  SurviveLocked([&]() REQUIRES(mu_) { ScheduleCompactionsLocked(); });
}

std::optional<CompactionPlan> Background::PickSparseLocked(const Version& version,
                                                           const std::set<std::uint64_t>& busy) {
  if (sparse_.empty()) return std::nullopt;
  // Remove a table from the rewrite queue if another compaction is using or has replaced the table.
  // After that compaction, its output tables are examined for dead data in turn.
  std::erase_if(sparse_, [&](const SparseTable& table) {
    return busy.contains(table.file->number) || !version.Holds(table.level, *table.file);
  });
  const Activity activity = CurrentActivity();
  const std::vector<FileRef>& runs = version.levels[0];
  const bool level0_busy = std::any_of(
      runs.begin(), runs.end(), [&](const FileRef& run) { return busy.contains(run->number); });
  const auto next = std::find_if(sparse_.begin(), sparse_.end(), [&](const SparseTable& table) {
    return table.needs <= activity && (table.level > 0 || !level0_busy);
  });
  if (next == sparse_.end()) return std::nullopt;
  CompactionPlan plan;
  plan.input_level = plan.output_level = next->level;
  plan.inputs = {next->file};
  plan.drop_obsolete = true;
  plan.reason = "obsolete data";
  sparse_.erase(next);
  return plan;
}

void Background::NoteFailedLocked(const CompactionPlan& plan, const Error& error) {
  idle_compactions_ = false;
  if (plan.work == PlanWork::kValueGc) {
    for (const FileRef& file : plan.inputs) uncollected_.insert(file->number);
  } else if (!plan.drop_obsolete) {
    return;
  }
  // The disk has no space for the output of this table's rewrite, so cancel all queued rewrites
  // too. The queued tables have a larger share of live data, so their output would not fit either.
  if (plan.drop_obsolete && error.code() == Code::kNoSpace) sparse_.clear();
  rewrite_failed_.store(true);
  context_.idle.RemindIn(std::max(context_.idle.IdleNanos() / kPollShare, kSecondNanos));
}

}  // namespace beachdb
