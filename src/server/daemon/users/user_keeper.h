// Stores the changes of the users, whether they come from a command or from this node's
// configuration. Its thread reads the latest users, changes them, and stores the result with a
// compare-and-set. docs/internals/users.md describes the whole design.
//
// Thread safety: the thread that starts the server calls Open, Start and Stop. Any thread may call
// the other methods.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>

#include "base/mutex.h"
#include "daemon/users/node_users.h"
#include "daemon/users/user_confirmation.h"
#include "daemon/users/user_lease.h"
#include "net/network.h"
#include "service/auth/user_control.h"

namespace beachdb::server {

class UserKeeper final : public service::UserControl {
 public:
  // `on_fatal` ends a node of a cluster (see ServerContext).
  UserKeeper(service::Service& service, net::Network& network,
             std::function<void(const Error&)> on_fatal);
  ~UserKeeper() override { Stop(); }

  // Puts the configured users into force, as far as they have changed, and stores them soon.
  void Configure(const Access& access);
  // Puts the node's last known users into force. Call it before the database is opened.
  Status Open();
  // A standalone server calls this once its database is open, and before other threads use it.
  Status PrepareStandalone();
  // A node of a cluster calls this once its own database is open, and before its Raft loop runs.
  void PrepareMember();
  // REQUIRES: the server runs its commands.
  Status Start();
  void Stop() EXCLUDES(mu_);

  void Submit(std::weak_ptr<service::UserRequest> request) override EXCLUDES(mu_);
  void OnReport(const cluster::NodeReport& report) override;
  std::uint64_t confirmed_revision() const override { return users_.confirmed_revision(); }
  std::string conflicts() const override { return users_.conflicts(); }
  bool is_login_configured() const override { return is_login_configured_; }

 private:
  struct Stored {
    std::uint64_t revision = 0;
    std::int64_t deleted = 0;
    bool awaits_open_nodes = false;  // see UserRevision
  };
  struct Unconfirmed {
    Unconfirmed(service::Service& service, std::weak_ptr<service::UserRequest> waiting,
                const Stored& stored);

    std::weak_ptr<service::UserRequest> request;
    std::int64_t deleted;
    UserConfirmation confirmation;
  };

  void Wake();
  // Returns an error if the users need a login, while anybody could join through the peer port.
  Status CheckPeerPort() const;
  // Returns the time until the next step, in nanoseconds.
  std::uint64_t Step() EXCLUDES(mu_);
  std::shared_ptr<service::UserRequest> TakeRequest() EXCLUDES(mu_);
  void Run(const std::shared_ptr<service::UserRequest>& request);
  bool MayStore() const;
  // Returns whether the stored revision awaits open nodes, although none is left.
  bool HaveOpenNodesGone() const;
  Status ReadLatest();
  // Stores the configuration's changes, and those of the request unless it is null.
  Result<Stored> Change(const service::UserRequest* request);
  Result<std::optional<Stored>> TryChange(const service::UserRequest* request);
  Status CheckCommandsChange(const UserDraft& draft, bool ends_open_access) const;
  // Returns false if the stored users have changed meanwhile.
  Result<bool> Store(const service::UserUpdate& update);
  Status Save();
  void WarnOf(const Status& failure);

  service::Service& service_;
  net::Network& network_;
  const std::function<void(const Error&)> on_fatal_;
  NodeUsers users_{service_, [this] { Wake(); }};
  // Open sets these two fields. A standalone server has no lease.
  std::unique_ptr<net::Poller> timer_;
  std::optional<UserLease> lease_;
  std::atomic<bool> stopping_{false};
  std::atomic<bool> is_login_configured_{false};

  Mutex mu_;
  std::deque<std::weak_ptr<service::UserRequest>> requests_ GUARDED_BY(mu_);

  // The thread uses the next three fields.
  std::list<Unconfirmed> unconfirmed_;
  bool has_checked_peer_port_ = false;
  std::uint64_t next_warning_at_ = 0;
  std::unique_ptr<net::Thread> thread_;
};

}  // namespace beachdb::server
