// A test fixture that runs several complete nodes in one simulation.
//
//   CLUSTER_TEST(FailoverTest, AnAcknowledgedWriteSurvivesTheLeader) {
//     Form(3);
//     const int leader = Leader(), follower = Follower();
//     EXPECT_EQ(Ask(leader, "SET a 1"), "OK");
//     Crash(leader);
//     EXPECT_EQ(Ask(follower, "GET a"), "\"1\"");
//   }
//
// Nodes are numbered from 0. Clients run on a host of their own, which partitions do not affect.
//
// Every test also checks that all nodes apply the same entry at each index of a shard, that each of
// its terms has at most one leader, and that no node ends with an error unless SimNode::may_fail is
// set. A failed test prints the status and the log of each node. A cluster that is not sharded has
// only the root shard.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "daemon/server.h"
#include "server_base/cluster_control.h"
#include "server_base/shard_status.h"
#include "sim/sim_machine.h"
#include "tests/support/resp_client.h"

namespace beachdb::cluster_test {

using cluster::ClusterStatus;
using cluster::kRootShard;
using cluster::Role;
using cluster::ShardNumber;
using service::kMillisecond;
using service::kSecond;
using testing::HasSubstr;
using testing::StartsWith;

// Counts events by their names.
using EventCounts = std::map<std::string, std::uint64_t>;

// Returns the shard that the start of a log line names, or the root if it names none.
ShardNumber ShardNamedIn(std::string_view prefix);

// Returns whether `reply` is the error TRYAGAIN, which has a prefix under the option job-queues.
inline bool IsTryAgain(std::string_view reply) {
  return reply.starts_with("-TRYAGAIN") || reply.starts_with("-LOADING TRYAGAIN");
}

// One machine, and the server process that may be running on it.
struct SimNode {
  enum class State : std::uint8_t { kDown, kStarting, kRunning, kEnding };

  SimNode(SimWorld& world, SimLan& lan) : machine(world, lan) {}

  SimMachine machine;
  service::Settings settings;  // Changes take effect at the next start.
  server::Access access;
  net::Network* network = &machine.network();  // A fixture may put name resolution in front of it.
  std::uint32_t version = cluster::kProtocolVersion;  // that its next process claims to know
  bool may_fail = false;       // Lets the process end with an error without failing the test.
  std::optional<Error> error;  // why the latest process has failed to start or has ended by itself
  std::string logged;          // the log of all of the node's processes
  // Is called for each log line, on the thread that has written it. It may be empty.
  std::function<void(std::string_view)> on_log;

  // The fixture maintains the remaining fields.
  State state = State::kDown;
  std::optional<server::Server> server;  // It may be used while `state` is kRunning.
  bool must_end = false;
  int status_readers = 0;
};

class SimCluster {
 public:
  struct SnapshotTransfer {
    int sender;
    int receiver;
  };

  explicit SimCluster(std::uint64_t seed = 1);
  virtual ~SimCluster() = default;

  // Runs `body` inside the simulation, and then ends all nodes.
  void Run(const std::function<void()>& body);

  // ---- nodes ----
  // Starts `count` nodes, and waits until all are voters and have caught up. Node 0 leads.
  void Form(int count);
  // Adds a machine without starting it, and returns its number. The first node is set up to start
  // a cluster, and all others to join it.
  int AddNode();
  // Starts the node's process, and waits until it is running or has failed to start.
  void Start(int i);
  void StartInBackground(int i);
  void Stop(int i);   // like SIGTERM
  void Crash(int i);  // like SIGKILL: the node's connections close, and its unsynced data survives
  // Turns the machine off, so that its connections go silent. By default, unsynced data is lost.
  void CutPower(int i, const CutPolicy& policy = {});
  void Restart(int i);  // Stops the node gracefully if it is running, and starts it.
  // Crashes the node and gives it an empty disk. At its next start, it joins as a new member.
  void Wipe(int i);
  // Waits until the node's process has ended. Its disk is then usable, unless its power is cut.
  void AwaitEnd(int i);

