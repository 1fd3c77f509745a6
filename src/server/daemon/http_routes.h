// The HTTP paths and their responses (docs/reference/http.md). HTTP only reads, with the same users
// and rights as the main port. All functions are thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "service/service.h"

namespace beachdb::server {

struct HttpRequest {
  std::string method;
  std::string path;  // unescaped, as the query is
  std::map<std::string, std::string> query = {};
  std::string host = {};  // the headers
  std::string origin = {};
  std::string authorization = {};
  std::string certified_name = {};
  std::string peer = "http";   // the client's address
  std::uint64_t deadline = 0;  // on the monotonic clock; 0: the option deadline, counted from now
};

struct HttpResponse {
  unsigned status = 200;
  std::string body;
  const char* type = "application/json";
  std::shared_ptr<service::Charge> charge = {};  // set if the body is already charged
};

// Returns the response to any request. It may wait for a password hash and for the disk.
HttpResponse Respond(service::Service& service, const HttpRequest& request);
// Returns the response if it needs neither a login nor the database. It never waits.
std::optional<HttpResponse> RespondWithoutLogin(const service::Service& service,
                                                const HttpRequest& request);
// Returns the 401 response if the login fails. It may wait for a password hash.
std::optional<HttpResponse> RefuseLogin(service::Service& service, const HttpRequest& request);

// Returns true if the path needs no login.
bool IsPublicPath(std::string_view path);
HttpResponse HttpError(unsigned status, std::string_view message);

}  // namespace beachdb::server
