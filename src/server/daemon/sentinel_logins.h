// Verifies the passwords of the Sentinel port on a thread of its own, because a check takes about
// 50 ms. Hosts are served round-robin, so a host that sends many wrong passwords delays another
// host's login by one check.
//
// Add, Cancel and TakeResults are thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "daemon/sentinel_session.h"
#include "http/host_pool.h"
#include "net/network.h"
#include "service/auth/users.h"

namespace beachdb::server {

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

}  // namespace beachdb::server
