// Verifies the passwords of the Sentinel port on a thread of its own, because a check takes about
// 50 ms. Hosts are served round-robin, so a host that sends many wrong passwords delays another
// host's login by one check.
//
// Add, Cancel and TakeResults are thread-safe.
#pragma once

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
      : network_(network), users_(users), on_result_(std::move(on_result)) {}
  ~SentinelLogins();  // Waits for the running check and discards the queued ones.

  Status Start();
  // Queues a check. A connection, whose address is `peer`, may have only one at a time.
  void Add(std::string_view peer, std::uint64_t connection, SentinelLogin login) EXCLUDES(mu_);
  void Cancel(std::string_view peer, std::uint64_t connection) EXCLUDES(mu_);
  std::vector<Verdict> TakeResults() EXCLUDES(mu_);

 private:
  using Key = std::pair<std::string, std::uint64_t>;  // the client's host and the connection

  static Key KeyOf(std::string_view peer, std::uint64_t connection) {
    return {std::string(peer.substr(0, peer.rfind(':'))), connection};
  }
  // Waits for the next check and returns it. Returns nullopt when the object is being destroyed.
  std::optional<std::pair<std::uint64_t, SentinelLogin>> Take() EXCLUDES(mu_);
  void Run() EXCLUDES(mu_);

  net::Network& network_;
  service::Users& users_;
  const std::function<void()> on_result_;
  Mutex mu_;
  CondVar changed_;
  std::map<Key, SentinelLogin> queued_ GUARDED_BY(mu_);
  std::string latest_host_ GUARDED_BY(mu_);
  std::vector<Verdict> results_ GUARDED_BY(mu_);
  bool stopping_ GUARDED_BY(mu_) = false;
  std::unique_ptr<net::Thread> thread_;
};

}  // namespace beachdb::server
