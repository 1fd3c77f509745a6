// The facts that the campaign of lasting faults knows and the nodes do not: the fault in force, the
// nodes that it spares, and the time of the latest event. The oracles judge the nodes by these
// facts, and report their findings here.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {

class GroundTruth {
 public:
  // A cluster must serve again within this time, and a sick node must have noticed its fault.
  static constexpr std::uint64_t kReactionMsMax = 5000;

  explicit GroundTruth(SimCluster& cluster) : cluster_(cluster) {}

  // Records an event, such as the start of a fault or of a node, that the cluster must react to.
  void NoteEvent(const std::string& event);
  void NoteStart(int i);
  std::uint64_t last_event_ms() const { return last_event_ms_; }
  // Returns whether the time to react, plus `extra_ms`, has passed since both `since_ms` and the
  // latest event.
  bool IsOverdue(std::uint64_t since_ms, std::uint64_t extra_ms = 0) const;

  // Returns whether the node's process has run without interruption since `since_ms`. After a power
  // cut, a client that only listens cannot tell.
  bool HasRunSince(int i, std::uint64_t since_ms) const {
    return cluster_.IsRunning(i) && (!started_ms_.contains(i) || started_ms_.at(i) <= since_ms);
  }
  bool IsFit(int i) const { return cluster_.IsRunning(i) && unfit_node != i; }
  // Returns whether the cluster may refuse new values, because no majority has its reserve.
  bool MayRefuseValues() const;

  // Fails the test without ending the run. Only the first finding of each oracle is printed.
  void Report(const std::string& oracle, const std::string& finding);
  // Returns the number of findings of each oracle.
  const std::map<std::string, std::uint64_t>& findings() const { return findings_; }

  // LastingFault maintains these fields.
  std::string fault = "none";
  std::optional<int> unfit_node;    // This node need not serve, unless it says that it is ready.
  std::optional<int> lagging_node;  // This node may receive the log late.
  std::set<int> broken_link;        // These two nodes do not reach each other.
  std::set<int> low_on_space;
  std::string damaged_key;  // The value of this key is damaged on one node.

 private:
  SimCluster& cluster_;
  std::string last_event_ = "the start";
  std::uint64_t last_event_ms_ = 0;
  std::map<int, std::uint64_t> started_ms_;  // by node, after a restart
  std::map<std::string, std::uint64_t> findings_;
};

}  // namespace beachdb::cluster_test
