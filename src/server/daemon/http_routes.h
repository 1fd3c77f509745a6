// Maps HTTP requests to responses, as described in docs/reference/http.md. The HTTP interface is
// read-only, and has the same users and permissions as the main port. All functions are
// thread-safe.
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
  std::string path;  // the URL path, percent-decoded; `query` is decoded too
  std::map<std::string, std::string> query = {};
  // `host`, `origin` and `authorization` hold the request headers of the same names.
  std::string host = {};
  std::string origin = {};
  std::string authorization = {};
  std::string certified_name = {};
  std::string peer = "http";  // the client's address
  // The request's deadline on the monotonic clock. If it is 0, the deadline is the current time
  // plus the server option `deadline`.
  std::uint64_t deadline = 0;
};

struct HttpResponse {
  unsigned status = 200;
  std::string body;
  const char* type = "application/json";
  // Accounts for the body's memory in the client-memory budget. Null if that memory has not been
  // accounted for yet.
  std::shared_ptr<service::Charge> charge = {};
};

// Returns the response to any request. It may wait for a password hash and for the disk.
HttpResponse Respond(service::Service& service, const HttpRequest& request);
// Returns the response to a request that needs neither a login nor the database, such as a health
// probe. Returns nullopt for any other request. Never blocks.
std::optional<HttpResponse> RespondWithoutLogin(const service::Service& service,
                                                const HttpRequest& request);
// Returns a 401 response if the login fails, and nullopt if it succeeds. May block to hash the
// password.
std::optional<HttpResponse> RefuseLogin(service::Service& service, const HttpRequest& request);

// Returns true if the path needs no login.
bool IsPublicPath(std::string_view path);
HttpResponse HttpError(unsigned status, std::string_view message);

}  // namespace beachdb::server
