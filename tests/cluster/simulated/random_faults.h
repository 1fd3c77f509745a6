// The faults of the campaign. Each fault is undone after a random time, so that faults overlap.
// This class also plays the part of a service manager, which restarts the nodes that have ended.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/random.h"
#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {

CutPolicy DrawCutPolicy(Random& random);

class RandomFaults {
 public:
  RandomFaults(SimCluster& cluster, std::uint64_t seed, EventCounts& counts);

  // Injects one random fault, and lets a random time pass.
  void InjectOne();
  // Cuts the power of all nodes at the same instant.
  void CutAllPower();
  // Undoes all faults.
  void EndAll();
  // Undoes the faults that are due, and restarts nodes. One thread must call this regularly.
  void Tend();
  bool has_set_a_clock() const { return has_set_a_clock_; }

  // Other threads may call the following methods. The next calls of Tend carry them out.
  // Kills the node and empties its disk. It stays off until Commission is called.
  void Decommission(int i) { decommissioned_.insert(i); }
  bool IsWiped(int i) const { return wiped_.contains(i); }
  // Starts a wiped or new machine, and returns its number.
  int Commission();

 private:
  std::uint64_t Between(std::uint64_t low, std::uint64_t high);
  int DrawNode();
  int DrawVictim();
  void Count(const std::string& fault, int i);
  void Later(std::uint64_t ms, std::function<void()> undo);
  void NoteEnd(int i);

  void Kill(int i);
  void CutPower(int i);
  void CutPowerAtFileCall(int i);
  void Terminate(int i);
  void Partition(int i);
  void BlockOneWay(int i);
  void ResetLinks(int i);
  void DelayPackets(int i);
  void StallDisk(int i);
  void SlowDownDisk(int i);
  void FillDisk(int i);
  void SetClock(int i);
  void InterruptSnapshot();

  SimCluster& cluster_;
  Random random_;
  EventCounts& counts_;
  const int node_with_bad_clock_;
  bool has_set_a_clock_ = false;
  bool ended_ = false;
  std::multimap<std::uint64_t, std::function<void()>> undo_;  // by simulated time
  std::map<int, std::uint64_t> start_at_ms_;
  std::map<int, std::vector<FaultFileSystem::FaultId>> armed_;  // by CutPowerAtFileCall
  std::uint64_t next_interruption_ms_ = 0;
  std::set<int> decommissioned_;
  std::set<int> wiped_;
};

}  // namespace beachdb::cluster_test
