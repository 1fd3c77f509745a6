// Compares the indexes of a database with its keys, while no client writes.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "tests/cluster/simulated/sim_cluster.h"
#include "tests/server/search/questions.h"

namespace beachdb::search_model {

// Returns a command in a form that a person can read.
std::string Shown(const Words& command);

// Lifetime: the arguments of the constructor must outlive the checker.
class Checker {
 public:
  // `keys` must name every key that can hold a hash or a JSON document.
  Checker(cluster_test::SimCluster& sim, Random& random, const Words& keys, Counts& counts)
      : sim_(sim), random_(random), keys_(keys), counts_(counts) {}

  int DrawRunningNode();
  // Sends the commands to a random node, and returns their replies. It repeats all of them while
  // one gets an error that is only temporary.
  std::vector<Response> Ask(int database, const std::vector<Words>& commands);
  Keys ReadKeys(int database);
  // Asks random questions, and fails the test if a reply is wrong. If there are `writes`, the
  // questions follow them in one transaction. REQUIRES: all indexes are in the database.
  void Compare(int database, const std::vector<const Index*>& indexes,
               const std::vector<Words>& writes = {});

 private:
  std::vector<Words> ReadCommands() const;
  Keys KeysIn(std::span<const Response> replies) const;
  void Judge(const Index& index, const std::vector<Question>& questions, const Keys& keys,
             std::span<const Response>& replies);

  cluster_test::SimCluster& sim_;
  Random& random_;
  const Words& keys_;
  Counts& counts_;
};

}  // namespace beachdb::search_model
