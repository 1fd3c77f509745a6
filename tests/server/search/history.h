// Runs one random history of a server or a cluster. In each of its rounds, clients write while an
// index changes and a fault strikes. The checker then compares the indexes with the keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "search/index_keys.h"
#include "tests/cluster/sharded/sharded_cluster.h"
#include "tests/server/search/checker.h"
#include "tests/server/search/writes.h"

namespace beachdb::search_model {

enum class Topology : std::uint8_t { kServer, kCluster, kShards };

class History final : public cluster_test::ShardedCluster {
 public:
  History(std::uint64_t seed, Topology topology, Counts& counts);

  // Runs the history until its end, or until a round has failed the test.
  void Play();
  // Runs a history without faults, in which many keys and fields of hashes expire in each round.
  void PlayExpiries();
  // Runs a history without faults and TTLs, in which the scores are compared after each round.
  void PlayScores();

 private:
  using Fault = void (History::*)();

  // ---- history.cc ----
  void StartNodes();
  void PlayRounds();
  void PlayRound(Fault fault);
  void CreateDocuments(int database, std::size_t keys_max = SIZE_MAX);
  void Write();
  std::vector<Words> Wrapped(std::vector<Words> commands);
  void StopWriters();
  void ChangeIndexes();
  void CreateIndex();
  // Sends a command that must succeed, and returns its reply.
  Response Demand(int database, const Words& command);
  std::vector<const Index*> IndexesOf(int database) const;
  // Compares the indexes that FT.ALTER may still be rebuilding with their previous schemas.
  void CompareRebuilds();
  void CompareAll();
  void CompareAfterExpiry(int database);
  void CreateExpiringHashes();
  void DropWithDocuments();
  void Verify();
  static std::uint64_t CountSplitCells(const Db& db);
  // Counts the indexes on a random node that have a record of the kind. A due record counts only
  // once it is due.
  std::uint64_t CountIndexesWith(search::IndexKeys::Kind kind);

  // ---- faults.cc ----
  std::vector<Fault> DrawFaults();
  void PassTime();
  void EmptyCaches();
  void CutAllPower();
  void FillDisks();
  void Evict();
  void FailOver();
  void IsolateLeader();
  void SplitHome();
  void UpgradeNodes();
  cluster::ShardNumber HomeOf(int database);
  void ExpectPurgedIndexes();

  const Topology topology_;
  Counts& counts_;
  Random random_;
  const Words keys_;
  WriteGenerator generator_{random_, keys_};
  Checker checker_{*this, random_, keys_, counts_};
  std::map<std::string, Index> indexes_;  // by their names
  // Each altered index has the version that may still answer its queries, if that is known.
  std::map<std::string, std::optional<Index>> previous_;
  std::vector<std::unique_ptr<net::Thread>> writers_;
  std::uint64_t next_form_ = 0;
};

}  // namespace beachdb::search_model
