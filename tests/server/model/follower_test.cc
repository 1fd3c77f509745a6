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
    // A second node has every acknowledged write on disk.
    {"WAIT 0 0", Row::Oracle::kPattern, ":1"},
    {"WAITAOF 1 0 0", Row::Oracle::kPattern, R"(\[:1 :1\])"},
    // This command fails on a standalone server.
    {"BEACH.CLUSTER STATUS|COMPARE", Row::Oracle::kPattern, "\".+\""},
};

// The source of the cluster's time, which stands still between two calls of AdvanceTime.
struct HeldClock final : Clock {
  std::uint64_t MonotonicNanos() override { return wall_ms * 1'000'000; }
  std::uint64_t WallMicros() override { return wall_ms * 1000; }
  void SleepNanos(std::uint64_t /*nanos*/) override {
    ADD_FAILURE() << "no thread may sleep on it";
  }

  std::uint64_t wall_ms = 0;
};

class FollowerRun final : public ModelRun {
 public:
  FollowerRun(std::uint64_t seed, const Peer& peer, std::set<std::string>& succeeded)
      : ModelRun(seed, peer, succeeded), sim_(seed) {}

  void Run(int steps) {
    sim_.settings.reactors = 1 + random_.Uniform(2);
    sim_.settings.raft_log_size = 1u << 20;
    clock_.wall_ms = now_ms_;
    sim_.ttl_clock = &clock_;
    sim_.Run([&] {
      sim_.Spawn([&] {
            sim_.Form(3);
            AdvanceTime(1000);
            // Three families share a run, because the default is a single seed.
            RunSteps(steps, {seed_ % kCollectionTypes, (seed_ + 2) % kCollectionTypes,
                             (seed_ + 3) % kCollectionTypes});
          })
          .reset();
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

  // The client must keep waiting if the leader ends. The keys cannot be compared meanwhile, because
  // a blocked XREADGROUP has created its consumer, and Redis gets that command only later.
  void LetClientWait() override {
    sim_.Pass(20);
    if (!random_.OneIn(2)) return;
    const int leader = EndLeader();
    sim_.LeaderOtherThan(leader);
    sim_.Start(leader);
    Settle();
  }

  void Configure(const std::string& options) override {
    for (int i = 0; i < 3; ++i) Expect(sim_.Ask(i, "CONFIG SET " + options), "OK");
  }

  void AdvanceTime(std::uint64_t ms) override {
    clock_.wall_ms += ms;
    sim_.Pass(350);  // The nodes exchange their clocks, and the leader corrects the time.
    now_ms_ = sim_.ShardOf(kFollower).log.EstimatedMs();
  }

  // Changes the leader while a pipeline is under way. No leader is killed after a commit, because a
  // large reply would then be UNKNOWN.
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

  // Ends the leader between two commands, in one of three ways, and returns its number.
  int EndLeader() {
    const int leader = sim_.Leader();
    const std::uint64_t how = random_.Uniform(3);
    how == 0 ? sim_.Stop(leader) : how == 1 ? sim_.Crash(leader) : sim_.CutPower(leader);
    return leader;
  }

  void Restart() override {
    const int leader = EndLeader();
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

  HeldClock clock_;
  cluster_test::SimCluster sim_;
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
