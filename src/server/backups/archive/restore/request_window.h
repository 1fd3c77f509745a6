// Runs requests to a store in parallel, and returns their replies in the order of the requests.
//
// Thread safety: only one thread may use the class. The requests run on threads of its own.
//
// Limits: the window holds at most kRequestsMax requests, whose replies have at most `bytes_max`
// bytes together. A larger reply has the window to itself.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "beachdb/result.h"
#include "net/network.h"

namespace beachdb::archive {

class RequestWindow {
 public:
  static constexpr std::size_t kThreadsMax = 32;
  static constexpr std::size_t kRequestsMax = 128;
  static constexpr std::uint64_t kBytesMax = 96u << 20;
  using Reply = Result<std::optional<std::string>>;

  explicit RequestWindow(net::Network& network, std::uint64_t bytes_max = kBytesMax)
      : network_(network), bytes_max_(bytes_max) {}
  // Drops the requests that have not started, and waits for the others.
  ~RequestWindow();
  RequestWindow(const RequestWindow&) = delete;
  RequestWindow& operator=(const RequestWindow&) = delete;

  bool empty() const { return count_ == 0; }
  // Returns whether a request with a reply of `bytes` may be added.
  bool Accepts(std::uint64_t bytes) const {
    return empty() || (count_ < kRequestsMax && bytes_ + bytes <= bytes_max_);
  }
  // Starts a request. It returns an error if no thread can be started. REQUIRES: Accepts(bytes).
  Status Add(std::uint64_t bytes, std::function<Reply()> request) EXCLUDES(mu_);
  // Waits for the oldest request, and returns its reply. REQUIRES: !empty().
  Reply Take() EXCLUDES(mu_);
  // Waits for any reply or for Wake. Returns whether the oldest has arrived. REQUIRES: !empty().
  bool AwaitOldest() EXCLUDES(mu_);
  // A long request calls this function on its own thread, so that the caller can show progress.
  void Wake() EXCLUDES(mu_);

 private:
  struct Slot {
    std::uint64_t bytes = 0;
    std::function<Reply()> request;
    std::optional<Reply> reply;
  };

  void Work() EXCLUDES(mu_);

  net::Network& network_;
  const std::uint64_t bytes_max_;
  // Only the caller's thread uses these three fields.
  std::size_t count_ = 0;
  std::uint64_t bytes_ = 0;
  std::vector<std::unique_ptr<net::Thread>> threads_;

  Mutex mu_;
  CondVar added_;
  CondVar answered_;
  std::deque<Slot> slots_ GUARDED_BY(mu_);
  std::size_t started_ GUARDED_BY(mu_) = 0;  // the slots at the front that a thread has taken
  bool stops_ GUARDED_BY(mu_) = false;
};

}  // namespace beachdb::archive
