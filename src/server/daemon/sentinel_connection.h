// Reads the requests of one client of the Sentinel port, and sends its replies and messages.
//
// A request has at most 4 KiB. No further request runs while 16 KiB of replies are unsent, and a
// subscriber with 64 KiB of unsent messages is disconnected. The class is not thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "daemon/sentinel_session.h"
#include "net/network.h"
#include "protocol/resp_parser.h"
#include "service/limits/budget.h"
#include "service/service.h"

namespace beachdb::server {

class SentinelConnection {
 public:
  SentinelConnection(service::Service& service, std::unique_ptr<net::Stream> stream,
                     SentinelSession session);

  // Does the I/O that is possible without blocking, and runs the requests that have arrived. If it
  // returns credentials, the connection runs no further request until FinishLogin is called.
  std::optional<SentinelLogin> Advance();
  void FinishLogin(service::UserRef user);
  void Publish(std::string_view channel, std::string_view message);
  // Tells the poller which events to wait for. Returns false if the connection must be destroyed.
  bool Watch(net::Poller& poller, std::uint64_t tag);
  // Returns whether stall-timeout or idle-timeout has passed.
  bool HasTimedOut(std::uint64_t now) const;

  const SentinelSession& session() const { return session_; }
  const std::string& peer() const { return peer_; }
  std::uint64_t active_at() const { return active_at_; }

 private:
  void Receive();
  std::optional<SentinelLogin> RunRequests();
  void Send();
  bool closing() const { return broken_request_ || session_.closing(); }
  bool wants_input() const {
    return !closing() && !awaits_login_ && !has_unparsed_input_ && output_.empty();
  }

  service::Service& service_;
  const std::unique_ptr<net::Stream> stream_;
  const std::string peer_;
  SentinelSession session_;
  service::Charge charge_;
  protocol::RespParser parser_;
  std::string input_;
  std::string output_;
  net::Interest interest_;
  const std::uint64_t accepted_at_;
  // The time at which the client last began or completed a request, or accepted output.
  std::uint64_t active_at_;
  bool has_unparsed_input_ = false;
  bool awaits_login_ = false;
  bool broken_request_ = false;
  bool closed_ = false;
};

}  // namespace beachdb::server
