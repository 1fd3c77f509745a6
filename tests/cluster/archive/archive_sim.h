// A test fixture that runs a standalone server or a cluster with an archive in a simulated bucket.
//
// The workload consists of steps. A step is one transaction with a script, which increments a
// counter and then changes keys of every type, in two databases and with TTLs. The whole state is
// thus a function of the counter, and a restore with a part of a transaction matches no state.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "archive/restore/restore_plan.h"
#include "server_base/archive_view.h"
#include "sim/sim_store.h"
#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {

class ArchiveSim : public SimCluster {
 public:
  // A step that the server has acknowledged. The times are those of the server's system clock.
  struct Ack {
    std::uint64_t number = 0;
    std::uint64_t sent_ms = 0;
    std::uint64_t acked_ms = 0;
  };

  explicit ArchiveSim(std::uint64_t seed = 1);

  // These functions start node 0 as a standalone server, or three nodes, and wait for a base.
  void StartServer();
  void StartCluster();
  // Waits until the node's archive has no problem, and can restore the time of the node's clock
  // `time_ms`.
  void AwaitRestorable(int i, std::uint64_t time_ms = 1);
  // Makes one more step, and waits until the archive can restore all earlier ones.
  void AwaitArchived(int i);

  // Runs one step, and returns whether it was acknowledged.
  bool TryStep(int i);
  // Runs a step every 100 ms. Each must be acknowledged promptly.
  void WriteSteps(int i, int count);
  std::uint64_t last_step() const { return acks.back().number; }

  ArchiveStatus ArchiveOf(int i) { return ShardOf(i).archive->status(); }
  std::uint64_t WallMs(int i) { return machine(i).clock().WallMicros() / 1000; }
  std::vector<archive::LogSurvey> Survey();
  // Restores into the directory /db of a machine on which no server runs.
  Status RestoreTo(SimMachine& target, const archive::RestoreRequest& request);
  // Restores a state, expects it to be that after a number of steps, and returns that number.
  std::uint64_t RestoredSteps(const archive::RestoreRequest& request = {});
  // Restores both ends of every range, and some times between them. Expects each state to have
  // the steps that were acknowledged by its time, and none that was sent later.
  void ExpectRestores();
  // Expects one timeline with `ranges` ranges, and then calls ExpectRestores.
  void ExpectOneTimeline(std::size_t ranges);

  SimBucket bucket;
  StoreFaults store_faults{.latency_nanos = 20 * kMillisecond};  // of the clients to come
  std::set<int> without_store;      // The requests of these nodes fail.
  bool refuses_pieces = false;      // No base can be uploaded.
  std::uint64_t blob_bytes = 1000;  // about the size that each step adds to the log
  std::vector<Ack> acks;

 private:
  void ExpectRestoreAt(std::uint64_t timeline, std::uint64_t time_ms);
  std::uint64_t CheckRestoredServer();

  SimMachine scratch_{world, lan};
  // How far a batch's time may be outside its request. A node knows it less exactly after a
  // restart.
  std::uint64_t slack_ms_ = 0;
};

// Works like CLUSTER_TEST, with the members of ArchiveSim.
#define ARCHIVE_TEST(suite, name)       \
  struct suite##name : ArchiveSim {     \
    void Body();                        \
  };                                    \
  TEST(suite, name) {                   \
    suite##name test;                   \
    test.Run([&test] { test.Body(); }); \
  }                                     \
  void suite##name::Body()

}  // namespace beachdb::cluster_test
