// A parsed HTTP request, and the response to it. These types are plain values.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "service/limits/budget.h"

namespace beachdb::server {

inline constexpr const char* kPlainText = "text/plain; charset=utf-8";

struct HttpRequest {
  std::string method;
  std::string path;  // the URL path, percent-decoded; `query` is decoded too
  std::map<std::string, std::string> query = {};
  // The next five fields hold the request headers of the same names.
  std::string host = {};
  std::string origin = {};
  std::string authorization = {};
  std::string accept = {};
  std::string if_none_match = {};
  std::string certified_name = {};
  std::string peer = "http";  // the client's address
  // The request's deadline on the monotonic clock. If it is 0, the deadline is the current time
  // plus the server option `deadline`.
  std::uint64_t deadline = 0;
  bool has_token = false;  // whether the path began with the server's token, which `path` lacks

  bool is_read() const { return method == "GET" || method == "HEAD"; }
  // Returns a parameter of the query, or `otherwise` if it is absent or empty.
  std::string_view Parameter(const std::string& name, std::string_view otherwise = "") const {
    const auto given = query.find(name);
    return given == query.end() || given->second.empty() ? otherwise : given->second;
  }
};

struct HttpResponse {
  unsigned status = 200;
  std::string body;
  const char* type = "application/json";
  // Accounts for the body's memory in the client-memory budget. Null if that memory has not been
  // accounted for yet.
  std::shared_ptr<service::Charge> charge = {};
  // A body that is part of the program. It is sent instead of `body`, without being copied.
  std::string_view static_body = {};
  // If this is set, a browser may cache the body, but must revalidate it before each use.
  std::string_view etag = {};
  std::string headers = {};  // further header lines, each ending in CRLF

  std::string_view content() const { return static_body.empty() ? body : static_body; }
};

// Returns a response whose body is a JSON object with the field "error".
HttpResponse HttpError(unsigned status, std::string_view message);
// Returns such a response with the status that fits the error.
HttpResponse HttpError(const Error& error);
// Returns the 405 response to a request that is neither GET nor HEAD.
HttpResponse MethodRefusal();
// Returns the 403 response to a request that may come from a foreign web page.
HttpResponse CrossSiteRefusal();

// Returns true if the Origin header names another site than the Host header.
bool HasForeignOrigin(const HttpRequest& request);
// Returns true if the Host header is not a local name. A foreign page whose name resolves to this
// machine (DNS rebinding) sends such a header.
bool HasForeignHost(const HttpRequest& request);

}  // namespace beachdb::server
