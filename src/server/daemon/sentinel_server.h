// The Sentinel port (docs/reference/cluster-clients.md), on which clients of Redis Sentinel find
// the leader. One event thread owns all connections. It reads the cluster's status every 10 ms, and
// publishes +switch-master when the master changes. It never uses the database, so it answers
// without a quorum.
//
// At the connection limit, a new connection replaces one that has not authenticated, or else the
// one that has been inactive the longest. An authenticated subscriber is never replaced.
//
// Call Start, ReplacePassword and Stop from one thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "daemon/sentinel_session.h"
#include "daemon/sentinel_view.h"
#include "http/host_pool.h"
#include "net/network.h"
#include "net/tls.h"
#include "protocol/resp_parser.h"
#include "service/auth/users.h"
#include "service/limits/budget.h"
#include "service/service.h"

namespace beachdb::server {

// Verifies the passwords of the Sentinel port on a thread of its own, because a check takes about
// 50 ms. Hosts are served round-robin, so a host that sends many wrong passwords delays another
// host's login by one check.
//
// Add, Cancel and TakeResults are thread-safe.
class SentinelLogins {
 public:
  struct Verdict {
    std::uint64_t connection;
    service::UserRef user;  // null if the password was wrong
  };

  // `on_result` is called on the verifying thread after each check.
  SentinelLogins(net::Network& network, service::Users& users, std::function<void()> on_result)
      : users_(users),
        on_result_(std::move(on_result)),
        pool_(network, [this](const auto& check) { Verify(*check); }) {}

  Status Start() { return pool_.Start("beachd-sent-pw", 1); }
  // Queues a check. A connection, whose address is `peer`, may have only one at a time.
  void Add(std::string_view peer, std::uint64_t connection, SentinelLogin login);
  void Cancel(std::uint64_t connection);
  std::vector<Verdict> TakeResults() EXCLUDES(mu_);

 private:
  struct Check {
    std::string_view host() const { return HostOfPeer(peer); }

    std::string peer;
    std::uint64_t connection;
    SentinelLogin login;
  };

  void Verify(const Check& check) EXCLUDES(mu_);

  service::Users& users_;
  const std::function<void()> on_result_;
  Mutex mu_;
  std::vector<Verdict> results_ GUARDED_BY(mu_);
  HostPool<Check> pool_;  // It comes last, because its destructor waits for the running check.
};

// Reads the requests of one client of the Sentinel port, and sends its replies and messages.
//
// A request has at most 4 KiB. No further request runs while 16 KiB of replies are unsent, and a
// subscriber with 64 KiB of unsent messages is disconnected. The class is not thread-safe.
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

class SentinelServer {
 public:
  SentinelServer(service::Service& service, net::Network& network)
      : service_(service), network_(network), view_(service) {}
  SentinelServer(const SentinelServer&) = delete;
  SentinelServer& operator=(const SentinelServer&) = delete;
  ~SentinelServer() { Stop(); }

  // Begins to serve, unless `listeners` is empty. Service::cluster must be set, and must stay valid
  // until Stop. To change the certificates, call TlsContext::Replace on any copy of `tls`.
  Status Start(std::vector<std::unique_ptr<net::Listener>> listeners,
               std::optional<net::TlsContext> tls);
  // Replaces the hash that Start took from the settings. An empty hash turns the password off.
  // Clients that have sent another password must authenticate again.
  void ReplacePassword(const std::string& hash);
  void Stop();

 private:
  using Connections = std::map<std::uint64_t, SentinelConnection>;

  // The following methods run on the event thread.
  void Run();
  Status WatchListeners(net::Interest interest);
  void Accept(net::Listener& listener);
  // Closes a connection for a new one. Returns false if all connections must be kept.
  bool Evict();
  void Advance(Connections::iterator connection);
  // Updates the events that the poller waits for, or destroys the connection if it has closed.
  void Settle(Connections::iterator connection);
  void Close(Connections::iterator connection);
  void FollowMaster();
  void FinishLogins();
  void Sweep();

  service::Service& service_;
  net::Network& network_;
  service::Users users_{service_.clock};
  std::atomic<bool> stopping_{false};
  std::unique_ptr<net::Poller> poller_;
  std::optional<SentinelLogins> logins_;
  std::unique_ptr<net::Thread> thread_;

  // While the event thread is running, no other thread uses the following fields.
  SentinelView view_;
  std::vector<std::unique_ptr<net::Listener>> listeners_;
  std::optional<net::TlsContext> tls_;
  Connections connections_;
  std::uint64_t last_id_ = 0;
  std::uint64_t sweep_at_ = 0;
  bool accepts_paused_ = false;  // True from an accept error until the next Sweep.
};

}  // namespace beachdb::server
