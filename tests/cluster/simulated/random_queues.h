// Clients that use all collection types as job queues while the campaign injects faults. Producers
// add each job to five collections in one script or transaction, and blocked consumers take the
// jobs.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/random.h"
#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {

class RandomQueues {
 public:
  RandomQueues(SimCluster& cluster, std::uint64_t seed, int database = 0);
  ~RandomQueues() { Stop(); }

  void Stop();
  // Expects that every job is in all collections or in none, that no acknowledged job is lost, and
  // that no job was delivered twice. Returns the number of deliveries.
  std::uint64_t Check(int node);

 private:
  enum Queue : std::uint8_t { kList, kSortedSet, kStream, kQueues };
  using Jobs = std::set<std::uint64_t>;

  // Returns a client that has selected the database, or nullopt if that has failed.
  std::optional<RespClient> Open(int node, std::uint64_t timeout);
  // Returns the replies of a node that must be available.
  std::string Ask(int node, const std::string& lines);
  void RunProducer();
  void RunConsumer(Queue queue);
  // Sends the commands to a random node, and returns the last reply. It keeps the connection unless
  // the request fails.
  std::string Send(std::optional<RespClient>& client, const std::string& lines);

  SimCluster& cluster_;
  Random random_;
  const int database_;
  bool stopping_ = false;
  std::uint64_t last_job_ = 0;
  Jobs acknowledged_, refused_;
  Jobs delivered_[kQueues];
  std::uint64_t unknown_pops_ = 0;  // of the sorted set, which keeps no record of a popped job
  std::vector<std::unique_ptr<net::Thread>> threads_;
};

}  // namespace beachdb::cluster_test
