// The interface between HttpServer and the program that it serves: beachd or `beach inspect`. All
// functions must be thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/logger.h"
#include "http/http_message.h"
#include "io/clock.h"
#include "service/limits/budget.h"
#include "service/status/relaxed_atomic.h"

namespace beachdb::server {

// The program's resources, limits and counters that the HTTP server uses.
struct HttpContext {
  Clock& clock;
  const Logger& logger;
  service::Budget& memory;
  const service::RelaxedAtomic& deadline;       // the time to produce a response, in nanoseconds
  const service::RelaxedAtomic& stall_timeout;  // a client's maximum idle time, in nanoseconds
  service::RelaxedAtomic& protocol_errors;
  service::RelaxedAtomic& deadlines_passed;
};

// Each kind of work has its own threads, so that one kind never delays another.
enum class HttpWork : std::uint8_t { kMonitor, kRead, kInspect };

class HttpSite {
 public:
  virtual ~HttpSite() = default;

  // These functions run on the event thread, and must not block.
  virtual HttpContext context() = 0;
  virtual std::uint64_t ConnectionsMax() const = 0;
  // Returns true if the path is served without checking the credentials.
  virtual bool IsPublic(std::string_view path) const = 0;
  // Returns the response if it needs neither a login nor the database, and nullopt otherwise.
  virtual std::optional<HttpResponse> RespondAtOnce(const HttpRequest& request) const = 0;
  virtual HttpWork WorkOf(const HttpRequest& request) const = 0;
  // Adds the headers that every response to this request needs, including the server's own errors.
  virtual void AddHeaders(const HttpRequest& request, HttpResponse& response) const = 0;

  // These functions run in a pool, and may block.
  // Returns a 401 response if the request's credentials are wrong, and nullopt otherwise.
  virtual std::optional<HttpResponse> CheckLogin(const HttpRequest& request) = 0;
  virtual HttpResponse Serve(const HttpRequest& request) = 0;
};

}  // namespace beachdb::server
