#include "background/space_reclaimer.h"

#include <algorithm>
#include <utility>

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

void SpaceReclaimer::CheckSpace() {
  // This fails only if the database has become read-only, which the next write reports.
  static_cast<void>(jobs_.health.Survive([this] {
    MutexLock lock(mu_);
    if (!jobs_.MayStartJobs()) return OkStatus();
    if (checking_) {
      jobs_.engine.idle.RemindIn(kSecondNanos);
    } else {
      jobs_.executor.Schedule(Lane::kFetch, [this] { SpaceTask(); });
      checking_ = true;
    }
    return OkStatus();
  }));
}

void SpaceReclaimer::PollIn(std::uint64_t nanos) const {
  IdleTimer& timer = jobs_.engine.idle;
  if (timer.IdleNanos() < kPollingEndsNanos) timer.RemindIn(nanos);
}

void SpaceReclaimer::AwaitStopped() {
  MutexLock lock(mu_);
  while (checking_) jobs_.executor.Wait(mu_, ended_);
}

void SpaceReclaimer::NoteVersion(const Version& version) {
  NoteExpiries(version, jobs_.engine.expiry.Horizon());
  NoteSpaceChanged();
  const Seqno oldest = jobs_.engine.snapshots.OldestReadable();
  Seqno rewritable = kMaxSeqno;
  for (const auto& files : version.levels) {
    for (const FileRef& file : files) {
      if (file->largest_seqno > oldest && IsMostlyDead(*file)) {
        rewritable = std::min(rewritable, file->largest_seqno);
      }
    }
  }
  rewritable_at_.store(rewritable, std::memory_order_relaxed);
}

bool SpaceReclaimer::NoteReleased(Seqno snapshot) {
  if (snapshot < surveyed_at_.load(std::memory_order_relaxed)) NoteSpaceChanged();
  const Seqno rewritable = rewritable_at_.load(std::memory_order_relaxed);
  if (rewritable == kMaxSeqno || rewritable > jobs_.engine.snapshots.OldestReadable()) return false;
  // Reset the field, so that releasing further snapshots does not schedule compactions again for
  // the same table. NoteVersion recomputes the value when the set of tables changes.
  rewritable_at_.store(kMaxSeqno, std::memory_order_relaxed);
  return true;
}

void SpaceReclaimer::NotePause() {
  writes_paused_.store(true);
  // Overwritten values can take far more space than their references suggest, so look for them now.
  if (!jobs_.tree.version()->values.empty()) jobs_.engine.idle.RemindIn(0);
}

std::uint64_t SpaceReclaimer::NoteExpiries(const Version& version, std::uint64_t horizon) {
  NoteHorizon(horizon);
  std::uint64_t due = ExpiryClock::kNever;
  for (const auto& files : version.levels) {
    for (const FileRef& file : files) {
      if (const std::uint64_t next = NextEnding(*file, horizon); next > 0)
        due = std::min(due, next);
    }
  }
  jobs_.engine.expiry.WakeAt(due);
  return due;
}

void SpaceReclaimer::NoteSpaceChanged() {
  space_changed_.store(true);
  jobs_.engine.idle.RemindIn(kSecondNanos);
}

Activity SpaceReclaimer::CurrentActivity() const {
  if (!jobs_.engine.idle.is_idle()) return Activity::kWriting;
  return jobs_.engine.idle.IdleNanos() >= kRestNanos ? Activity::kResting : Activity::kPaused;
}

void SpaceReclaimer::SpaceTask() {
  // Running out of memory does no harm here, because the search for dead data only reads tables. In
  // that case the search is simply requested again.
  const Status outcome = CatchOutOfMemory("the survey of dead space", [&] {
    WatchSpace();
    return OkStatus();
  });
  if (!outcome.ok()) NoteSpaceChanged();
  MutexLock lock(mu_);
  checking_ = false;
  ended_.NotifyAll();
}

