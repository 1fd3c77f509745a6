// The operator of the campaign. It changes the members and the leader while the faults go on, one
// change at a time, and repeats each command until the cluster reports that it is done.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/random.h"
#include "tests/cluster/simulated/random_faults.h"
#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {

class RandomOperator {
 public:
  struct Policy {
    int voters_min;
    int voters_max;
    const char* replace_command;  // removes a lost node after its successor has joined
  };

  // Starts the operator's thread. REQUIRES: all nodes of the cluster are voters.
  RandomOperator(SimCluster& cluster, RandomFaults& faults, std::uint64_t seed, EventCounts& counts,
                 Policy policy = {1, 5, "REPLACE"});
  ~RandomOperator() { abandoned_ = stopping_ = true; }

  // Lets the operator finish its current change, and begin no other.
  void Stop() { stopping_ = true; }
  bool done() const { return done_; }

  int voters() const { return static_cast<int>(members_.size()); }
  bool had_one_voter() const { return had_one_voter_; }
  int DrawMember() { return members_[random_.Uniform(members_.size())].node; }

 private:
  struct Voter {
    int node;
    std::string id;
  };

  void Run();
  void Change();
  void Note(const std::string& change, int node);
  void Retry(const std::function<bool()>& attempt);
  Voter TakeVoter();
  void Join();
  void Remove(const Voter& voter, const std::string& command);
  void Wipe(int node);

  SimCluster& cluster_;
  RandomFaults& faults_;
  Random random_;
  EventCounts& counts_;
  const Policy policy_;
  std::vector<Voter> members_;
  const bool shrinks_;
  bool had_one_voter_ = false;
  bool stopping_ = false;
  bool abandoned_ = false;
  bool done_ = false;
  std::unique_ptr<net::Thread> thread_;
};

}  // namespace beachdb::cluster_test
