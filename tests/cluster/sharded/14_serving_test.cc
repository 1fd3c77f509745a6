// Checks two properties while only a part of the cluster works:
//
//   1. Some node is ready. A ready node serves each shard that has a quorum on its side of a
//      partition, and it reaches no node that serves more shards.
//   2. A listing, a subscription or a tracked key is complete, or its client is told.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/http_routes.h"
#include "tests/cluster/sharded/sharded_campaign.h"
#include "tests/cluster/simulated/missing_files.h"
#include "tests/cluster/simulated/scenario_steps.h"
#include "tests/support/sample_size.h"

namespace beachdb::cluster_test {
namespace {

constexpr int kServingNodes = 5;
// By this time after a fault, the leaders have come to rest and the nodes know what they serve.
constexpr std::uint64_t kFaultNoticedMs = 12'000;

std::uint64_t ClusterPortOf(int i) { return SimCluster::Port(i) + 1000; }

std::string AskClusterPort(SimCluster& sim, int i, const std::string& line) {
  return RespClient(sim.clients, ClusterPortOf(i), 10 * kSecond).Ask(line);
}

// Forms five nodes, of which the first three hold the shards 4 to 7. Each has the key "listed".
void FormWithClusterPorts(ShardedCluster& sim) {
  for (int i = 0; i < kServingNodes; ++i)
    sim.node(sim.AddNode()).settings.redis_cluster_port = ClusterPortOf(i);
  sim.FormFixed();
  sim.GrowTo(kServingNodes);
  sim.AwaitSettled();
  for (const ShardNumber shard : sim.Leaves())
    EXPECT_EQ(sim.Ask(0, "SET " + KeyIn(shard, "listed") + " 1"), "OK");
}

// Makes a snapshot of the shard take most of a minute.
void SlowSnapshotsOf(ShardedCluster& sim, ShardNumber shard) {
  EXPECT_EQ(sim.Connect(0).AskWords({"SET", KeyIn(shard, "large"), RandomLetters(500'000)}), "OK");
  sim.SetEverywhere(&service::Settings::snapshot_rate, 8192);
  sim.Pass(1500);  // The nodes divide the new rate among their replicas.
}

// Makes the node `to` a learner of the shard, with a slow snapshot.
void BeginSlowMove(ShardedCluster& sim, ShardNumber shard, int to) {
  SlowSnapshotsOf(sim, shard);
  RespClient mover = sim.Connect(to);
  mover.Send("BEACH.CLUSTER " + ShardedCluster::MoveRequest(shard, sim.FollowerOf(shard), to));
  sim.WaitUntil("the learner fetches", [&] { return sim.FindSnapshotTransfer().has_value(); });
}

void EndPartialFailure(ShardedCluster& sim) {
  sim.SetEverywhere(&service::Settings::snapshot_rate, service::Settings().snapshot_rate);
  sim.Heal();
  for (int i = 0; i < sim.size(); ++i) {
    if (!sim.IsRunning(i)) sim.Start(i);
  }
}

// Sends `command` to each master that the node `via` names, as a client of Redis Cluster does.
void ExpectCompleteListingOrError(ShardedCluster& sim, int via, const std::string& command) {
  const std::string table = AskClusterPort(sim, via, "CLUSTER SLOTS");
  EXPECT_EQ(IsTryAgain(table), !sim.ServiceOf(via).ready()) << "node " << via << ": " << table;
  if (IsTryAgain(table)) return;
  std::string listed;
  for (int i = 0; i < sim.size(); ++i) {
    if (table.find(fmt::format("\" {} ", ClusterPortOf(i))) == std::string::npos) continue;
    const std::string reply = AskClusterPort(sim, i, command);
    if (IsTryAgain(reply)) return;
    listed += reply;
  }
  for (const ShardNumber shard : sim.Leaves())
    EXPECT_THAT(listed, HasSubstr(KeyIn(shard, "listed"))) << command << " with " << table;
}

class ServingRun final : public ShardedCampaignRun {
 public:
  ServingRun(std::uint64_t seed, EventCounts& counts)
      : ShardedCampaignRun(seed, counts), fault_(static_cast<Fault>(seed % 3)) {}

 private:
  enum class Fault : std::uint8_t { kCrash, kPartition, kLinks };
  struct Listener {
    int node;
    ShardNumber shard;
    RespClient subscriber;
    RespClient cache;
  };

  void Body() override {
    FormWithClusterPorts(*this);
    // Shard 4 stays on the first three nodes.
    for (const ShardNumber shard : {5U, 6U, 7U}) {
      const int kept = DrawNode() % 3;
      Move(shard, (kept + 1) % 3, 3);
      if (!random.OneIn(3)) Move(shard, (kept + 2) % 3, 4);
    }
    AwaitSettled();
    for (const ShardNumber shard : Leaves()) voters_[shard] = MembersOf(shard);
    if (!random.OneIn(3)) BeginSlowMove(*this, 4, 3);
    std::vector<Listener> listeners = Listen();
    Inject();
    Pass(kFaultNoticedMs);
    WriteEverywhere();
    CheckReadiness();
    for (Listener& listener : listeners) Check(listener);
    for (const auto& [i, shards] : served_) {
      ExpectCompleteListingOrError(*this, i, "SCAN 0 MATCH *listed COUNT 1000");
      ExpectCompleteListingOrError(*this, i, "KEYS *listed");
    }
    EndPartialFailure(*this);
  }

  int DrawNode() { return static_cast<int>(random.Uniform(kServingNodes)); }
  bool Reaches(int from, int to) { return IsRunning(to) && !cut_.contains({from, to}); }
  void Cut(int a, int b) {
    if (a == b) return;
    Note(fmt::format("cutting the link between the nodes {} and {}", a, b));
    Block(a, b);
    Block(b, a);
    cut_.emplace(a, b);
    cut_.emplace(b, a);
  }

  void Inject() {
    const std::set<int> struck = {LeaderOf(4), random.OneIn(3) ? DrawNode() : FollowerOf(4)};
    for (const int i : struck) {
      if (fault_ == Fault::kCrash) Crash(i);
      for (int other = 0; other < size(); ++other) {
        if (fault_ == Fault::kPartition && !struck.contains(other)) Cut(i, other);
        if (fault_ == Fault::kLinks && random.OneIn(2)) Cut(i, other);
      }
    }
  }

  std::vector<Listener> Listen() {
    std::vector<Listener> listeners;
    for (int i = 0; i < size(); ++i) {
      for (const ShardNumber shard : Leaves()) {
        Listener listener{i, shard, Connect(i, 2 * kSecond), Connect(i, 2 * kSecond)};
        const std::string key = KeyIn(shard, "listed");
        EXPECT_THAT(listener.subscriber.Ask("SSUBSCRIBE " + key), HasSubstr("ssubscribe"));
        listener.cache.Ask("HELLO 3\nCLIENT TRACKING ON");
        EXPECT_EQ(listener.cache.Ask("GET " + key), "\"1\"");
        listeners.push_back(std::move(listener));
      }
    }
    return listeners;
  }

  void WriteEverywhere() {
    for (int i = 0; i < size(); ++i) {
      if (!IsRunning(i)) continue;
      std::set<ShardNumber>& served = served_[i];
      for (const ShardNumber shard : Leaves()) {
        const std::string key = KeyIn(shard, "listed");
        if (!Ask(i, fmt::format("SPUBLISH {0} news\nSET {0} 2", key)).ends_with("OK")) continue;
        served.insert(shard);
        written_.insert(shard);
      }
      run.counts["refused_shards"] += Leaves().size() - served.size();
    }
  }

  void CheckReadiness() {
    SCOPED_TRACE(fmt::format("the nodes serve {}", served_));
    bool has_ready_node = false;
    for (int i = 0; i < size(); ++i) {
      if (!IsRunning(i) || !ServiceOf(i).ready()) continue;
      has_ready_node = true;
      EXPECT_FALSE(served_[i].empty()) << "node " << i << " is ready";
      for (const auto& [other, shards] : served_) {
        EXPECT_FALSE(Reaches(i, other) && shards.size() > served_[i].size())
            << "node " << i << " is ready, but node " << other << " serves more";
      }
      // With single broken links, there may be no leader that every node reaches.
      if (fault_ == Fault::kLinks) continue;
      for (const auto& [shard, voters] : voters_) {
        const auto reached = std::ranges::count_if(voters, [&](int to) { return Reaches(i, to); });
        EXPECT_EQ(served_[i].contains(shard), reached >= 2) << "node " << i << ", shard " << shard;
      }
    }
    EXPECT_EQ(has_ready_node, !written_.empty());
  }

  void Check(Listener& listener) {
    if (!written_.contains(listener.shard)) return;
    SCOPED_TRACE(fmt::format("shard {} through node {}", listener.shard, listener.node));
    const std::string closed = RespClient::kClosed;
    EXPECT_THAT(listener.subscriber.Read(), testing::AnyOf(HasSubstr("news"), closed));
    EXPECT_THAT(listener.cache.Read(), testing::AnyOf(HasSubstr("invalidate"), closed));
  }

  const Fault fault_;
  std::set<std::pair<int, int>> cut_;
  std::map<ShardNumber, std::vector<int>> voters_;
  std::map<int, std::set<ShardNumber>> served_;  // by running node
  std::set<ShardNumber> written_;
};

TEST(ServingCampaignTest, Part1) {
  RunShardedCampaign("sharded_serving", 0, SampleSize(3, 1),
                     [](std::uint64_t seed, EventCounts& counts) {
                       return std::make_unique<ServingRun>(seed, counts);
                     });
}

SHARDED_TEST(ServingTest, AQuorumThatIsLostDuringAMoveStopsOnlyItsShard) {
  FormWithClusterPorts(*this);
  const int leader = LeaderOf(4), follower = FollowerOf(4), survivor = FollowerOf(4, 1);
  Move(6, leader, 3);
  Move(6, follower, 4);
  BeginSlowMove(*this, 4, 3);
  Crash(leader);
  Crash(follower);
  Pass(6000);
  for (const int i : {survivor, 3, 4}) {
    EXPECT_TRUE(ServiceOf(i).ready()) << "node " << i;
    EXPECT_THAT(ShardingOf(i)->problems,
                testing::Contains(testing::ContainsRegex("4, 5, 7 has no quorum.*recover DIR")));
    ExpectCompleteListingOrError(*this, i, "KEYS *listed");
  }

  // The steps that the status advises also work while the learner is still there.
  SetEverywhere(&service::Settings::snapshot_rate, service::Settings().snapshot_rate);
  for (const int lost : {leader, follower}) Operate("REMOVE " + PeerAddress(lost) + " FORCE");
  Stop(survivor);
  RecoverShardsOn(survivor, {4, 5, 7});
  Start(survivor);
  AwaitBalanced();
  EXPECT_THAT(MembersOf(4), testing::ElementsAre(survivor, 3, 4));
  EXPECT_EQ(Ask(3, "GET " + KeyIn(4, "listed")), "\"1\"");
}

SHARDED_TEST(ServingTest, ClientsOfALostShardAreToldAndTheOthersContinue) {
  FormWithClusterPorts(*this);
  Move(6, 0, 3);
  Move(6, 1, 4);
  AwaitSettled();
  const auto connect = [&](const std::string& lines) {
    RespClient client = Connect(0, 6 * kSecond);
    client.Ask(lines);
    return client;
  };
  const std::string tracked_get = "HELLO 3\nCLIENT TRACKING ON\nGET ";
  RespClient lost_cache = connect(tracked_get + KeyIn(6, "listed"));
  RespClient kept_cache = connect(tracked_get + KeyIn(4, "listed"));
  RespClient earlier = connect("SUBSCRIBE news");
  Partition({0, 1});
  EXPECT_EQ(lost_cache.Read(), R"(>["invalidate" nil])");
  EXPECT_EQ(earlier.Read(), RespClient::kClosed) << "any shard can publish to any channel";

  RespClient later = connect("SUBSCRIBE news");
  EXPECT_EQ(connect("SELECT 1\nSUBSCRIBE news").Read(), RespClient::kClosed);
  EXPECT_EQ(connect("SSUBSCRIBE " + TagIn(6)).Read(), RespClient::kClosed);
  EXPECT_EQ(connect("SUBSCRIBE __keyspace@0__:" + TagIn(6)).Read(), RespClient::kClosed);
  Ask(3, "SELECT 1\nPUBLISH news far");
  Ask(1, "PUBLISH news near");
  EXPECT_THAT(later.Read(), HasSubstr("near"));
  EXPECT_FALSE(kept_cache.HasReply());
  Heal();
  AwaitSettled();
  EXPECT_THAT(later.Read(), HasSubstr("far"));
}

SHARDED_TEST(ServingTest, AScanIsCompleteIfAMasterRestartsBeforeItsTurn) {
  FormWithClusterPorts(*this);
  const int leader = LeaderOf(4);
  Restart(leader);
  AwaitSettled();
  ASSERT_NE(LeaderOf(4), leader);
  EXPECT_THAT(AskClusterPort(*this, leader, "SCAN 0"), HasSubstr(KeyIn(4, "listed")));
}

SHARDED_TEST(ServingTest, KeysIsCompleteIfALeaderChangesBetweenTwoMasters) {
  FormWithClusterPorts(*this);
  Pass(5000);
  const int former = LeaderOf(4), next = FollowerOf(4);
  const auto lists_key = HasSubstr(KeyIn(4, "listed"));
  ASSERT_THAT(AskClusterPort(*this, next, "KEYS *"), testing::Not(lists_key));
  Operate("TRANSFER " + PeerAddress(next) + " SHARD 4", former);
  Pass(1000);
  EXPECT_THAT(AskClusterPort(*this, former, "KEYS *"), lists_key);
  Pass(5000);
  EXPECT_THAT(AskClusterPort(*this, former, "KEYS *"), testing::Not(lists_key));
}

unsigned StatusOfReadyTo(SimCluster& sim, int i, const char* purpose) {
  const server::HttpRequest request{.method = "GET", .path = "/ready", .query = {{"to", purpose}}};
  return server::Respond(sim.ServiceOf(i), request).status;
}

std::vector<int> NodesReadyToStop(SimCluster& sim) {
  sim.Pass(kFaultNoticedMs);
  std::vector<int> nodes;
  for (int i = 0; i < sim.size(); ++i) {
    if (!sim.IsRunning(i)) continue;
    EXPECT_EQ(StatusOfReadyTo(sim, i, ""), 200u) << "node " << i;
    if (StatusOfReadyTo(sim, i, "stop") == 200) nodes.push_back(i);
  }
  return nodes;
}

TEST(ReadyToStopTest, AClusterSparesANodeWhileTheOthersAreAQuorum) {
  for (int size = 1; size <= 5; ++size) {
    SCOPED_TRACE(size);
    SimCluster sim;
    sim.Run([&] {
      sim.Form(size);
      EXPECT_EQ(StatusOfReadyTo(sim, 0, "stpo"), 400u);
      EXPECT_EQ(std::ssize(NodesReadyToStop(sim)), size);
      if (size < 3) return;
      sim.Crash(1);
      EXPECT_EQ(std::ssize(NodesReadyToStop(sim)), size == 5 ? 4 : 0);
    });
  }
}

SHARDED_TEST(ReadyToStopTest, AShardNeedsItsVotersWhileAReadyNodeLacksItsReplica) {
  FormWithClusterPorts(*this);
  EXPECT_THAT(NodesReadyToStop(*this), testing::ElementsAre(0, 1, 2, 3, 4));
  SlowSnapshotsOf(*this, 4);
  Stop(1);
  EXPECT_THAT(NodesReadyToStop(*this), testing::ElementsAre(3, 4));
  const AbsentFiles replica(machine(1).disk(), {"/db/shards/4"});
  Start(1);
  EXPECT_THAT(NodesReadyToStop(*this), testing::ElementsAre(1, 3, 4));
  EndPartialFailure(*this);
  EXPECT_THAT(NodesReadyToStop(*this), testing::ElementsAre(0, 1, 2, 3, 4));
}

SHARDED_TEST(ServingTest, ANodeThatIsCutOffDescribesNoTopology) {
  FormWithClusterPorts(*this);
  Isolate(0);
  WaitUntil("the node is not ready", [&] { return !ServiceOf(0).ready(); });
  for (const char* const line : {"CLUSTER SLOTS", "CLUSTER SHARDS", "CLUSTER NODES", "DBSIZE"})
    EXPECT_THAT(AskClusterPort(*this, 0, line), StartsWith("-TRYAGAIN")) << line;
  EXPECT_THAT(AskClusterPort(*this, 0, "CLUSTER INFO"), HasSubstr("cluster_state:fail"));
  Heal();
}

}  // namespace
}  // namespace beachdb::cluster_test
