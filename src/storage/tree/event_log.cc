#include "tree/event_log.h"

#include <algorithm>
#include <exception>
#include <new>
#include <utility>

#include "base/try.h"
#include "format/text_line.h"
#include "tree/event_label.h"

namespace beachdb {
namespace {

// Halve leaves a file of up to this many bytes alone, because it takes only two disk blocks.
constexpr std::uint64_t kHalvedBytesMin = 8u << 10;

constinit thread_local bool in_listener = false;  // true inside the listener of any database

// Returns the event as the application receives it. Programs written against the releases expect no
// `detail` for these jobs, so their reason appears only in the file.
Event ForApplication(Event event) {
  if (event.kind == EventKind::kFlush || event.kind == EventKind::kCompaction ||
      event.kind == EventKind::kMove) {
    event.detail.clear();
  }
  return event;
}

}  // namespace

// ---- the file -----------------------------------------------------------------------------------

void EventLog::OpenFile(Executor& executor) {
  executor_ = &executor;
  {
    MutexLock lock(mu_);
    writing_ = true;
    written_ = first_;
  }
  Tell();
}

Status EventLog::OpenAtPath() {
  ASSIGN_OR_RETURN(const bool exists, fs_.Exists(path_));
  ASSIGN_OR_RETURN(auto file, fs_.Open(path_, exists ? OpenMode::kReadWrite : OpenMode::kCreate));
  std::string front(kEventLabel.size(), '\0');
  ASSIGN_OR_RETURN(const std::size_t got, file->ReadAt(0, front));
  if (!MayBeginWith({front.data(), got}, kEventLabel)) {
    return Error(
        Code::kInvalidArgument,
        path_ + " was not created by the database: move it away so that events can be written");
  }
  ASSIGN_OR_RETURN(file_end_, file->Size());
  file_ = std::move(file);
  return OkStatus();
}

// Shortens EVENTS.log by keeping only its newest complete lines. A crash during this operation
// loses only old events.
Status EventLog::Cut(std::uint64_t kept_bytes) {
  std::string tail(kept_bytes, '\0');
  ASSIGN_OR_RETURN(const std::size_t got, file_->ReadAt(file_end_ - kept_bytes, tail));
  tail.resize(got);
  const std::size_t line = tail.find('\n');
  tail.erase(0, line == std::string::npos ? tail.size() : line + 1);
  ASSIGN_OR_RETURN(file_, fs_.Open(path_, OpenMode::kReplace));
  file_end_ = 0;
  RETURN_IF_ERROR(file_->WriteAt(0, tail));
  file_end_ = tail.size();
  return OkStatus();
}

Status EventLog::Append(const Event& event) {
  if (file_ == nullptr) RETURN_IF_ERROR(OpenAtPath());
  if (file_end_ > kFileMax) RETURN_IF_ERROR(Cut(kFileKept));
  const std::string line = event.ToJson() + "\n";
  RETURN_IF_ERROR(file_->WriteAt(file_end_, line));
  file_end_ += line.size();
  return OkStatus();
}

// ---- recording and delivery ---------------------------------------------------------------------

void EventLog::Note(Event event) noexcept {
  event.wall_micros = clock_.WallMicros();
  try {
    auto noted = std::make_shared<const Event>(std::move(event));
    MutexLock lock(mu_);
    events_.push_back(std::move(noted));
    TrimLocked();
  } catch (const std::bad_alloc&) {
    return;  // Drop the event, so that the operation that it reports does not fail.
  }
}

void EventLog::Note(EventKind kind, std::string_view detail) noexcept {
  try {
    Note({.kind = kind, .detail = std::string(detail)});
  } catch (const std::bad_alloc&) {
    return;  // Drop the event.
  }
}

void EventLog::TrimLocked() {
  std::uint64_t needed = EndLocked();
  if (writing_) needed = std::min(needed, written_);
  if (listener_ != nullptr) needed = std::min(needed, heard_);
  for (; events_.size() > kRecentMax && first_ < needed; ++first_) events_.pop_front();
}

void EventLog::Write(const Event& event) noexcept {
  try {
    const Status written = Append(event);
    if (!written.ok() && !failing_) {
      logger_.Warning("events are missing in EVENTS.log until it can be written again: " +
                      written.ToString());
    }
    failing_ = !written.ok();
  } catch (const std::bad_alloc&) {
    return;
  }
}

void EventLog::Halve() noexcept {
  if (file_ == nullptr || file_end_ <= kHalvedBytesMin) return;
  try {
    const Status cut = Cut(file_end_ / 2);
    if (!cut.ok()) logger_.Warning("shortening EVENTS.log: " + cut.ToString());
  } catch (const std::bad_alloc&) {
    return;
  }
}

void EventLog::Call(const Listener& listener, const Event& event) const noexcept {
  const bool nested = std::exchange(in_listener, true);
  try {
    listener(ForApplication(event));
  } catch (const std::bad_alloc&) {
    // The listener ran out of memory. Ignore the exception, and do not deliver the event again.
  } catch (const std::exception& thrown) {
    LogListenerException(thrown.what());
  } catch (...) {
    LogListenerException("an exception that is not a std::exception");
  }
  in_listener = nested;
}

void EventLog::LogListenerException(std::string_view thrown) const noexcept {
  try {
    logger_.Warning("the event listener has thrown: " + std::string(thrown));
  } catch (const std::bad_alloc&) {
    return;
  }
}

void EventLog::TellLocked() noexcept {
  // Return if another call is already delivering events. That call will also deliver the new events
  // before it finishes.
  if (telling_) return;
  telling_ = true;
  for (;;) {
    if (std::exchange(halving_due_, false)) {
      mu_.Unlock();
      Halve();
      mu_.Lock();
    } else if (writing_ && written_ < EndLocked()) {
      const std::shared_ptr<const Event> event = events_[written_ - first_];
      mu_.Unlock();
      Write(*event);
      mu_.Lock();
      ++written_;
    } else if (listener_ != nullptr && heard_ < EndLocked()) {
      const std::shared_ptr<const Event> event = events_[heard_ - first_];
      const std::shared_ptr<const Listener> listener = listener_;
      called_ = listener.get();
      mu_.Unlock();
      Call(*listener, *event);
      mu_.Lock();
      called_ = nullptr;
      // Advance to the next event, unless the listener was replaced while it was running. In that
      // case SetListener has reset heard_, so that the new listener starts from the oldest event in
      // memory.
      if (listener == listener_) ++heard_;
      told_.NotifyAll();
    } else {
      break;
    }
  }
  telling_ = false;
  TrimLocked();
  told_.NotifyAll();
}

void EventLog::Tell() noexcept {
  MutexLock lock(mu_);
  const std::uint64_t end = EndLocked();
  TellLocked();
  if (in_listener || executor_ == nullptr) return;
  while (telling_ && listener_ != nullptr && heard_ < end) executor_->Wait(mu_, told_);
}

void EventLog::TellSoon() noexcept {
  MutexLock lock(mu_);
  if (listener_ == nullptr || executor_ == nullptr) return TellLocked();
  if (handed_over_) return;
  try {
    executor_->Schedule(Lane::kRemove, [this] {
      MutexLock later(mu_);
      handed_over_ = false;
      TellLocked();
    });
    handed_over_ = true;
  } catch (const std::bad_alloc&) {
    // The delivery task could not be scheduled, because memory ran out. The events stay queued
    // until the next call to Tell or TellSoon.
    return;
  }
}

void EventLog::HalveSoon() noexcept {
  {
    MutexLock lock(mu_);
    halving_due_ = true;
  }
  TellSoon();
}

// ---- the listener -------------------------------------------------------------------------------

void EventLog::SetListener(Listener listener) {
  auto shared = listener ? std::make_shared<const Listener>(std::move(listener)) : nullptr;
  {
    MutexLock lock(mu_);
    listener_.swap(shared);
    heard_ = first_;
    // If the old listener is running, wait until it returns. Once SetListener has returned, the
    // caller may destroy the objects that the old listener uses.
    while (!in_listener && executor_ != nullptr && shared != nullptr && called_ == shared.get()) {
      executor_->Wait(mu_, told_);
    }
  }
  Tell();
}

std::vector<Event> EventLog::Recent() const {
  MutexLock lock(mu_);
  std::vector<Event> recent;
  const std::size_t count = std::min(events_.size(), kRecentMax);
  recent.reserve(count);
  for (auto it = events_.end() - static_cast<std::ptrdiff_t>(count); it != events_.end(); ++it) {
    recent.push_back(ForApplication(**it));
  }
  return recent;
}

}  // namespace beachdb