  int size() const { return static_cast<int>(nodes_.size()); }
  SimNode& node(int i) { return nodes_.at(static_cast<std::size_t>(i)); }
  SimMachine& machine(int i) { return node(i).machine; }
  bool IsRunning(int i) { return node(i).state == SimNode::State::kRunning && !node(i).must_end; }
  service::Service& ServiceOf(int i) { return node(i).server->service(); }
  service::Shard& ShardOf(int i) { return ServiceOf(i).shard(); }
  static std::uint64_t Port(int i) { return 7000 + static_cast<std::uint64_t>(i); }
  static std::string PeerAddress(int i) { return "127.0.0.1:" + std::to_string(Port(i) + 10'000); }

  // ---- the network between the nodes ----
  void Block(int from, int to) { lan.Block(machine(from).network(), machine(to).network()); }
  void Partition(const std::vector<int>& side);  // separates `side` from all other nodes
  void Isolate(int i) { Partition({i}); }
  // Makes all packets in one direction `ms` late, without limiting the bandwidth.
  void DelayLink(int from, int to, std::uint64_t ms);
  void Heal() { lan.UnblockAll(); }
  void ResetLinks(int i, int j) { lan.Reset(machine(i).network(), machine(j).network()); }

  // ---- observing ----
  // Calls `visit` for each open replica of a running node, first for the root. The node's process
  // cannot end meanwhile, so `visit` must not wait.
  void VisitReplicas(int i, const std::function<void(service::Shard&)>& visit);
  // Returns the status of the node's replica. It is empty if the node is not running or has none.
  ClusterStatus StatusOf(int i, ShardNumber shard = kRootShard);
  // Returns the node's view of the shards, or null if it is not running or not sharded.
  std::shared_ptr<const cluster::ShardingStatus> ShardingOf(int i);
  std::string IdOf(int i) { return cluster::IdText(StatusOf(i).self); }
  // Returns the running node that leads in the highest term of any running voter, if there is one.
  std::optional<int> FindLeader(ShardNumber shard = kRootShard);
  int Leader();                       // Waits until there is a leader, and returns it.
  int LeaderOtherThan(int previous);  // Waits until another node leads, and returns it.
  int Follower(int nth = 0);          // Returns the nth running node that is not Leader().
  // Waits until the leader knows exactly `voters` members, all of them voters, and the running ones
  // are ready and have applied all that was committed when the wait began.
  void AwaitVoters(int voters, std::uint64_t timeout = 30 * kSecond);
  // Returns the two nodes of a snapshot that is being fetched, if there is one.
  virtual std::optional<SnapshotTransfer> FindSnapshotTransfer();
  virtual std::string Describe();

  // ---- clients and time ----
  RespClient Connect(int i, std::uint64_t timeout = 60 * kSecond) {
    return {clients, Port(i), timeout};
  }
  std::string Ask(int i, const std::string& lines) { return Connect(i).Ask(lines); }
  // Runs `body` on another simulated thread. Destroying the result waits for the thread.
  [[nodiscard]] std::unique_ptr<net::Thread> Spawn(std::function<void()> body);
  void Pass(std::uint64_t ms) { world.clock().SleepNanos(ms * kMillisecond); }
  std::uint64_t NowMs() { return world.clock().MonotonicNanos() / kMillisecond; }
  // The clients of a campaign call this between their requests. It waits during an idle period.
  void AwaitEndOfIdlePeriod() {
    while (NowMs() < idle_until_ms) Pass(10);
  }
  // Checks `reached` every few simulated milliseconds. After `timeout`, it fails the test and
  // leaves the body of Run or Spawn with an exception.
  void WaitUntil(const std::string& what, const std::function<bool()>& reached,
                 std::uint64_t timeout = 30 * kSecond);

  // Forgets the applied entries and the leaders. Call it when a test starts another cluster.
  void ForgetHistory();
  // Counts the terms with a leader, in all shards that have had a slot of `slots`.
  std::size_t terms_with_leader(cluster::SlotRange slots = {}) const;
  std::uint64_t snapshots_installed() const { return snapshots_installed_; }  // by ended processes
  // Returns a hash of all log lines and applied entries so far, with their nodes and times.
  std::uint64_t trace() const { return trace_; }
  // Adds a line to the log that a failed test prints.
  void Note(const std::string& line);

 private:
  SimDisk unused_disk_;

 public:
  SimWorld world;
  SimLan lan{world};
  SimLan::Host& clients = lan.AddHost(world.clock());
  // The initial settings of the nodes that are added from now on.
  service::Settings settings{.audits_pages = true};
  Clock* ttl_clock = nullptr;       // see ServerContext
  std::uint64_t idle_until_ms = 0;  // see AwaitEndOfIdlePeriod
  EventCounts hazards;              // see Service::NoteHazard
  // Returns a client of the archive's store for a node. It is needed only with the option
  // `archive`.
  std::function<Result<std::unique_ptr<objects::ObjectStore>>(int node)> open_store;
  // Is called when the first node has applied an entry. It may be empty, and must not wait.
  std::function<void(ShardNumber, const cluster::LogEntry&)> on_commit;

 protected:
  // Leaves the body of Run or Spawn with an exception. REQUIRES: the test has failed.
  [[noreturn]] static void Abandon() { throw TimedOut(); }
  // Is called on a thread of node `i`, whenever it has applied an entry. `is_first` is true if no
  // node has applied that entry before.
  virtual void OnEntry(int /*i*/, ShardNumber /*shard*/, const cluster::LogEntry& /*entry*/,
                       bool /*is_first*/) {}

 private:
  struct TimedOut {};

  void RunProcess(int i);
  void OnLog(int i, std::string_view line);
  void OnFatal(int i, const Error& error);
  void OnApplied(int i, ShardNumber shard, const cluster::LogEntry& entry);
  void AddToTrace(std::string_view bytes);

  std::deque<SimNode> nodes_;
  std::map<std::pair<ShardNumber, std::uint64_t>, cluster::LogEntry> applied_;  // by index
  std::map<std::pair<ShardNumber, std::uint64_t>, int> leaders_;                // by term
  std::vector<std::string> log_;
  std::uint64_t snapshots_installed_ = 0;
  std::uint64_t trace_ = 0;
};

// Defines a test whose body runs inside the simulation, and can use the members of SimCluster
// directly.
#define CLUSTER_TEST(suite, name)       \
  struct suite##name : SimCluster {     \
    void Body();                        \
  };                                    \
  TEST(suite, name) {                   \
    suite##name test;                   \
    test.Run([&test] { test.Body(); }); \
  }                                     \
  void suite##name::Body()

}  // namespace beachdb::cluster_test
