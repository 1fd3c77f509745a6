// Checks that EXEC replies null exactly if a watched key has changed, whatever happens to the
// leader and its links between WATCH and EXEC.
#include <cstdint>
#include <string>
#include <tuple>

#include "tests/cluster/simulated/scenario_steps.h"
#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {
namespace {

constexpr const char* kTransaction = "MULTI\nSET done 1\nEXEC";
constexpr const char* kRan = "OK, QUEUED, [OK]";
constexpr const char* kConflict = "OK, QUEUED, nil";
constexpr const char* kRefused = "OK, QUEUED, -TRYAGAIN";

enum class Event : std::uint8_t {
  kTransfer,
  kTransferAndBack,
  kTransferToWatcher,
  kCrash,
  kLinkReset
};

class WatchRun : public SimCluster {
 public:
  WatchRun(Event event, bool starts_on_leader)
      : event_(event), starts_on_leader_(starts_on_leader) {}

  void Body() {
    struct Case {
      const char* setup;
      const char* change;
      const char* want;
    };
    const Case cases[] = {
        {"SET k 1", "SET other 1", kRan},
        {"DEL k", "SET other 1", kRan},
        {"DEL k", "FLUSHALL", kRan},
        {"SET k 1 EX 1000", "GET k", kRan},
        {"SET k 1", "SET k 1", kConflict},
        {"SET k 1", "DEL k", kConflict},
        {"SET k 1", "FLUSHALL", kConflict},
        {"DEL k", "SET k 1\nGET k", kConflict},
        {"DEL k\nHSET k f 1", "HSET k f 2", kConflict},
        {"SET k 1 PX 100", "BLPOP nothing 0.15", kConflict},
    };
    Form(3);
    for (const Case& one : cases) {
      for (const bool changes_first : {true, false}) {
        SCOPED_TRACE(testing::Message() << one.setup << ", then " << one.change
                                        << (changes_first ? " before" : " after") << " the event");
        const int leader = Leader();
        const int other = Follower(1);
        const int watcher = starts_on_leader_ ? leader : Follower(0);
        Ask(other, one.setup);
        RespClient client = Connect(watcher);
        ASSERT_EQ(client.Ask("WATCH first\nWATCH k last"), "OK, OK");
        if (changes_first) Ask(other, one.change);
        Disturb(leader, watcher, other);
        if (!changes_first) Ask(other, one.change);
        EXPECT_EQ(client.Ask(kTransaction), one.want);
        if (!IsRunning(leader)) Start(leader);
        AwaitVoters(3);
      }
    }
  }

 private:
  void Disturb(int leader, int watcher, int other) {
    if (event_ == Event::kCrash) return Crash(leader);
    if (event_ == Event::kLinkReset) {
      ResetLinks(leader, watcher);
      return Pass(5);
    }
    TransferTo(*this, event_ == Event::kTransferToWatcher ? watcher : other);
    if (event_ == Event::kTransferAndBack) TransferTo(*this, leader);
  }

