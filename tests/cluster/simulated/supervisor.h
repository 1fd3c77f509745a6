// Stops and starts nodes in a campaign of lasting faults. It keeps the ground truth up to date, and
// reports the findings `exit` and `recovery`.
#pragma once

#include <cstdint>
#include <functional>

#include "tests/cluster/simulated/lasting_fault.h"
#include "tests/cluster/simulated/oracle.h"
#include "tests/cluster/simulated/service_oracle.h"

namespace beachdb::cluster_test {

class Supervisor : private RunContext {
 public:
  enum class Ending : std::uint8_t { kGraceful, kKill, kPowerCut };

  Supervisor(const RunContext& run, LastingFault& fault, ServiceOracle& service)
      : RunContext(run), fault_(fault), service_(service) {}

  // Returns `i`, or another node if the fault does not allow a restart of that one.
  int Restartable(int i) const;
  void EndNode(int i, Ending ending);
  void StartNode(int i);
  // Only a node with a full disk or a damaged table may end with an error.
  void CheckExit(int i);
  // Waits up to `timeout_ms` for a status that says "Healthy", and returns whether there was one.
  // If so, it kills a node, expects the others to serve, and starts the node again.
  bool StopOneIfHealthy(std::uint64_t timeout_ms);
  // Repairs the fault, and expects the cluster to become healthy and all nodes to serve.
  void Recover();

 private:
  // A status may count a node as live for a second after it has stopped.
  static constexpr std::uint64_t kStatusAgeMsMax = 1200;
  static constexpr std::uint64_t kRecoveryMsMax = 30'000;

  // Unlike WaitUntil, this method lets the run continue after a timeout.
  bool Await(std::uint64_t timeout_ms, const std::function<bool()>& reached);

  LastingFault& fault_;
  ServiceOracle& service_;
  std::uint64_t last_end_ms_ = 0;
};

}  // namespace beachdb::cluster_test
