// The thread that notices when the Raft loop or the sequencer of any group on this node makes no
// progress. It never touches the disk, so it keeps running while they hang. It counts only the time
// in which it has run itself, so a pause of the whole process is not mistaken for a hang.
//
// Thread safety: thread-safe, but only the owner calls Start and the destructor.
#pragma once

#include <atomic>
#include <list>
#include <memory>

#include "base/mutex.h"
#include "replication/health/node_status.h"
#include "replication/node_context.h"

namespace beachdb::cluster {

class Watchdog {
 public:
  Watchdog();
  Watchdog(const Watchdog&) = delete;
  Watchdog& operator=(const Watchdog&) = delete;
  ~Watchdog();

  Status Start(net::Network& network, Clock& clock);

  // Watches a group until it stops or fails. The arguments are used until Forget returns.
  void Watch(const NodeContext& context, NodeStatus& status) EXCLUDES(mu_);
  void Forget(const NodeContext& context) EXCLUDES(mu_);

 private:
  class Standstill;
  struct Group;

  void Run(Clock& clock) EXCLUDES(mu_);

  Mutex mu_;
  std::list<Group> groups_ GUARDED_BY(mu_);
  std::atomic<bool> stopping_{false};
  std::unique_ptr<net::Poller> poller_;
  std::unique_ptr<net::Thread> thread_;
};

}  // namespace beachdb::cluster