void SpaceReclaimer::WatchSpace() {
  ExpiryClock& expiry = jobs_.engine.expiry;
  if (jobs_.tree.TakeCurrent()->active->has_expiring()) expiry.NoteWritten();
  const std::uint64_t horizon = expiry.Horizon();
  const std::uint64_t now = expiry.InUseNow();
  const std::uint64_t tables_due = NoteExpiries(*jobs_.tree.version(), horizon);
  jobs_.signals.kick();
  if (IsSurveyDue(now)) RunSurvey(horizon, now);

  const std::uint64_t idle = jobs_.engine.idle.IdleNanos();
  if (jobs_.engine.idle.is_idle() && survey_.activity != Activity::kResting) {
    jobs_.engine.idle.RemindIn(std::max(kRestNanos - std::min(idle, kRestNanos), kSecondNanos));
  }
  if (idle >= kPollingEndsNanos) return;
  const std::uint64_t poll_max = std::max<std::uint64_t>(idle / kPollShare / kSecondNanos, 1);
  if (!survey_.status.ok() || rewrite_failed_.load()) {
    jobs_.engine.idle.RemindIn(poll_max * kSecondNanos);
  }
  const std::uint64_t due = std::min(tables_due, survey_.due);
  if (due == ExpiryClock::kNever) return;
  // Choose when to read the expiry clock again. If the clock has advanced since the last poll, wait
  // until `due`, when the next values expire. If the clock has stopped, double the polling
  // interval.
  const bool runs = now != std::exchange(survey_.polled_at, now) && due > now;
  survey_.poll_seconds = std::min(runs ? due - now : 2 * survey_.poll_seconds, poll_max);
  jobs_.engine.idle.RemindIn(survey_.poll_seconds * kSecondNanos);
}

bool SpaceReclaimer::IsSurveyDue(std::uint64_t now) {
  const Activity activity = CurrentActivity();
  if (!space_changed_.load() && !rewrite_failed_.load() && survey_.status.ok() &&
      now < survey_.due && activity <= survey_.activity &&
      jobs_.engine.snapshots.visible() == survey_.seqno) {
    return false;
  }
  const bool writing = activity == Activity::kWriting && !writes_paused_.load();
  const std::uint64_t gap = survey_.nanos * (writing ? kSurveyGapWriting : kSurveyGapIdle);
  const std::uint64_t passed = jobs_.engine.clock.MonotonicNanos() - survey_.ended_at;
  if (passed < gap) {
    jobs_.engine.idle.RemindIn(gap - passed);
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

void SpaceReclaimer::RunSurvey(std::uint64_t horizon, std::uint64_t now) {
  const std::uint64_t started = jobs_.engine.clock.MonotonicNanos();
  const std::uint64_t sealed = jobs_.tree.sealed();
  space_changed_.store(false);
  rewrite_failed_.store(false);
  survey_.activity = std::max(
      CurrentActivity(), writes_paused_.exchange(false) ? Activity::kPaused : Activity::kWriting);
  survey_.seqno = jobs_.engine.snapshots.visible();
  surveyed_at_.store(survey_.seqno);
  SurveyResult result =
      surveyor_.Run(survey_.activity, horizon, now, [this] { return jobs_.stop.load(); });
  survey_.due = result.due;
  survey_.ended_at = jobs_.engine.clock.MonotonicNanos();
  survey_.nanos = survey_.ended_at - started;
  if (!result.status.ok() && survey_.status.ok()) {
    jobs_.engine.logger.Warning("the survey of dead space skips a table until it can be read: " +
                                result.status.ToString());
  }
  survey_.status = std::move(result.status);
  flush_wanted_at_.store(result.flush ? sealed : kNoFlushWanted);
  if (result.flush) {
    // Flushing the active memtable would let compactions free more space, so a flush has been
    // requested. WritePath::FlushWhenIdle ignores the request while a writer holds the commit lock.
    // Therefore check again every second until the memtable has been queued for flushing.
    space_changed_.store(true);
    if (!jobs_.tree.TakeCurrent()->active->empty()) jobs_.engine.idle.RemindIn(kSecondNanos);
  }
  {
    MutexLock lock(mu_);
    sparse_ = std::move(result.sparse);
  }
  jobs_.signals.kick();
}

std::optional<CompactionPlan> SpaceReclaimer::PickRewrite(const std::set<std::uint64_t>& busy) {
  MutexLock lock(mu_);
  if (sparse_.empty()) return std::nullopt;
  // Take the version under the lock, so that it is no older than the survey.
  const VersionRef version = jobs_.tree.version();
  // Remove a table from the rewrite queue if another compaction is using or has replaced the table.
  // After that compaction, its output tables are examined for dead data in turn.
  std::erase_if(sparse_, [&](const SparseTable& table) {
    return busy.contains(table.file->number) || !version->Holds(table.level, *table.file);
  });
  const Activity activity = CurrentActivity();
  const std::vector<FileRef>& runs = version->levels[0];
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

void SpaceReclaimer::NoteRewriteFailed(const Error& error) {
  MutexLock lock(mu_);
  // The disk has no space for the output of this table's rewrite, so cancel all queued rewrites
  // too. The queued tables have a larger share of live data, so their output would not fit either.
  if (error.code() == Code::kNoSpace) sparse_.clear();
  rewrite_failed_.store(true);
  jobs_.engine.idle.RemindIn(std::max(jobs_.engine.idle.IdleNanos() / kPollShare, kSecondNanos));
}

}  // namespace beachdb
