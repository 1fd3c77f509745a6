// The fixtures of the tests that back up a sharded cluster into a simulated bucket, and restore it.
//
// One client increments eight counters in turn, each in another eighth of the slots. The counters
// of a state at one instant therefore show a prefix of its writes.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "archive/restore/part_directory.h"
#include "sim/sim_store.h"
#include "tests/cluster/sharded/sharded_cluster.h"

namespace beachdb::cluster_test {

class BackupCluster : public ShardedCluster {
 public:
  // A backup has at least the writes that were acknowledged before it, and none that began later.
  struct Backup {
    std::uint64_t id = 0;
    std::uint64_t writes_min = 0;
    std::uint64_t writes_max = 0;
  };

  // Increments counters until it is destroyed.
  class Writer {
   public:
    Writer(BackupCluster& sim, int via);
    ~Writer() { stops_ = true; }

   private:
    bool stops_ = false;
    std::unique_ptr<net::Thread> thread_;
  };

  explicit BackupCluster(SimBucket& objects);

  void Write(int via, int count);
  // Makes a backup, which must succeed, and adds it to `backups`.
  void BackUp(int via);
  // Expects that each of `backups` restores a prefix of the writes.
  void ExpectPrefixes();
  // Restores each shard of a state, expects a prefix of the writes, and returns its length.
  std::uint64_t RestoredWrites(const archive::RestoreRequest& request);
  std::vector<archive::LogSurvey> Survey();
  // Returns the problems that a check of all objects and a trial restore find.
  std::vector<std::string> Verify();
  Status Prune(std::uint64_t keep);

  SimBucket& bucket;
  std::optional<int> without_shared_store;  // This node sees another bucket.
  std::uint64_t writes = 0;                 // that were acknowledged
  std::uint64_t longest_pause_ms = 0;
  std::vector<Backup> backups;

 private:
  void WriteOne(RespClient& client);

  const std::vector<std::string> tags_ = TagsOfShards(8);
  SimBucket other_bucket_;
  SimMachine scratch_{world, lan};
};

// A new cluster, in a simulation of its own.
class RestoredCluster : public SimCluster {
 public:
  explicit RestoredCluster(SimBucket& objects);

  // Adds a node without starting it, and restores a part into its directory. Part 1 must be first.
  int AddPart(std::uint32_t number, std::uint32_t count,
              const archive::RestoreRequest& request = {});
  Result<archive::PartReport> TryToRestore(int i, const archive::PartChoice& choice,
                                           const archive::RestoreRequest& request);
  // Waits until the node knows a leader and this many voters of each shard.
  void AwaitReplicas(int i, std::size_t count);
  // Expects that the node's counters show a prefix of the writes, and returns its length.
  std::uint64_t WritesOn(int i);

  std::optional<cluster::ClusterId> cluster_id;

 private:
  SimBucket& bucket_;
};

// Works like SHARDED_TEST, with the members of BackupCluster.
#define BACKUP_TEST(suite, name)               \
  struct suite##name : BackupCluster {         \
    using BackupCluster::BackupCluster;        \
    void Body();                               \
  };                                           \
  TEST(suite, name) {                          \
    SimBucket objects;                         \
    suite##name test(objects);                 \
    test.RunChecked([&test] { test.Body(); }); \
  }                                            \
  void suite##name::Body()

}  // namespace beachdb::cluster_test
