// Runs the model of model_run.h against a follower of a cluster of three, whose leader changes.
#include <set>
#include <string>
#include <vector>

#include "tests/cluster/simulated/sim_cluster.h"
#include "tests/server/model/model_run.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::server_model {
namespace {

// These rows replace those of the same commands, whose replies differ in a cluster.
const std::vector<Row> kClusterRows = {
    // The reply counts only the subscribers on the leader, and this test has none there.
    {"PUBLISH <channel> <value>", Row::Oracle::kEffect, ":0"},
    {"SPUBLISH <channel> <value>", Row::Oracle::kEffect, ":0"},
    // A second node has every acknowledged write on disk.
    {"WAIT 0 0", Row::Oracle::kPattern, ":1"},
    {"WAITAOF 1 0 0", Row::Oracle::kPattern, R"(\[:1 :1\])"},
    // This command fails on a standalone server.
    {"BEACH.CLUSTER STATUS|COMPARE", Row::Oracle::kPattern, "\".+\""},
};

class FollowerRun final : public ModelRun {
 public:
  FollowerRun(std::uint64_t seed, const Peer& peer, std::set<std::string>& succeeded)
      : ModelRun(seed, peer, succeeded), sim_(seed) {}

  void Run(int steps) {
    sim_.settings.reactors = 1 + random_.Uniform(2);
    sim_.settings.raft_log_size = 1u << 20;
    sim_.Run([&] {
      while (sim_.size() < 3) sim_.AddNode();
      const auto clocks = sim_.Spawn([this] { HoldClocks(); });
      sim_.Spawn([&] {
            sim_.Form(3);
            AdvanceTime(1000);
            // Three families share a run, because the default is a single seed.
            RunSteps(steps, {seed_ % kCollectionTypes, (seed_ + 2) % kCollectionTypes,
                             (seed_ + 3) % kCollectionTypes});
          })
          .reset();
      has_ended_ = true;
      clients_.clear();
      subscribers_.clear();
    });
    EXPECT_GT(sim_.terms_with_leader(), 1u);
  }

 private:
  static constexpr int kFollower = 2;  // the node to which all clients connect

  Wire Connect(Wire::Framing framing) override {
    return {sim_.clients, {"127.0.0.1", static_cast<std::uint16_t>(sim_.Port(kFollower))}, framing};
  }

  const Row* Adapt(const Row& row, bool in_transaction) override {
    const std::string command = row.command();
    // After READONLY, the replies may be stale.
    if (command == "readonly") return nullptr;
    // Inside a transaction, this command describes the leader's subscribers.
    if (in_transaction && command == "pubsub") return nullptr;
    // A pattern cannot be matched against a part of the reply to EXEC.
    for (const Row& replacement : kClusterRows) {
      if (replacement.command() == command) return in_transaction ? nullptr : &replacement;
    }
    return &row;
  }

  // The follower delivers a message when it applies the entry, which a read waits for.
  void AwaitMessages() override {
    Expect(sim_.Ask(kFollower, "EXISTS none"), "0");
    sim_.Pass(1);
  }

  // The client must keep waiting if the leader ends.
  void LetClientWait() override {
    sim_.Pass(20);
    if (random_.OneIn(2)) Restart();
  }

  void Configure(const std::string& options) override {
    for (int i = 0; i < 3; ++i) Expect(sim_.Ask(i, "CONFIG SET " + options), "OK");
  }

  // Holds the wall clocks of all nodes at wall_ms_ until the run has ended.
  void HoldClocks() {
    do {
      const std::uint64_t error_ms = wall_ms_ - sim_.world.clock().WallMicros() / 1000;
      for (int i = 0; i < 3; ++i)
        sim_.machine(i).SetClockError(static_cast<std::int64_t>(error_ms));
      sim_.Pass(20);
    } while (!has_ended_);
  }

  // The time of the log never goes back, so it stands still while the clocks are behind it. They
  // stay less than a second behind, because the server would otherwise shift absolute expiry times.
  void AdvanceTime(std::uint64_t ms) override {
    constexpr std::uint64_t kBehindMs = 700;
    const std::uint64_t target_ms = now_ms_ + ms;
    for (const std::uint64_t wall_ms : {target_ms, target_ms - kBehindMs}) {
      wall_ms_ = wall_ms;
      sim_.Pass(130);  // Each node reports its clock.
      Expect(sim_.Ask(kFollower, "EXISTS none"), "0");
    }
    now_ms_ = sim_.ServiceOf(kFollower).log.NowMs();
  }

  // Changes the leader while a pipeline is under way. The pipeline has no WATCH, which the change
  // would abort. No leader is killed after a commit, because a large reply would then be UNKNOWN.
  void DisturbCommits() override {
    std::vector<Drawn> commands = Transaction();
    for (int i = 0; i < 12; ++i) commands.push_back(AnyCommand(true));
    Pair& client = clients_[random_.Uniform(clients_.size())];
    const int leader = sim_.Leader();
    if (random_.OneIn(2)) {
      sim_.Isolate(leader);
      Exchange(client, commands);
      sim_.LeaderOtherThan(leader);
      sim_.Heal();
    } else {
      sim_.Pass(600);  // A leader refuses transfers in quick succession.
      const auto transfer = sim_.Spawn([&, delay_micros = random_.Uniform(3000)] {
        sim_.world.clock().SleepNanos(delay_micros * 1000);
        TransferTo(1 - leader);
      });
      Exchange(client, commands);
    }
    Settle();
  }

  // Ends the leader between two commands, in one of three ways.
  void Restart() override {
    const int leader = sim_.Leader();
    const std::uint64_t how = random_.Uniform(3);
    how == 0 ? sim_.Stop(leader) : how == 1 ? sim_.Crash(leader) : sim_.CutPower(leader);
    CompareState(Depth::kEverything);
    sim_.Start(leader);
    Settle();
  }

  void TransferTo(int i) {
    EXPECT_THAT(sim_.Ask(i, "BEACH.CLUSTER TRANSFER " + sim_.IdOf(i)),
                testing::HasSubstr("is the leader"));
  }

  // Waits until all nodes have caught up, and makes the clients' node a follower again.
  void Settle() {
    sim_.AwaitVoters(3);
    if (sim_.Leader() != kFollower) return;
    TransferTo(0);
    sim_.AwaitVoters(3);
  }

  cluster_test::SimCluster sim_;
  std::uint64_t wall_ms_ = now_ms_;
  bool has_ended_ = false;
};

TEST(FollowerModelTest, RepliesAndKeysEqualThoseOfRedisAcrossFailovers) {
  const Peer peer;
  std::set<std::string> succeeded;
  CampaignSeeds seeds(1);
  while (const auto seed = HasFailure() ? std::nullopt : seeds.Next()) {
    SCOPED_TRACE("replay: BEACHDB_SEED=" + std::to_string(*seed));
    FollowerRun(*seed, peer, succeeded).Run(150);
  }
}

}  // namespace
}  // namespace beachdb::server_model
