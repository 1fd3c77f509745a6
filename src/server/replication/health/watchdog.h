// A thread that notices when the Raft loop or the sequencer makes no progress. It never touches the
// disk, so it keeps running while they hang. It counts only the time in which it has run itself, so
// a pause of the whole process is not mistaken for a hang.
#pragma once

#include <atomic>
#include <memory>

#include "replication/health/node_status.h"
#include "replication/node_context.h"

namespace beachdb::cluster {

class Watchdog {
 public:
  Watchdog(const NodeContext& context, NodeStatus& status) : context_(context), status_(status) {}
  Watchdog(const Watchdog&) = delete;
  Watchdog& operator=(const Watchdog&) = delete;
  ~Watchdog();

  Status Start();

 private:
  void Run();

  const NodeContext& context_;
  NodeStatus& status_;
  std::atomic<bool> stopping_{false};
  std::unique_ptr<net::Poller> poller_;
  std::unique_ptr<net::Thread> thread_;
};

}  // namespace beachdb::cluster