  const Event event_;
  const bool starts_on_leader_;
};

using WatchSurvivalTest = testing::TestWithParam<std::tuple<Event, bool>>;

TEST_P(WatchSurvivalTest, ExecRepliesNullExactlyIfAKeyHasChanged) {
  WatchRun run(std::get<0>(GetParam()), std::get<1>(GetParam()));
  run.Run([&run] { run.Body(); });
}

INSTANTIATE_TEST_SUITE_P(Events, WatchSurvivalTest,
                         testing::Values(std::tuple(Event::kTransfer, true),
                                         std::tuple(Event::kTransfer, false),
                                         std::tuple(Event::kTransferAndBack, true),
                                         std::tuple(Event::kTransferAndBack, false),
                                         std::tuple(Event::kTransferToWatcher, false),
                                         std::tuple(Event::kCrash, false),
                                         std::tuple(Event::kLinkReset, false)));

CLUSTER_TEST(ClusterWatchTest, ARenewedWatchSeesWritesThatItsNodeHasNotAppliedYet) {
  Form(3);
  RespClient client = Connect(2);
  EXPECT_EQ(client.Ask("WATCH k"), "OK");
  TransferTo(*this, 1);
  machine(2).SetSyncTime(50 * kMillisecond);
  EXPECT_EQ(Ask(1, "SET k 1"), "OK");
  EXPECT_EQ(client.Ask(kTransaction), kConflict);
}

CLUSTER_TEST(ClusterWatchTest, ARenewedWatchKeepsWorkingAndCanBeRenewedAgain) {
  Form(3);
  for (const bool changes : {false, true}) {
    RespClient client = Connect(2);
    EXPECT_EQ(client.Ask("WATCH a"), "OK");
    TransferTo(*this, 1);
    EXPECT_EQ(client.Ask("WATCH b"), "OK");
    EXPECT_EQ(Ask(0, changes ? "SET a 1" : "SET c 1"), "OK");
    TransferTo(*this, 0);
    EXPECT_EQ(client.Ask(kTransaction), changes ? kConflict : kRan);
  }
}

CLUSTER_TEST(ClusterWatchTest, AWriteInTheSameEntryAsItsWatchIsAChange) {
  Form(3);
  for (const char* pipeline :
       {"WATCH k\nSET k 1\nDEL k", "WATCH k\nSET k 1", "WATCH k\nFLUSHALL"}) {
    RespClient client = Connect(2);
    client.Ask(pipeline);
    TransferTo(*this, 1 - Leader());
    EXPECT_EQ(client.Ask(kTransaction), kConflict) << pipeline;
  }
}

CLUSTER_TEST(ClusterWatchTest, AnotherNodesWatchWithTheSameNumberIsNotMistakenForOwn) {
  Form(3);
  // Both watches are the first of their nodes. The second one begins only after the write.
  RespClient early = Connect(1), late = Connect(2);
  Block(2, 0);
  late.Send("WATCH k");
  EXPECT_EQ(early.Ask("SET other 1\nWATCH k"), "OK, OK");
  EXPECT_EQ(Ask(0, "SET k 1"), "OK");
  Pass(50);
  Heal();
  EXPECT_EQ(late.Read(), "OK");
  TransferTo(*this, 1);
  EXPECT_EQ(early.Ask(kTransaction), kConflict);
  EXPECT_EQ(late.Ask(kTransaction), kRan);
}

CLUSTER_TEST(ClusterWatchTest, AWatchThatIsAnsweredFromTheLogSurvivesItsLeader) {
  Form(3);
  RespClient client = Connect(1);
  Block(0, 1);
  client.Send("SET before 1\nWATCH k");
  WaitUntil("the pipeline has committed", [&] { return Ask(0, "GET before") == "\"1\""; });
  Crash(0);
  EXPECT_EQ(client.Read(2), "OK, OK");
  EXPECT_EQ(client.Ask(kTransaction), kRan);
}

CLUSTER_TEST(ClusterWatchTest, AnExecThatIsInFlightWhenTheLeaderDiesRunsOnTheNextOne) {
  Form(3);
  RespClient client = Connect(1);
  EXPECT_EQ(client.Ask("WATCH k"), "OK");
  Isolate(0);
  client.Send(kTransaction);
  EXPECT_EQ(client.Read(3), kRan);
}

CLUSTER_TEST(ClusterWatchTest, ANodeThatHasMissedEntriesSaysThatItCannotTell) {
  Form(3);
  RespClient client = Connect(2);
  EXPECT_EQ(client.Ask("WATCH k"), "OK");
  Isolate(2);
  EXPECT_EQ(Ask(0, "SET k 1"), "OK");
  const std::uint64_t last_index = StatusOf(2).log_last_index;
  WriteBeyondTheLog(*this, "key");
  WaitUntil("the leader has dropped the entries",
            [&] { return StatusOf(0).log_first_index > last_index + 8; });
  ResetLinks(0, 2);
  Heal();
  AwaitVoters(3);
  ASSERT_EQ(StatusOf(2).counters.snapshots_installed, 2u) << "the first one is from joining";
  EXPECT_THAT(client.Ask(kTransaction), StartsWith(kRefused));
  EXPECT_EQ(client.Ask(std::string("EXISTS done\nWATCH k\n") + kTransaction),
            std::string("0, OK, ") + kRan);
}

}  // namespace
}  // namespace beachdb::cluster_test
