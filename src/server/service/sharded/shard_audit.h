// Watches the requests of a node for a while before the cluster is sharded, and counts those that a
// sharded cluster would refuse. It cannot see the keys that a script or SORT finds while it runs.
//
// Thread safety: thread-safe.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <tuple>

#include "base/mutex.h"
#include "server_base/slots.h"
#include "service/sharded/placement.h"

namespace beachdb::service {

class ShardAudit {
 public:
  // A request that a session has accepted, and has added to `pipeline` as the command `index`. The
  // commands of a transaction are given only as a part of their EXEC.
  struct Request {
    const CommandSpec& spec;
    Arguments args;  // as the client has sent them
    int database;
    const Pipeline& pipeline;
    std::size_t index;
    std::string_view client;  // its address
  };

  // Returns false if another audit is running.
  bool Begin(const cluster::Layout& layout) EXCLUDES(mu_);
  bool is_running() const { return is_running_.load(std::memory_order_relaxed); }
  void Note(const Request& request) EXCLUDES(mu_);
  // Returns the findings, as the JSON object that docs/reference/cluster-clients.md describes.
  std::string End() EXCLUDES(mu_);

 private:
  struct Finding {
    std::uint64_t count = 0;
    std::string example;
    std::string client;
  };

  Placement Place(const Request& request) REQUIRES(mu_);

  std::atomic<bool> is_running_{false};
  Mutex mu_;
  cluster::Layout layout_ GUARDED_BY(mu_);
  std::uint64_t requests_ GUARDED_BY(mu_) = 0;
  // The key is the command, its database and the kind of its refusal, so the size is bounded.
  std::map<std::tuple<std::string_view, int, Placement::Kind>, Finding> findings_ GUARDED_BY(mu_);
  std::map<std::uint64_t, Placement> watched_ GUARDED_BY(mu_);  // by connection
};

}  // namespace beachdb::service
