// Sends HTTP requests with libcurl.
//
// Thread safety: thread-safe. Each running request has its own connection, which later requests
// reuse. The client speaks only HTTP and HTTPS, and never follows a redirect.
//
// Errors: kIoError means that no complete reply has arrived, so that a retry may help.
// kInvalidArgument means that the URL or a certificate is wrong, and kShutDown follows Cancel.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/mutex.h"
#include "beachdb/result.h"

namespace beachdb::objects {

struct HttpTimeouts {
  std::int64_t connect_seconds = 10;
  // A request fails if it has moved less than 1 KiB per second for this time.
  std::int64_t stall_seconds = 20;
};

struct HttpOptions {
  std::string ca_bundle;           // empty for the system's certificate authorities
  std::string unreachable_remedy;  // ends the error about a failed connection
  HttpTimeouts timeouts;
};

struct HttpRequest {
  std::string method;  // GET, POST, PUT or DELETE
  std::string url;
  std::vector<std::string> headers;  // lines such as "Range: bytes=0-9"
  std::string_view body;             // for POST and PUT
  std::size_t reply_bytes_max = 0;   // for the body of a successful reply
  // This many bytes are dropped from the start of a reply that holds a whole object, which is how a
  // server answers if it ignores a range.
  std::uint64_t range_offset = 0;
  bool use_proxy = true;  // whether variables such as https_proxy apply
};

struct HttpReply {
  int status = 0;
  std::map<std::string, std::string> headers;  // with names in lower case
  std::string body;
  bool is_cut_off = false;  // The body was longer than its limit, and holds only the first bytes.

  // Returns the value of a header, or an empty string.
  std::string_view Header(const std::string& name) const;
};

class HttpClient {
 public:
  explicit HttpClient(HttpOptions options);
  ~HttpClient();

  Result<HttpReply> Send(const HttpRequest& request) EXCLUDES(mu_);

  // Makes the running requests fail within about 50 ms, and all later ones at once.
  void Cancel() { cancelled_ = true; }
  // Returns kShutDown after Cancel.
  Status CheckRunning() const;

 private:
  class Connection;

  const HttpOptions options_;
  std::atomic<bool> cancelled_ = false;
  Mutex mu_;
  std::vector<std::unique_ptr<Connection>> idle_ GUARDED_BY(mu_);
};

}  // namespace beachdb::objects
