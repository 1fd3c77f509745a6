// The state that the three steps of an Archiver share, and their place in the pools of threads.
//
// Thread safety: thread-safe. The lock is never held during a call of the source, the store or the
// logger.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "archive/archiver_options.h"
#include "archive/log_source.h"
#include "archive/segment.h"
#include "archive/segment_packer.h"
#include "archive/shard_logs.h"
#include "base/logger.h"
#include "base/mutex.h"
#include "beachdb/result.h"
#include "io/environment.h"
#include "net/network.h"
#include "objects/object_store.h"

namespace beachdb::archive {

inline constexpr std::uint64_t kOneSecondNanos = 1'000'000'000;
// The longest pause after a failure of the store. A node that waits for the others relies on it.
inline constexpr std::uint64_t kStoreBackoffMaxNanos = 5 * kOneSecondNanos;
// After a seal, every replica that has the end of the log uploads it within this time.
inline constexpr std::uint64_t kSealedWaitNanos = kStoreBackoffMaxNanos + kOneSecondNanos;

// Holds what the archiver knows about its current log. A new timeline resets all of it.
struct LogFacts {
  // The thread of the segments sets these fields.
  std::optional<LogId> id;
  std::optional<SegmentHeader> head;
  bool head_is_own = false;           // The head is in this server's history.
  bool is_writer = false;             // The server leads, has taken over, or owes a base.
  bool is_paused = false;             // The next segment waits for space on the server's disk.
  std::uint64_t outside_changes = 0;  // how often someone else has changed the log

  // The thread of the bases sets these fields, and the other one also does at a gap.
  std::uint64_t wanted_position = 0;  // A base waits until the head has reached this position.
  std::uint64_t gap_end = 0;          // the `last` of the latest gap, or 0 before the first survey
  std::uint64_t gap_time_ms = 0;      // the time of the first write that no base has made up for
  std::uint64_t gap_nanos = 0;  // when this process learnt of that write, by the monotonic clock
  std::uint64_t base_position = 0;
  std::uint64_t base_time_ms = 0;
  bool base_is_inherited = false;
  std::uint64_t restorable_from_ms = 0;
  std::uint64_t restorable_to_ms = 0;

  // Returns whether this server may make a base. One that knows only an old head would make a base
  // that is of no use, and the segment after an origin comes with a base.
  bool makes_bases() const {
    return is_writer && head_is_own && !IsOrigin(*head) &&
           head->last.position >= std::max(gap_end, base_position);
  }
  // Returns whether the latest writes cannot be restored until there is a new base.
  bool needs_base() const { return gap_end > base_position; }
  // Moves the end of the restorable range to the head, unless a gap is in between.
  void ExtendRange() {
    if (head && !head->is_gap() && restorable_from_ms != 0 && !needs_base())
      restorable_to_ms = std::max(restorable_to_ms, head->last_time_ms);
  }
};

// Holds what the archiver knows about the writes that are not archived.
struct LagFacts {
  std::optional<WriteMark> oldest;
  // If there is no such write, none exists up to this point.
  std::optional<Point> scanned;
  // When `oldest` was found, or else when the search for it began, by the monotonic clock.
  std::uint64_t seen_nanos = 0;
  // When the thread of the segments last set these fields, by the monotonic clock, or 0.
  std::uint64_t set_nanos = 0;
};

// Counts the requests for a complete base that have reached each stage.
struct BaseRequests {
  std::uint64_t made = 0;
  std::uint64_t ready = 0;  // The head, which may be damaged too, has been read again.
  std::uint64_t ended = 0;
};

struct WriterFacts {
  LogFacts log;
  LagFacts lag;
  BaseRequests requests;
  bool is_stopping = false;  // Every node uploads its writes at once.
  bool knows_stop = false;   // The thread of the segments has finished a step since `is_stopping`.
  bool is_finished = false;  // The shard is sealed, and the archive needs nothing more from it.
  bool uploads_base = false;
  std::uint64_t segments = 0;
  std::uint64_t bases = 0;
  std::uint64_t gaps = 0;
  std::uint64_t uploaded_bytes = 0;
  std::uint64_t failures = 0;
};

enum class WriterThread : std::uint8_t { kSegments, kBases, kLag };
// The tasks that can have a problem, from the most to the least urgent.
enum class WriterTask : std::uint8_t { kSegments, kBacklog, kBases, kLag, kPruning };

class WriterState {
 public:
  WriterState(net::Network& network, const Logger& logger, ArchiverThreads& threads);

