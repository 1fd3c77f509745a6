// What happened, for those who ask later: kept in memory for Db::RecentEvents, written to
// EVENTS.log (docs/reference/formats/events.md), told to the listener. The file is cut to its
// newest part when it is long.
//
// Nothing depends on that file: what cannot be written is missing there. The first failure is said
// in the log, and the next event tries again.
//
// A listener is the user's function: it may take its time, and use this database or another one
// whose listener uses this one. So an event is noted where it happens, and told later, by a thread
// that nobody waits for but its caller:
//
//   Note       anywhere, under any lock
//   Tell       at the end of a call, when the caller holds nothing of the database any more
//   TellSoon   on a thread of the database: that thread goes on, another one tells
//
// Thread safety: all of it. One thread at a time writes and tells, in order. Who meets another one
// at it in Tell waits until all is told, but not inside a listener, which may be what that one
// waits for.
// Lock order: mu_ comes last, and is not held across I/O or a listener.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/logger.h"
#include "base/mutex.h"
#include "beachdb/events.h"
#include "io/clock.h"
#include "io/executor.h"
#include "io/file_system.h"

namespace beachdb {

class EventLog {
 public:
  using Listener = std::function<void(const Event&)>;

  static constexpr std::size_t kRecentMax = 256;  // events kept in memory
  static constexpr std::uint64_t kFileMax = 4u << 20;
  static constexpr std::uint64_t kFileKept = 1u << 20;

  EventLog(FileSystem& fs, Clock& clock, const Logger& logger, std::string path)
      : fs_(fs), clock_(clock), logger_(logger), path_(std::move(path)) {}

  // From here on events go to the file, too, those so far first. REQUIRES: the directory is ours,
  // and no other thread knows this log yet. `executor`: waits, and tells for TellSoon.
  void OpenFile(Executor& executor) EXCLUDES(mu_);

  // Its time is filled in here. One that there is no memory for is only missing.
  void Note(Event event) noexcept EXCLUDES(mu_);
  void Note(EventKind kind, std::string_view detail) noexcept;
  void Tell() noexcept EXCLUDES(mu_);
  void TellSoon() noexcept EXCLUDES(mu_);

  // Hears every event from now on, after those of RecentEvents. Empty: nobody.
  void SetListener(Listener listener) EXCLUDES(mu_);
  // The newest last.
  std::vector<Event> Recent() const EXCLUDES(mu_);

 private:
  // Writes and tells what is noted, unless another thread is at it.
  void TellLocked() noexcept REQUIRES(mu_);
  void Write(const Event& event) noexcept;
  void Call(const Listener& listener, const Event& event) const noexcept;
  void LogListenerException(std::string_view thrown) const noexcept;
  void TrimLocked() REQUIRES(mu_);
  std::uint64_t EndLocked() const REQUIRES(mu_) { return first_ + events_.size(); }
  // Of the thread that writes and tells.
  Status OpenAtPath();
  Status Cut();
  Status Append(const Event& event);

  FileSystem& fs_;
  Clock& clock_;
  const Logger& logger_;
  const std::string path_;
  Executor* executor_ = nullptr;  // set once, in OpenFile

  // Touched by the thread that writes and tells.
  std::unique_ptr<File> file_;  // nullptr: to be opened
  std::uint64_t file_end_ = 0;
  bool failing_ = false;  // the latest event could not be written

  mutable Mutex mu_;
  CondVar told_;
  // Events are numbered from 0. The latest are here, and all that somebody has yet to hear of.
  std::deque<std::shared_ptr<const Event>> events_ GUARDED_BY(mu_);
  std::uint64_t first_ GUARDED_BY(mu_) = 0;    // the number of the first that is here
  std::uint64_t written_ GUARDED_BY(mu_) = 0;  // all below it are in the file
  std::uint64_t heard_ GUARDED_BY(mu_) = 0;    // the listener has heard all below it
  std::shared_ptr<const Listener> listener_ GUARDED_BY(mu_);
  const Listener* called_ GUARDED_BY(mu_) = nullptr;  // at this moment
  bool writing_ GUARDED_BY(mu_) = false;              // into the file: it is ours
  bool telling_ GUARDED_BY(mu_) = false;              // a thread is at it
  bool handed_over_ GUARDED_BY(mu_) = false;          // another one will be, for TellSoon
};

}  // namespace beachdb
