// Finds the space of deleted, overwritten and expired values, even if the database is never read,
// and plans the rewrites that free it.
//
// The idle timer calls CheckSpace one second after a write, a change to the set of tables or the
// release of a snapshot. It also calls CheckSpace when values are due to expire. CheckSpace
// schedules SpaceTask, which reads the expiry clock and, if the result may have changed, runs a
// survey to estimate the dead bytes in each table (space_survey.h). SpaceTask then tells the timer
// when to call again. If nothing changes and nothing will expire, it requests no further call.
//
// Thread safety: thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "background/job_context.h"
#include "background/space_survey.h"
#include "base/mutex.h"
#include "beachdb/result.h"
#include "compaction/compaction_picker.h"

namespace beachdb {

class SpaceReclaimer {
 public:
  explicit SpaceReclaimer(JobContext& jobs)
      : jobs_(jobs), surveyor_(jobs.engine, jobs.tree, jobs.tables) {}

  // Schedules SpaceTask, which also starts the compactions that are due.
  void CheckSpace() EXCLUDES(mu_);
  // Asks the idle timer to call CheckSpace within `nanos` nanoseconds, because a failed job must be
  // retried then.
  void PollIn(std::uint64_t nanos) const;
  // Waits until SpaceTask has ended. REQUIRES: JobContext::stop is true.
  void AwaitStopped() EXCLUDES(mu_);

  // Finds the tables of the new `version` that will become worth compacting later, when a snapshot
  // is released or when values expire. This may run the application's clock.
  void NoteVersion(const Version& version);
  // Returns true if the release of `snapshot` has made a table worth compacting.
  bool NoteReleased(Seqno snapshot);
  // Records that writes have paused.
  void NotePause();
  // Records a new result of ExpiryClock::Horizon.
  void NoteHorizon(std::uint64_t horizon) { horizon_.store(horizon); }

  // Returns the time, in seconds, up to which compactions may remove expired values. Unlike
  // ExpiryClock::Horizon, this runs no user code, so the caller may hold a lock.
  std::uint64_t horizon() const { return horizon_.load(); }
  Activity CurrentActivity() const;
  // Returns true if an early flush of the active memtable would let compactions free more space.
  bool WantsFlush() const { return flush_wanted_at_.load() == jobs_.tree.sealed(); }

  // Returns a plan that rewrites one table without its dead entries, or nullopt. The
  // table is not in `busy`.
  std::optional<CompactionPlan> PickRewrite(const std::set<std::uint64_t>& busy) EXCLUDES(mu_);
  // Records that a plan from PickRewrite has failed, so that a later survey selects it again.
  void NoteRewriteFailed(const Error& error) EXCLUDES(mu_);

 private:
  static constexpr std::uint64_t kNoFlushWanted = ~std::uint64_t{0};

  struct LatestSurvey {
    Activity activity = Activity::kWriting;
    Seqno seqno = 0;
    std::uint64_t due = ExpiryClock::kNever;
    std::uint64_t ended_at = 0;  // in nanoseconds on the monotonic clock
    std::uint64_t nanos = 0;     // how long the survey took
    Status status;
    // The time that the TTL clock showed when it was last read, in seconds.
    std::uint64_t polled_at = 0;
    std::uint64_t poll_seconds = 1;
  };

  // Records that the amount of dead data may have changed, and requests CheckSpace within a second.
  void NoteSpaceChanged();
  // Stores `horizon`, and returns the next time, in seconds, at which half of the entries of some
  // table will have expired.
  std::uint64_t NoteExpiries(const Version& version, std::uint64_t horizon);
  void SpaceTask() EXCLUDES(mu_);
  void WatchSpace() EXCLUDES(mu_);
  bool IsSurveyDue(std::uint64_t now) EXCLUDES(mu_);
  void RunSurvey(std::uint64_t horizon, std::uint64_t now) EXCLUDES(mu_);

  JobContext& jobs_;
  // Only SpaceTask uses these two fields.
  SpaceSurvey surveyor_;
  LatestSurvey survey_;

  std::atomic<std::uint64_t> horizon_{0};
  // Records a request to flush the active memtable early. The field holds LsmTree::sealed at the
  // time of the request. Sealing the active memtable increases that number, which ends the request.
  std::atomic<std::uint64_t> flush_wanted_at_{kNoFlushWanted};
  // The seqno at which the latest survey began. Releasing an older snapshot may free more entries.
  std::atomic<Seqno> surveyed_at_{0};
  // A table that consists mostly of tombstones and old versions cannot be cleaned up while
  // snapshots still need those entries. One such table can be cleaned up once all snapshots older
  // than this seqno are released. The value is kMaxSeqno if no table is waiting for that.
  std::atomic<Seqno> rewritable_at_{kMaxSeqno};
  // These flags record what has happened since the latest survey began.
  std::atomic<bool> space_changed_{true};
  std::atomic<bool> rewrite_failed_{false};
  std::atomic<bool> writes_paused_{false};

  Mutex mu_;
  CondVar ended_;
  bool checking_ GUARDED_BY(mu_) = false;            // true while SpaceTask is queued or running
  std::vector<SparseTable> sparse_ GUARDED_BY(mu_);  // the tables that wait to be rewritten
};

}  // namespace beachdb