  // Runs the steps, which are in the order of WriterThread, until RemoveSteps.
  Status StartSteps(std::array<net::PoolTask::Step, 3> steps);
  // Waits for the running steps. REQUIRES: Exit has been called.
  void RemoveSteps();
  ArchiverThreads& threads() const { return threads_; }

  WriterFacts facts() const EXCLUDES(mu_) {
    MutexLock lock(mu_);
    return facts_;
  }
  // Calls `change(WriterFacts&)` with the lock held.
  template <typename Function>
  void Update(const Function& change) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    change(facts_);
  }

  // Sleeps within the step of the bases, until the monotonic time `nanos`, Exit, or a Wake of that
  // step. A Wake before the call ends it too.
  void SleepUntil(net::Poller& timer, std::uint64_t nanos) EXCLUDES(mu_);
  // Makes a step due. REQUIRES: the steps run.
  void Wake(WriterThread thread) EXCLUDES(mu_);
  // Tells all steps to return.
  void Exit() EXCLUDES(mu_);
  bool exits() const EXCLUDES(mu_);

  // Records the latest outcome of a task. It logs a failure unless the task's previous outcome had
  // the same code, and logs the first success after a failure. It does nothing after Exit.
  void Report(WriterTask task, const Status& outcome) EXCLUDES(mu_);
  // Counts and logs a gap. `details` completes "the archive has a gap".
  void CountGap(std::string_view details) EXCLUDES(mu_);
  // Returns the most urgent problem, or an empty string.
  std::string problem() const EXCLUDES(mu_);
  // Returns whether the latest outcome of a task is kNoSpace.
  bool LacksSpace(WriterTask task) const EXCLUDES(mu_);

 private:
  net::Network& network_;
  const Logger& logger_;
  ArchiverThreads& threads_;
  std::array<std::optional<net::PoolTask>, 3> tasks_;  // by WriterThread

  mutable Mutex mu_;
  WriterFacts facts_ GUARDED_BY(mu_);
  net::Poller* sleeper_ GUARDED_BY(mu_) = nullptr;  // is set during SleepUntil
  bool woken_ GUARDED_BY(mu_) = false;
  std::array<Status, 5> outcomes_ GUARDED_BY(mu_);  // by task
  bool exits_ GUARDED_BY(mu_) = false;
};

// Bundles everything that the threads of an Archiver use.
struct WriterContext {
  LogSource& source;
  objects::ObjectStore& store;
  Environment& environment;
  net::Network& network;
  const Logger& logger;
  const ArchiverOptions& options;
  WriterState& state;

  std::uint64_t Nanos() const { return network.clock().MonotonicNanos(); }
  // Returns the next whole second, at which the polls of all of a node's archivers share a wake-up.
  // The polls are more frequent if a second of writes could exceed the source's space.
  std::uint64_t NextPollNanos() const;
  // Reads the clock that dates the log. In a cluster, a minority of wrong clocks does not move it.
  std::uint64_t WallMs() const { return source.DateMs().value_or(OwnWallMs()); }
  std::uint64_t OwnWallMs() const { return environment.clock().WallMicros() / 1000; }
};

// Computes pauses that double from one failure to the next.
class GrowingPause {
 public:
  GrowingPause(std::uint64_t first_nanos, std::uint64_t nanos_max)
      : first_nanos_(first_nanos), nanos_max_(nanos_max) {}

  std::uint64_t Next() { return nanos_ = std::clamp(2 * nanos_, first_nanos_, nanos_max_); }
  void Reset() { nanos_ = 0; }

 private:
  std::uint64_t first_nanos_;
  std::uint64_t nanos_max_;
  std::uint64_t nanos_ = 0;
};

}  // namespace beachdb::archive
