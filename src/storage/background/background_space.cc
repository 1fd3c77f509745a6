// Reclaims the space of deleted, overwritten and expired values without help from readers.
//
// The idle timer calls CheckSpace a second after a write, a change of the tree or the release of a
// snapshot, and when values are due to expire. SpaceTask then reads the expiry clock, runs a survey
// (space_survey.h) if its result may have changed, and requests the next reminder from the timer.
// If nothing changes or expires, no reminder is requested.
#include <algorithm>
#include <utility>

#include "background/background.h"
#include "base/out_of_memory.h"

namespace beachdb {
namespace {

constexpr std::uint64_t kSecondNanos = IdleTimer::kReminderNanos;
// The database is "resting" after this long without a write.
constexpr std::uint64_t kRestNanos = 10 * kSecondNanos;

// The pause between two surveys is at least this many times as long as the first of them took.
constexpr std::uint64_t kSurveyGapWriting = 50;
constexpr std::uint64_t kSurveyGapIdle = 10;

// The expiry clock may jump and an error may clear at any time, so both are polled. The interval is
// an eighth of the time since the last write. Polling stops after 30 years without a write, so that
// an idle simulation ends after about 170 polls.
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
  // A survey changes nothing, so it is simply repeated if memory runs out.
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
  // If the expiry clock is advancing, wait until `due`. If it has stopped, double the polling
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
  // Do not survey again until the tables that the last survey selected are rewritten. Each rewrite
  // requests a reminder when it ends.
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
  // The release of any snapshot up to this seqno may make more entries dead.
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
    // Repeat the request until the memtable is sealed, because FlushWhenIdle does nothing while a
    // writer holds the commit lock.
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
  // Forget tables that another compaction is using or has replaced. A new survey follows that
  // compaction.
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
  plan.reason = "dead bytes";
  sparse_.erase(next);
  return plan;
}

void Background::NoteFailedLocked(const CompactionPlan& plan, const Error& error) {
  idle_compactions_ = false;
  if (!plan.drop_obsolete) return;
  // The remaining tables hold more live data, so they would not fit either.
  if (error.code() == Code::kNoSpace) sparse_.clear();
  rewrite_failed_.store(true);
  context_.idle.RemindIn(std::max(context_.idle.IdleNanos() / kPollShare, kSecondNanos));
}

}  // namespace beachdb
