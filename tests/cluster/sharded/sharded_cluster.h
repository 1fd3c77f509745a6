// A test fixture for sharded clusters.
//
//   SHARDED_TEST(MoveTest, AKeySurvivesAMove) {
//     FormFixed();
//     EXPECT_EQ(Ask(0, "SET " + KeyIn(4, "a") + " 1"), "OK");
//     Move(4, 0, kOutsider);
//     EXPECT_EQ(Ask(0, "GET " + KeyIn(4, "a")), "\"1\"");
//   }
//
// Database 0 is hashed, and all others are whole. Besides the checks of SimCluster, each test
// checks shard_invariants.h while it runs, and ends with ExpectConsistentShards. A failed test
// prints the replicas of every node.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tests/cluster/sharded/shard_invariants.h"
#include "tests/cluster/simulated/sim_cluster.h"
#include "tests/support/test_world.h"

namespace beachdb::cluster_test {

// Returns a hash tag, such as "{7}", whose slot belongs to the shard. The shard need not exist yet.
std::string TagIn(ShardNumber shard);
inline std::string KeyIn(ShardNumber shard, const std::string& name) { return TagIn(shard) + name; }
// Returns one tag for each of `count` equal shards. REQUIRES: `count` is a power of two.
std::vector<std::string> TagsOfShards(ShardNumber count);

class ShardedCluster : public SimCluster {
 public:
  static constexpr int kOutsider = 3;  // After FormFixed, this node has no replica.
  // A parent retires after this time even if a node has not seen its seal.
  static constexpr std::uint64_t kRetirementTimeout = 60 * kSecond;

  explicit ShardedCluster(std::uint64_t seed = 1);

  // Works like Run, and adds the checks of a sharded cluster.
  void RunChecked(const std::function<void()>& body);

  // ---- forming ----
  // Forms three nodes, and shards them. The balancer has not finished yet.
  void FormSharded();
  // Forms nodes 0 to 2 with the shards 4 to 7, switches the balancer off, and adds kOutsider.
  // The home slot of database 0 is in shard 4, and that of database 1 in shard 6.
  void FormFixed();
  // Starts the nodes from 3 to `count` - 1 that have never run, and waits until they have joined.
  void GrowTo(int count);

  // ---- the operator's requests, which must succeed ----
  // Sends BEACH.CLUSTER `request` to the node `via`, or to any running node, and returns the reply.
  std::string TryToOperate(const std::string& request, std::optional<int> via = {});
  void Operate(const std::string& request, std::optional<int> via = {});
  void Shard(const std::string& hashed_databases = "0") { Operate("SHARD " + hashed_databases); }
  void Split(ShardNumber shard) { Operate("SPLIT " + std::to_string(shard)); }
  static std::string MoveRequest(ShardNumber shard, int from, int to);
  void Move(ShardNumber shard, int from, int to) { Operate(MoveRequest(shard, from, to)); }
  // Sends the request that seals the shard, which may be the root, and does not wait for the reply.
  [[nodiscard]] RespClient BeginSplit(ShardNumber shard, int via);
  // These functions work like `beach cluster recover` on a node that is stopped.
  void RecoverRootOn(int i, const std::vector<cluster::NodeId>& lost);
  void RecoverShardsOn(int i, const std::vector<ShardNumber>& shards);
  Options OfflineOptionsOf(int i);
  // Changes an option on all nodes, also while they run.
  void SetEverywhere(service::RelaxedAtomic service::Settings::*option, std::uint64_t value);

  // ---- observing ----
  const ShardInvariants& history() const { return invariants_; }
  std::vector<ShardNumber> Leaves() const { return invariants_.Leaves(); }
  int LeaderOf(ShardNumber shard);  // Waits until the shard has a leader, and returns it.
  // Returns the nth running member of the shard that is not its leader.
  int FollowerOf(ShardNumber shard, int nth = 0);
  std::vector<int> MembersOf(ShardNumber shard);  // as its leader knows them, in ascending order
  std::optional<cluster::ReplicaReport> ReportOf(int i, ShardNumber shard);
  // Returns whether the node's replica may purge, and still has foreign keys.
  bool IsPurging(int i, ShardNumber shard);
  bool IsAsleep(ShardNumber shard);  // Returns whether it has a leader, and all replicas sleep.
  std::vector<ShardNumber> DirectoriesOf(int i);  // lists the replicas on the node's disk
  // Calls `action` once, on a thread of the first node that applies the shard's seal, with that
  // node's number. The action must not wait.
  void AtSeal(ShardNumber shard, std::function<void(int)> action);
  std::optional<SnapshotTransfer> FindSnapshotTransfer() override;
  std::string Describe() override;

  // ---- waiting ----
  // Waits until `obstacle` returns an empty string. After `timeout`, it fails like WaitUntil, and
  // prints the latest obstacle.
  void WaitFor(const std::string& what, const std::function<std::string()>& obstacle,
               std::uint64_t timeout = 60 * kSecond);
  void AwaitSeal(ShardNumber shard);
  void AwaitRetirement(ShardNumber shard);
  void AwaitSleep();  // of all shards
  // Waits until all shards sleep, and expects that no replica runs a step for `ms`. Every frame
  // from or to a replica's loop, and every entry, needs a step.
  void ExpectUndisturbedSleep(std::uint64_t ms);
  // Waits until each shard has a leader, its running members are purged voters that have caught up,
  // and the running nodes have deleted all other replicas and are ready.
  void AwaitSettled(std::uint64_t timeout = 60 * kSecond);
  // Waits until the shards have settled, the balancer says that it is done, and nothing has changed
  // for `quiet_ms`.
  void AwaitBalanced(std::uint64_t timeout = 120 * kSecond, std::uint64_t quiet_ms = 1500);
  // Waits until the shards have settled, the running replicas of each are equal, and every key and
  // every body is only in the shard that owns it.
  void ExpectConsistentShards();

 private:
  void OnEntry(int i, ShardNumber shard, const cluster::LogEntry& entry, bool is_first) override;
  std::optional<int> NodeWithId(cluster::NodeId id);
  std::string NameOf(cluster::NodeId id);
  bool IsRunningMember(int i);
  std::string FindUnsettled();
  std::string FindUnsettled(ShardNumber shard, std::map<int, std::vector<ShardNumber>>& held);
  std::string FindInconsistency();
  std::string DescribeShardsOf(int i);

  ShardInvariants invariants_{*this};
  std::map<cluster::NodeId, int> nodes_by_id_;
  std::map<ShardNumber, std::function<void(int)>> seal_actions_;
};

// Defines a test whose body runs inside the simulation, and can use the members of ShardedCluster
// directly. BEACHDB_SEED selects another order of the threads.
#define SHARDED_TEST(suite, name)                        \
  struct suite##name : ShardedCluster {                  \
    using ShardedCluster::ShardedCluster;                \
    void Body();                                         \
  };                                                     \
  TEST(suite, name) {                                    \
    suite##name test(::beachdb::SeedFromEnvironment(1)); \
    test.RunChecked([&test] { test.Body(); });           \
  }                                                      \
  void suite##name::Body()

}  // namespace beachdb::cluster_test
