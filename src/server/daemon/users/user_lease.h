// Keeps the users of a cluster's node current. It reads them twice a second, and at once when
// another node reports newer ones. Each read renews the lease (see docs/internals/users.md). A node
// without users reads only at its start and after such a report.
//
// Thread safety: one thread calls Start and Stop, and any thread may call the other methods.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>

#include "daemon/users/node_users.h"
#include "daemon/users/user_read.h"
#include "net/network.h"
#include "service/service.h"

namespace beachdb::server {

class UserLease {
 public:
  UserLease(service::Service& service, NodeUsers& users, std::unique_ptr<net::Poller> timer)
      : service_(service), users_(users), timer_(std::move(timer)) {}

  Status Start(net::Network& network);
  void Stop();
  void Wake() { timer_->Wake(); }
  void NoteNewerUsers();

 private:
  // Returns the time until the next step, in nanoseconds.
  std::uint64_t Step();
  void CollectReads();
  void BeginReads();

  service::Service& service_;
  NodeUsers& users_;
  const std::unique_ptr<net::Poller> timer_;
  std::atomic<bool> wants_newer_{false};
  std::atomic<bool> stopping_{false};

  // The thread uses the next four fields.
  std::list<UserRead> reads_;
  std::uint64_t began_at_ = 0;  // of the latest reads
  bool has_failed_ = false;     // The latest read of the first shard has no result.
  std::size_t next_shard_ = 0;
  std::unique_ptr<net::Thread> thread_;
};

}  // namespace beachdb::server
