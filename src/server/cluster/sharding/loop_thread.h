// A thread that runs one function whenever it gets input, or the time that the function has asked
// for comes. Thread safety: any thread may call Post and Notify, also before Start and after Stop.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "base/try.h"
#include "io/clock.h"
#include "net/network.h"
#include "replication/inbox.h"

namespace beachdb::sharding {

template <typename Input>
class LoopThread {
 public:
  // Handles the collected input. Returns the monotonic time of the next call at the latest.
  using Iterate = std::function<std::uint64_t(Input)>;

  LoopThread(net::Network& network, Clock& clock) : network_(network), clock_(clock) {}
  LoopThread(const LoopThread&) = delete;
  LoopThread& operator=(const LoopThread&) = delete;
  ~LoopThread() { Stop(); }

  Status Start(const char* name, Iterate iterate) {
    ASSIGN_OR_RETURN(poller_, network_.NewPoller());
    inbox_.SetWake([this] { poller_->Wake(); });
    ASSIGN_OR_RETURN(thread_,
                     network_.Start(name, [this, iterate = std::move(iterate)] { Run(iterate); }));
    return OkStatus();
  }

  // Waits for the running call, and ends the thread.
  void Stop() {
    stopping_ = true;
    inbox_.Notify();
    thread_.reset();
    inbox_.SetWake(nullptr);
  }
  bool is_stopping() const { return stopping_; }

  template <typename Add>
  void Post(Add add) {
    inbox_.Post(std::move(add));
  }
  void Notify() { inbox_.Notify(); }

 private:
  void Run(const Iterate& iterate) {
    for (std::uint64_t due = 0;;) {
      const std::uint64_t now = clock_.MonotonicNanos();
      if (now < due && inbox_.PrepareToSleep()) poller_->Wait(due - now);
      // Take comes first, because it consumes the notification of Stop.
      Input input = inbox_.Take();
      if (stopping_) return;
      due = iterate(std::move(input));
    }
  }

  net::Network& network_;
  Clock& clock_;
  cluster::Inbox<Input> inbox_;
  std::atomic<bool> stopping_{false};
  std::unique_ptr<net::Poller> poller_;
  std::unique_ptr<net::Thread> thread_;
};

}  // namespace beachdb::sharding
