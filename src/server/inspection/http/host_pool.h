// A thread pool for requests that may block. Clients are identified by their IP address and served
// round-robin, so a client with many queued jobs delays another client by at most one job per
// thread. A Job has a method host(), which returns that address.
//
// Add, Cancel and CancelIf are thread-safe.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/try.h"
#include "net/network.h"

namespace beachdb::server {

// Returns a client's address without its port.
inline std::string_view HostOfPeer(std::string_view peer) {
  return peer.substr(0, peer.rfind(':'));
}

template <typename Job>
class HostPool {
 public:
  using JobRef = std::shared_ptr<Job>;

  HostPool(net::Network& network, std::function<void(const JobRef&)> run)
      : network_(network), run_(std::move(run)) {}
  // Waits for running jobs and discards queued ones.
  ~HostPool() {
    {
      MutexLock lock(mu_);
      stopping_ = true;
    }
    changed_.NotifyAll();
    threads_.clear();
  }

  Status Start(const char* name, std::size_t threads) {
    while (threads_.size() < threads) {
      ASSIGN_OR_RETURN(auto thread, network_.Start(name, [this] {
        while (const JobRef job = Take()) run_(job);
      }));
      threads_.push_back(std::move(thread));
    }
    return OkStatus();
  }

  void Add(const JobRef& job) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    queued_.emplace(job->host(), job);
    changed_.NotifyAll();
  }

  // Removes the job if it is still queued.
  void Cancel(const JobRef& job) EXCLUDES(mu_) {
    CancelIf([&](const Job& queued) { return &queued == job.get(); });
  }
  void CancelIf(const std::function<bool(const Job&)>& matches) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    std::erase_if(queued_, [&](const auto& entry) { return matches(*entry.second); });
  }

 private:
  // Waits for the next job and returns it. Returns nullptr when the pool is being destroyed.
  JobRef Take() EXCLUDES(mu_) {
    MutexLock lock(mu_);
    while (queued_.empty() && !stopping_) network_.Wait(mu_, changed_);
    if (stopping_) return nullptr;
    const auto next_host = queued_.upper_bound(latest_host_);
    auto entry = queued_.extract(next_host == queued_.end() ? queued_.begin() : next_host);
    latest_host_ = std::move(entry.key());
    return std::move(entry.mapped());
  }

  net::Network& network_;
  const std::function<void(const JobRef&)> run_;
  Mutex mu_;
  CondVar changed_;
  std::multimap<std::string, JobRef> queued_ GUARDED_BY(mu_);  // by host, and then by arrival
  std::string latest_host_ GUARDED_BY(mu_);
  bool stopping_ GUARDED_BY(mu_) = false;
  std::vector<std::unique_ptr<net::Thread>> threads_;
};

}  // namespace beachdb::server
