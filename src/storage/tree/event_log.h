// Records the events of a database. Each event is kept in memory for Db::RecentEvents, appended to
// EVENTS.log (docs/internals/formats/events.md), and delivered to the listener. When the file gets
// long, only its newest part is kept.
//
// The database keeps working if EVENTS.log cannot be written. The affected events are missing from
// the file, and a warning is logged for the first failure. Writing is attempted again for each new
// event.
//
// The listener is user code. It may be slow, and it may call this database, or another one whose
// listener calls this one. Recording and delivery are therefore separate steps, and events are
// delivered on a thread that no other database operation waits for:
//
//   Note       Records an event. It may be called anywhere, with any lock held.
//   Tell       Delivers events on the calling thread. Call it at the end of an API call, when no
//              lock of the database is held.
//   TellSoon   Hands the delivery to another thread. Background jobs use this.
//
// Thread safety: thread-safe. One thread at a time writes and delivers events, in order. If another
// thread is already doing so, Tell waits until the events are delivered. Inside a listener it does
// not wait, because that could deadlock.
// Lock order: mu_ is taken last, and is not held during I/O or while the listener runs.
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

  // Starts writing events to EVENTS.log, beginning with the events that are already recorded.
  // `executor` runs the background tasks that deliver events to the listener (see TellSoon). It is
  // also used to wait while another thread delivers events.
  // REQUIRES: the directory is locked, and no other thread uses this object yet.
  void OpenFile(Executor& executor) EXCLUDES(mu_);

  // Records an event and sets its timestamp. If memory runs out, the event is dropped.
  void Note(Event event) noexcept EXCLUDES(mu_);
  void Note(EventKind kind, std::string_view detail) noexcept;
  void Tell() noexcept EXCLUDES(mu_);
  void TellSoon() noexcept EXCLUDES(mu_);
  // Discards the older half of EVENTS.log, at the time at which TellSoon would write to it.
  void HalveSoon() noexcept EXCLUDES(mu_);

  // Sets the event listener. The new listener first receives the recent events that are still in
  // memory, and then every new event. Passing an empty function removes the listener.
  void SetListener(Listener listener) EXCLUDES(mu_);
  // Returns up to kRecentMax of the latest events, oldest first.
  std::vector<Event> Recent() const EXCLUDES(mu_);

 private:
  // Writes and delivers all pending events, unless another thread is already doing so.
  void TellLocked() noexcept REQUIRES(mu_);
  void Write(const Event& event) noexcept;
  void Halve() noexcept;
  void Call(const Listener& listener, const Event& event) const noexcept;
  void LogListenerException(std::string_view thrown) const noexcept;
  void TrimLocked() REQUIRES(mu_);
  std::uint64_t EndLocked() const REQUIRES(mu_) { return first_ + events_.size(); }
  // These three functions access EVENTS.log without a lock. Only the one thread that is currently
  // delivering events (see telling_) may call them.
  Status OpenAtPath();
  Status Cut(std::uint64_t kept_bytes);
  Status Append(const Event& event);

  FileSystem& fs_;
  Clock& clock_;
  const Logger& logger_;
  const std::string path_;
  Executor* executor_ = nullptr;  // set once, in OpenFile

  // These three fields hold the state of EVENTS.log. They need no lock, because only the one thread
  // that is currently delivering events (see telling_) uses them.
  std::unique_ptr<File> file_;  // nullptr until the file is opened
  std::uint64_t file_end_ = 0;
  bool failing_ = false;  // true if the latest event could not be written

  mutable Mutex mu_;
  CondVar told_;
  // The most recent events, plus any older ones that have not yet been written to the file or
  // delivered to the listener. Events are numbered from 0 in the order in which they were recorded.
  std::deque<std::shared_ptr<const Event>> events_ GUARDED_BY(mu_);
  std::uint64_t first_ GUARDED_BY(mu_) = 0;    // the number of the first event in events_
  std::uint64_t written_ GUARDED_BY(mu_) = 0;  // the number of the next event to write
  std::uint64_t heard_ GUARDED_BY(mu_) = 0;    // the number of the next event to deliver
  std::shared_ptr<const Listener> listener_ GUARDED_BY(mu_);
  const Listener* called_ GUARDED_BY(mu_) = nullptr;  // the listener that is running, if any
  bool writing_ GUARDED_BY(mu_) = false;              // true after OpenFile
  bool halving_due_ GUARDED_BY(mu_) = false;
  bool telling_ GUARDED_BY(mu_) = false;      // true while a thread delivers events
  bool handed_over_ GUARDED_BY(mu_) = false;  // true while a TellSoon task is queued
};

}  // namespace beachdb
