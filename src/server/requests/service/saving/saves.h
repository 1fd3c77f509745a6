// The requests for Redis's snapshot file, and their outcomes. The commands make the requests, and
// the saver (see daemon/saving/saver.h) runs one save at a time. Saves are numbered from 1.
//
// Invariants:
//   1. A request is answered by a save that begins after it, so the file has all earlier writes.
//   2. A request overtakes the running save of a save point. That save then changes no report, or a
//      client that polls LASTSAVE would take its older file for the requested one.
//
// Thread safety: thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/mutex.h"
#include "beachdb/result.h"
#include "io/clock.h"
#include "service/settings.h"
#include "service/status/metrics.h"

namespace beachdb::service {

class Saves {
 public:
  enum class Cause : std::uint8_t { kPoint, kSave, kBackgroundSave, kStop };
  // The argument of SHUTDOWN.
  enum class AtStop : std::uint8_t { kDefault, kSave, kNoSave };

  struct Report {
    std::uint64_t saved_at = 0;  // the file's time in seconds since 1970, or that of the start
    std::uint64_t changes = 0;   // The file lacks about this many changes.
    bool is_in_progress = false;
    std::optional<std::uint64_t> current_seconds = std::nullopt;
    std::optional<std::uint64_t> last_seconds = std::nullopt;
    std::uint64_t consecutive_failures = 0;
  };

  Saves(const Settings& settings, Clock& clock, Metrics& metrics)
      : settings_(settings), clock_(clock), metrics_(metrics) {}

  // ---- The commands use these functions. ----

  // Returns the number of the save that will answer the request.
  std::uint64_t Request(Cause cause) EXCLUDES(mu_);
  // Returns Redis's error if a save for another request has already taken its snapshot.
  Status CheckNoneRuns() const EXCLUDES(mu_);
  // Returns the outcome of that save or a later one, or nullopt if it has not ended.
  std::optional<Status> OutcomeOf(std::uint64_t number) const EXCLUDES(mu_);
  Report report() const EXCLUDES(mu_);
  std::string directory() const EXCLUDES(mu_);  // the absolute path of the file's folder
  // Makes the saver read the save points again.
  void Wake() const EXCLUDES(mu_);
  void ChooseAtStop(AtStop choice) EXCLUDES(mu_);
  bool SavesAtStop() const EXCLUDES(mu_);
  bool is_asked_to_save_at_stop() const EXCLUDES(mu_);
  bool is_saving_at_stop() const EXCLUDES(mu_);
  // Returns whether a save also replaces the append-only files. Without Redis's name or a
  // redis.conf, appendonly only chooses the files to load.
  bool rewrites_append_only_files() const {
    return settings_.starts_like_redis && settings_.appendonly == kAppendOnlyYes;
  }

  // ---- The saver uses these functions. ----

  // Describes the file that the server has found at its start. Its time is 0 if it is unknown.
  void NoteFile(std::string directory, std::uint64_t saved_at) EXCLUDES(mu_);
  void SetWaker(std::function<void()> wake) EXCLUDES(mu_);
  // Returns the cause of the waiting requests. BGSAVE takes precedence over SAVE.
  std::optional<Cause> requested() const EXCLUDES(mu_);
  // Returns false, and begins nothing, if a request of higher precedence has arrived.
  bool Begin(Cause cause) EXCLUDES(mu_);
  // Returns an error if the running save should be given up.
  Status CheckWanted() const EXCLUDES(mu_);
  // Takes the time of the new file, or the error. Returns false if the save was no longer wanted.
  bool End(const Result<std::uint64_t>& saved_at) EXCLUDES(mu_);
  // Makes all present and later requests fail, because the server is stopping.
  void Close() EXCLUDES(mu_);
  bool is_closed() const EXCLUDES(mu_);

 private:
  struct Running {
    Cause cause;
    std::uint64_t began;    // in monotonic nanoseconds
    std::uint64_t changes;  // Metrics::changes before the snapshot
  };

  bool IsOvertaken() const REQUIRES(mu_) {
    return running_ && running_->cause == Cause::kPoint && requested_;
  }

  const Settings& settings_;
  Clock& clock_;
  Metrics& metrics_;
  mutable Mutex mu_;
  std::string directory_ GUARDED_BY(mu_) = settings_.snapshot_dir();
  std::function<void()> wake_ GUARDED_BY(mu_);
  std::optional<Cause> requested_ GUARDED_BY(mu_);
  std::optional<Running> running_ GUARDED_BY(mu_);
  // The numbers of the latest saves that have begun, succeeded and failed.
  std::uint64_t begun_ GUARDED_BY(mu_) = 0;
  std::uint64_t succeeded_ GUARDED_BY(mu_) = 0;
  std::uint64_t failed_ GUARDED_BY(mu_) = 0;
  Status failure_ GUARDED_BY(mu_);
  std::uint64_t saved_changes_ GUARDED_BY(mu_) = 0;
  Report ended_ GUARDED_BY(mu_) = {.saved_at = clock_.WallMicros() / 1'000'000};
  AtStop at_stop_ GUARDED_BY(mu_) = AtStop::kDefault;
  bool is_closed_ GUARDED_BY(mu_) = false;
};

}  // namespace beachdb::service
