// One non-blocking HTTP connection, which parses requests and sends responses. It handles one
// request at a time, and does not read from the socket again until the response has been sent.
//
// Only the event thread of HttpServer may use this class.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "http/http_message.h"
#include "http/http_parser.h"
#include "http/http_pool.h"
#include "http/http_site.h"
#include "net/network.h"

namespace beachdb::server {

class HttpConnection {
 public:
  HttpConnection(const HttpSite& site, const HttpContext& context,
                 std::unique_ptr<net::Stream> stream);

  // Reads or writes once, and returns the next request if it is complete. The caller must answer
  // that request with Answer.
  HttpJobRef Advance();
  void Answer(HttpResponse response);
  // Returns an error if the server requires a trusted client certificate and the client has none.
  Status CheckPeer() { return stream_->CheckPeer(); }
  // Returns true if the previous login on this connection succeeded with the same credentials.
  bool HasVerified(const HttpRequest& request) const {
    return request.authorization == verified_authorization_;
  }

  // Tells the poller what to wait for. Returns false if the connection must be closed.
  bool Watch(net::Poller& poller, std::uint64_t tag);
  // Returns the deadline of the pending request. If there is no request, returns the time at which
  // the connection times out.
  std::uint64_t due() const;
  std::uint64_t active_at() const { return active_at_; }
  // Returns the request that awaits its response, or nullptr.
  const HttpJobRef& job() const { return job_; }

 private:
  enum class Phase : std::uint8_t { kReading, kWaiting, kWriting, kLingering, kClosed };

  void Receive();
  void Parse();
  void Send();
  void NoteLogin(unsigned status);
  void Enter(Phase phase);
  std::size_t HeldBytes() const;

  const HttpSite& site_;
  const HttpContext context_;
  const std::unique_ptr<net::Stream> stream_;
  const std::string peer_;
  service::Charge charge_;
  Phase phase_ = Phase::kReading;
  // When the current phase began, or when the client last accepted bytes of the response.
  std::uint64_t active_at_;
  net::Interest interest_;

  std::string input_;
  bool has_unparsed_input_ = false;  // True if input_ may already hold the next request.
  HttpParser parser_;
  HttpJobRef job_;
  bool keep_alive_ = false;
  std::string verified_authorization_;
  int failed_logins_ = 0;

  std::string head_;
  HttpResponse response_;
  std::size_t sent_ = 0;  // bytes of the response sent so far, counting headers and body
};

}  // namespace beachdb::server
