// A fixture whose nodes all run with `--cluster auto` and auto-rejoin, like the pods of a
// StatefulSet. Each machine has an IP address that may change, and a name that DNS may hide. All
// nodes use the same peer port.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {

enum class Naming : std::uint8_t {
  kListOfNames,  // cluster-peers lists the name of each machine.
  kOneName,      // One name stands for all machines, which advertise their own names.
  kBareIps,      // One name stands for all machines, which advertise their IP addresses.
};
inline constexpr Naming kNamings[] = {Naming::kListOfNames, Naming::kOneName, Naming::kBareIps};

class AutoCluster : public SimCluster {
 public:
  explicit AutoCluster(std::uint64_t seed = 1);
  ~AutoCluster() override;

  // Adds machines without starting them. Their cluster-size is that of `settings`.
  void AddMachines(int count, Naming naming = Naming::kListOfNames);
  void StartAll();  // Starts the nodes that are not running.
  // Gives the stopped node a standalone database that holds `key`.
  void Seed(int i, const std::string& key);

  // These calls change the IP addresses of stopped nodes.
  void MoveToNewIp(int i);
  void SwapIps(int i, int j);
  // Leaves node `i` out of the answers that DNS gives to node `asker`, or to all nodes.
  void HideFrom(int asker, int i) { hidden_.emplace(asker, i); }
  void Hide(int i);
  void RevealAll() { hidden_.clear(); }

  // Restarts the nodes that have ended in order to be restarted.
  void Supervise();
  // Returns whether all machines are the voters of one healthy cluster, and there are no others.
  bool IsSettled();
  void Settle();  // Supervises the nodes until IsSettled.
  // Supervises the nodes until the status of node `i` contains `text`.
  void AwaitStatus(int i, const std::string& text);
  void AwaitFailure(int i);  // Waits until the node has ended with an error.
  std::vector<std::string> NamesIn(int i, const std::string& directory = "/db");

  // Is called on the founder's thread when a node has created a cluster. It may be empty.
  std::function<void(int)> on_founded;

 private:
  class Resolver;

  void Configure();
  // Returns the machines that `host` stands for.
  std::vector<int> MachinesAt(int asker, const std::string& host) const;

  Naming naming_ = Naming::kListOfNames;
  std::vector<std::unique_ptr<Resolver>> resolvers_;
  std::vector<std::string> ips_;
  int last_ip_ = 0;
  std::set<std::pair<int, int>> hidden_;
};

// Works like CLUSTER_TEST.
#define AUTO_CLUSTER_TEST(suite, name)  \
  struct suite##name : AutoCluster {    \
    void Body();                        \
  };                                    \
  TEST(suite, name) {                   \
    suite##name test;                   \
    test.Run([&test] { test.Body(); }); \
  }                                     \
  void suite##name::Body()

}  // namespace beachdb::cluster_test
