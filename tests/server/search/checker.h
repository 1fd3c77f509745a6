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
  // Stops those repetitions. Without a fault no error is excused, and a repetition could hide one
  // that lasts only until the next cleanup.
  void ExpectNoFaults() { repeats_ = false; }
  Keys ReadKeys(int database);
  // Asks random questions, and fails the test if a reply is wrong. If there are `writes`, the
  // questions follow them in one transaction. REQUIRES: all indexes are in the database.
  void Compare(int database, const std::vector<const Index*>& indexes,
               const std::vector<Words>& writes = {});
  // Does the same for the previous version of an index, if its rebuild outlasts the questions. They
  // are in one transaction, so other clients may write.
  void CompareDuringRebuild(const Index& previous);
  // Returns whether FT.INFO says that the index is being built.
  bool IsBuilding(const Index& index);
  // Does the same as Compare for one index, but with more questions, some of which name each field.
  void CompareThoroughly(const Index& index);
  // Does the same with questions for scores. REQUIRES: no key or field has a TTL.
  void CompareScores(const Index& index);

 private:
  // `questions` has one list for each index.
  void AskAndJudge(int database, const std::vector<const Index*>& indexes,
                   const std::vector<std::vector<Question>>& questions,
                   const std::vector<Words>& writes, bool only_during_rebuild = false);
  std::vector<Words> ReadCommands() const;
  Keys KeysIn(std::span<const Response> replies) const;
  void Judge(const Index& index, const std::vector<Question>& questions, const Keys& keys,
             std::span<const Response>& replies);

  cluster_test::SimCluster& sim_;
  Random& random_;
  const Words& keys_;
  Counts& counts_;
  bool repeats_ = true;
};

}  // namespace beachdb::search_model
