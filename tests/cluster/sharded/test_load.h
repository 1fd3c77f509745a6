// The data and the clients of the directed tests.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tests/cluster/sharded/sharded_cluster.h"

namespace beachdb::cluster_test {

// Writes strings and collections with bodies to each sixteenth of the slots of database 0, and to
// the whole databases 1 and 2. `padding` bytes are added to one string of each group.
void WriteSample(SimCluster& sim, int via, std::size_t padding = 100);
// Expects that the node returns this data, and lists each of its keys once.
void ExpectSample(SimCluster& sim, int via);
void ExpectSampleEverywhere(SimCluster& sim);  // asks all running nodes

// Runs one client on each of the given nodes, which increments and reads its own counters in eight
// parts of the slots. The test fails if a client gets an error or a wrong number.
class SteadyLoad {
 public:
  SteadyLoad(SimCluster& sim, const std::vector<int>& nodes);
  ~SteadyLoad() { stopping_ = true; }

  // Waits until each client has used all of its counters once more, and stops the clients. Expects
  // that no request has taken longer than `pause_ms_max`.
  void Finish(std::uint64_t pause_ms_max = 1000);

 private:
  void RunClient(int i);

  SimCluster& sim_;
  bool finishing_ = false;
  bool stopping_ = false;
  std::uint64_t longest_pause_ms_ = 0;
  std::string slowest_request_;
  std::vector<std::unique_ptr<net::Thread>> threads_;
};

}  // namespace beachdb::cluster_test
