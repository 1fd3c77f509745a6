// A thread pool for HTTP requests that may block. Clients are identified by their IP address and
// served round-robin, so a client with many queued requests delays another client by at most one
// request per thread.
//
// Add and Cancel are thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "http/http_message.h"
#include "net/network.h"

namespace beachdb::server {

// A request that is handled in the thread pools, and its response. The request must not change once
// the job has been added to a pool.
struct HttpJob {
  HttpJob(HttpRequest parsed_request, service::Budget& budget)
      : request(std::move(parsed_request)), charge(budget) {}

  // Returns the client's address without its port.
  std::string_view host() const {
    return std::string_view(request.peer).substr(0, request.peer.rfind(':'));
  }

  HttpRequest request;
  service::Charge charge;
  std::uint64_t connection = 0;
  HttpResponse response;  // written by a pool, and read by the event thread afterwards
};
using HttpJobRef = std::shared_ptr<HttpJob>;

class HttpPool {
 public:
  HttpPool(net::Network& network, std::function<void(const HttpJobRef&)> run)
      : network_(network), run_(std::move(run)) {}
  ~HttpPool();  // Waits for running jobs and discards queued ones.

  Status Start(const char* name, std::size_t threads);
  void Add(HttpJobRef job) EXCLUDES(mu_);
  // Removes the job if it is still queued.
  void Cancel(const HttpJobRef& job) EXCLUDES(mu_);

 private:
  struct ClientQueue {
    std::string host;
    std::deque<HttpJobRef> jobs;  // the client's queued jobs; never empty
  };

  // Waits for the next job and returns it. Returns nullptr when the pool is being destroyed.
  HttpJobRef Take() EXCLUDES(mu_);

  net::Network& network_;
  const std::function<void(const HttpJobRef&)> run_;
  Mutex mu_;
  CondVar changed_;
  std::list<ClientQueue> clients_ GUARDED_BY(mu_);  // in round-robin order
  bool stopping_ GUARDED_BY(mu_) = false;
  std::vector<std::unique_ptr<net::Thread>> threads_;
};

}  // namespace beachdb::server
