// An oracle runs clients during a lasting fault, and judges their replies by the ground truth.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "tests/cluster/simulated/ground_truth.h"
#include "tests/cluster/simulated/random_faults.h"
#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {

// Returns whether `reply` is an error, or stands for a reply that has not arrived.
bool IsFailedReply(const std::string& reply);
// Sends inline commands, one per line. Returns the first failed reply, or else the last reply.
std::string AskUntilFailure(RespClient& client, const std::string& lines);

// The parts of a run that its oracles and its fault share.
struct RunContext {
  SimCluster& cluster;
  GroundTruth& truth;
  Random& random;
  EventCounts& counts;
  // In a sharded cluster, all keys of an oracle start with this hash tag, and so are in one shard.
  std::string tag = {};
  // An oracle that has a client on each node uses only these nodes, unless the list is empty.
  std::vector<int> client_nodes = {};

  std::uint64_t Between(std::uint64_t low, std::uint64_t high) const {
    return low + random.Uniform(high - low + 1);
  }
  int DrawNode() const {
    return static_cast<int>(random.Uniform(static_cast<std::uint64_t>(cluster.size())));
  }
};

// A client that moves to the next node after a failure, and sometimes without one.
class RoamingClient {
 public:
  explicit RoamingClient(const RunContext& run) : run_(run), node_(run.DrawNode()) {}

  // Returns the result of AskUntilFailure. It never repeats a command.
  std::string Ask(const std::string& lines);
  int node() const { return node_; }  // the node of the latest call of Ask

 private:
  const RunContext run_;
  int node_;
  std::optional<RespClient> client_;
};

// The constructor of a subclass starts the clients. REQUIRES: Join is called before the destructor.
class Oracle : protected RunContext {
 public:
  explicit Oracle(const RunContext& run) : RunContext(run) {}
  virtual ~Oracle() = default;

  void RequestStop() { stopping_ = true; }
  void Join() { threads_.clear(); }
  // Makes the checks that need a cluster without faults. REQUIRES: Join has been called.
  virtual void Finish() {}

 protected:
  bool stopping() const { return stopping_; }
  std::uint64_t NowMs() const { return cluster.NowMs(); }
  // Returns whether a client that waits on node `i` should have been served or disconnected by now.
  bool HasWaitedTooLong(int i, std::uint64_t since_ms) const;
  // Calls `step` on a new thread until the oracle stops, with a random pause of about `pause_ms`.
  void Repeat(std::uint64_t pause_ms, std::function<void()> step);
  // Does the same on one thread for each of `client_nodes`, while that node is running.
  void RepeatOnEachNode(std::uint64_t pause_ms, const std::function<void(int)>& step);

 private:
  bool stopping_ = false;
  std::vector<std::unique_ptr<net::Thread>> threads_;
};

// Each of these oracles has a source file of its own, which states its rules.
std::unique_ptr<Oracle> StartDurabilityOracle(const RunContext& run);
std::unique_ptr<Oracle> StartLeaseOracle(const RunContext& run);
std::unique_ptr<Oracle> StartQueueOracle(const RunContext& run);
std::unique_ptr<Oracle> StartStreamOracle(const RunContext& run);
std::unique_ptr<Oracle> StartSubscriberOracle(const RunContext& run);
std::unique_ptr<Oracle> StartWatchOracle(const RunContext& run);

}  // namespace beachdb::cluster_test
