// Probes each node with a write and a read, and judges availability and the nodes' verdicts:
//
//   availability   While a connected majority is fit, its nodes serve within five seconds.
//   ready          A node that has been ready for five seconds has served in that time.
//   healthy        If a status says "Healthy" and any node stops, the others serve.
//   lost_request   No request of any client reaches its deadline on a node that was always fit.
//
// In a sharded cluster, each probe uses all shards, and only one node may be unfit.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tests/cluster/simulated/oracle.h"

namespace beachdb::cluster_test {

class ServiceOracle final : public Oracle {
 public:
  // `tags` has a hash tag for each shard, or is empty if the cluster is not sharded.
  explicit ServiceOracle(const RunContext& run, std::vector<std::string> tags = {});

  // Returns a node whose status has all nodes as voters and says "Healthy", if there is one.
  std::optional<int> FindHealthyStatus();
  // Waits until all nodes but `stopped` have served, which the status of `witness` has promised.
  void ExpectOthersToServe(int stopped, int witness);
  // Waits until the fit nodes have served after the latest event, or until that is overdue.
  void AwaitReaction();
  // Returns whether the node has answered a probe that began after the latest event.
  bool HasReacted(int i) const { return probes_.at(i).served_from_ms > truth.last_event_ms(); }
  std::string DescribeProbes() const;

 private:
  struct Probe {
    std::optional<RespClient> client;
    // These are the start and the end of the latest probe that has succeeded.
    std::uint64_t served_from_ms = 0;
    std::uint64_t served_ms = 0;
    std::uint64_t not_ready_ms = 0;  // the latest time at which the node was not ready
    std::string failure;             // the reply to the latest probe, if it has failed
    bool was_impaired = false;       // The node has been unfit, or has lacked a link or a majority.
  };

  std::vector<std::string> CommandsOfProbe(int i) const;
  void SendProbe(int i);
  void Judge();
  void CheckDeadlines(int i);
  std::uint64_t AllowedLagMs(int i) const;
  bool IsReady(int i);
  // Returns whether `serves` holds for the nodes that must serve. If a link is broken, either
  // connected pair of nodes may be the one that serves.
  bool HoldsForFitMajority(const std::function<bool(int)>& serves) const;

  const std::vector<std::string> tags_;
  std::vector<Probe> probes_;
};

}  // namespace beachdb::cluster_test
