#include "peers/connector.h"

#include <deque>
#include <optional>
#include <utility>

#include "base/mutex.h"
#include "base/try.h"

namespace beachdb::cluster::peers {

// The state that the threads use, which lives until the last of them has ended.
class Connector::Shared {
 public:
  Shared(net::Network& network, std::shared_ptr<net::Poller> poller)
      : network_(network), poller_(std::move(poller)) {}

  void Add(Request request) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    requests_.push_back(std::move(request));
    changed_.NotifyAll();
  }
  std::vector<Outcome> Take() EXCLUDES(mu_) {
    MutexLock lock(mu_);
    return std::exchange(outcomes_, {});
  }
  void Stop() EXCLUDES(mu_) {
    MutexLock lock(mu_);
    stopped_ = true;
    changed_.NotifyAll();
  }

  void Work() EXCLUDES(mu_) {
    while (std::optional<Request> request = AwaitRequest()) {
      Outcome outcome = Attempt(*request);
      {
        MutexLock lock(mu_);
        outcomes_.push_back(std::move(outcome));
      }
      poller_->Wake();
    }
  }

 private:
  // TCP repeats a lost SYN after one second and then ever more rarely. A new attempt notices the
  // end of a partition sooner.
  static constexpr std::uint64_t kTimeoutNanos = 1'000'000'000;

  Outcome Attempt(const Request& request) {
    if (request.is_lookup) {
      Result<std::vector<std::string>> ips = network_.LookUp(request.address.host);
      if (!ips.ok()) return {request, ips.error()};
      return {request, std::unique_ptr<net::Stream>(), std::move(*ips)};
    }
    net::Address dialled = request.address;
    if (!request.ip.empty()) dialled.host = request.ip;
    return {request, network_.Connect(dialled, kTimeoutNanos)};
  }

  std::optional<Request> AwaitRequest() EXCLUDES(mu_) {
    MutexLock lock(mu_);
    while (!stopped_ && requests_.empty()) network_.Wait(mu_, changed_);
    if (stopped_) return std::nullopt;
    Request request = std::move(requests_.front());
    requests_.pop_front();
    return request;
  }

  net::Network& network_;
  const std::shared_ptr<net::Poller> poller_;
  Mutex mu_;
  CondVar changed_;
  std::deque<Request> requests_ GUARDED_BY(mu_);
  std::vector<Outcome> outcomes_ GUARDED_BY(mu_);
  bool stopped_ GUARDED_BY(mu_) = false;
};

Connector::Connector(net::Network& network, std::shared_ptr<net::Poller> poller)
    : network_(network), shared_(std::make_shared<Shared>(network, std::move(poller))) {}

Connector::~Connector() {
  shared_->Stop();
  if (attempts_ == shared_->Take().size()) return;
  for (const auto& thread : threads_) thread->Detach();
}

Status Connector::Start(Request request) {
  if (attempts_ == threads_.size() && threads_.size() < kThreadsMax) {
    ASSIGN_OR_RETURN(auto thread,
                     network_.Start("peer-dial", [shared = shared_] { shared->Work(); }));
    threads_.push_back(std::move(thread));
  }
  ++attempts_;
  shared_->Add(std::move(request));
  return OkStatus();
}

std::vector<Connector::Outcome> Connector::TakeOutcomes() {
  if (attempts_ == 0) return {};
  std::vector<Outcome> outcomes = shared_->Take();
  attempts_ -= outcomes.size();
  return outcomes;
}

}  // namespace beachdb::cluster::peers
