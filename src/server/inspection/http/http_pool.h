// Defines the jobs and the thread pools for HTTP requests that may block.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include "http/host_pool.h"
#include "http/http_message.h"

namespace beachdb::server {

// A request that is handled in the thread pools, and its response. The request must not change once
// the job has been added to a pool.
struct HttpJob {
  HttpJob(HttpRequest parsed_request, service::Budget& budget)
      : request(std::move(parsed_request)), charge(budget) {}

  std::string_view host() const { return HostOfPeer(request.peer); }

  HttpRequest request;
  service::Charge charge;
  std::uint64_t connection = 0;
  HttpResponse response;  // written by a pool, and read by the event thread afterwards
};
using HttpJobRef = std::shared_ptr<HttpJob>;
using HttpPool = HostPool<HttpJob>;

}  // namespace beachdb::server
