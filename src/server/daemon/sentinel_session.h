// Holds the state of one client of the Sentinel port, and runs its commands. It does no I/O and
// never blocks: the caller verifies passwords. The class is not thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "daemon/sentinel_view.h"
#include "protocol/reply.h"
#include "protocol/request.h"
#include "service/auth/users.h"
#include "service/service.h"

namespace beachdb::server {

struct SentinelLogin {
  std::string user;
  std::string password;
};

class SentinelSession {
 public:
  // `users` holds the port's single user, or no user if the port needs no password.
  SentinelSession(service::Service& service, const SentinelView& view, const service::Users& users,
                  std::uint64_t id)
      : service_(service), view_(view), users_(users), id_(id) {}

  // Runs a command and appends its reply to `out`. If the command carries a password, it instead
  // returns the credentials. The caller must then call FinishLogin before the next command.
  std::optional<SentinelLogin> Run(protocol::Arguments args, std::string& out);
  // Appends the reply of the command that carried a password. `user` is null if it was wrong.
  void FinishLogin(service::UserRef user, std::string& out);
  // Appends the message once for each subscription that matches the channel.
  void Publish(std::string_view channel, std::string_view message, std::string& out) const;

  // Returns whether the port needs no password, or the client has sent the current one.
  bool logged_in() const;
  bool subscribed() const { return !channels_.empty() || !patterns_.empty(); }
  // Returns whether the connection must be closed after the replies so far have been sent.
  bool closing() const { return closing_; }

 private:
  using Names = std::set<std::string, std::less<>>;
  // The changes that a HELLO makes if it succeeds.
  struct Greeting {
    protocol::Dialect dialect;
    std::string name;
  };

  Status Dispatch(protocol::Arguments args, std::string& out);
  Status Auth(protocol::Arguments args);
  Status Hello(protocol::Arguments args, std::string& out);
  void Greet(const Greeting& greeting, std::string& out);
  Status Ping(protocol::Arguments args, protocol::Reply& reply) const;
  Status RunClient(protocol::Arguments args, protocol::Reply& reply);
  Status Subscribe(std::string_view command, protocol::Arguments names, protocol::Reply& reply);
  void Unsubscribe(std::string_view command, protocol::Arguments names, protocol::Reply& reply);
  bool in_subscribed_mode() const { return subscribed() && dialect_ == protocol::Dialect::kResp2; }

  service::Service& service_;
  const SentinelView& view_;
  const service::Users& users_;
  const std::uint64_t id_;
  protocol::Dialect dialect_ = protocol::Dialect::kResp2;
  std::string name_;
  service::UserRef user_;
  std::optional<SentinelLogin> login_;  // set by a command for Run to return
  std::optional<Greeting> greeting_;    // set while a HELLO waits for its password check
  int failed_logins_ = 0;
  Names channels_;
  Names patterns_;
  bool closing_ = false;
};

}  // namespace beachdb::server
