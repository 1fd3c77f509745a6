// Checks that the state of a connection survives a split, a move and a failover of shard 4. Each
// test runs for a client of a node with a replica, and for one of a node without.
#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <tuple>

#include <fmt/format.h>

#include "tests/cluster/sharded/sharded_cluster.h"
#include "tests/cluster/sharded/test_load.h"

namespace beachdb::cluster_test {
namespace {

enum class ShardChange : std::uint8_t { kSplit, kMove, kFailover };

class SessionRun : public ShardedCluster {
 public:
  SessionRun(ShardChange change, bool has_replica)
      : ShardedCluster(SeedFromEnvironment(1)), change_(change), has_replica_(has_replica) {}

  void Begin() {
    FormFixed();
    leader_ = LeaderOf(4);
    via_ = has_replica_ ? FollowerOf(4) : kOutsider;
    writer_ = FollowerOf(4, 1);
  }

  // In a move, the client's node loses its replica, or gains that of the leader.
  void Change() {
    if (change_ == ShardChange::kSplit) Split(4);
    if (change_ == ShardChange::kMove) Move(4, has_replica_ ? via_ : leader_, kOutsider);
    if (change_ == ShardChange::kFailover) Crash(leader_);
    AwaitSettled();
  }

  RespClient Client() { return Connect(via_, 10 * kSecond); }
  // Sends commands through another node, which survives the change.
  std::string Write(const std::string& lines) { return Ask(writer_, lines); }
  int via() const { return via_; }

 private:
  const ShardChange change_;
  const bool has_replica_;
  int leader_ = 0;
  int via_ = 0;
  int writer_ = 0;
};

class ShardedSessionTest : public testing::TestWithParam<std::tuple<ShardChange, bool>> {
 protected:
  static void Simulate(const std::function<void(SessionRun&)>& body) {
    SessionRun run(std::get<0>(GetParam()), std::get<1>(GetParam()));
    run.RunChecked([&] {
      run.Begin();
      body(run);
    });
  }

  // After a split, these keys are in different shards.
  const std::string lower = KeyIn(8, "a");
  const std::string upper = KeyIn(9, "a");
};

TEST_P(ShardedSessionTest, RequestsAreOnlyDelayed) {
  Simulate([&](SessionRun& run) {
    SteadyLoad load(run, {run.via()});
    run.Pass(200);
    run.Change();
    load.Finish();
  });
}

TEST_P(ShardedSessionTest, TransactionsAndScriptsContinue) {
  Simulate([&](SessionRun& run) {
    RespClient queued = run.Client(), scripts = run.Client();
    EXPECT_EQ(queued.Ask("MULTI\nINCR " + upper), "OK, QUEUED");
    const std::string quoted = scripts.Ask("SCRIPT LOAD \"return redis.call('INCR', KEYS[1])\"");
    const std::string sha = quoted.substr(1, quoted.size() - 2);
    run.Change();

    EXPECT_EQ(queued.Ask("INCR " + upper + "\nEXEC"), "QUEUED, [1 2]");
    for (const std::string& tag : TagsOfShards(8))
      EXPECT_EQ(scripts.Ask(fmt::format("EVALSHA {} 1 {}script", sha, tag)), "1");
  });
}

TEST_P(ShardedSessionTest, BlockedCommandsKeepTheirPositionAndTimeout) {
  Simulate([&](SessionRun& run) {
    constexpr std::uint64_t kTimeoutMs = 6000;
    RespClient list = run.Client(), stream = run.Client(), timed = run.Client();
    EXPECT_EQ(run.Write("XADD " + upper + " 1-1 old 1"), "\"1-1\"");
    list.Send("BLPOP " + lower + " 0\nGET " + KeyIn(5, "next"));
    stream.Send("XREAD BLOCK 0 STREAMS " + upper + " $");
    const std::uint64_t began_ms = run.NowMs();
    timed.Send(fmt::format("BLPOP {}empty {}", upper, kTimeoutMs / 1000));
    run.WaitUntil("the clients are blocked",
                  [&] { return run.ServiceOf(run.via()).blocked_clients == 3; });
    run.Pass(500);
    run.Change();
    const std::uint64_t changed_ms = run.NowMs();
    EXPECT_FALSE(list.HasReply());
    EXPECT_EQ(run.Write("SET " + KeyIn(5, "next") + " 1\nRPUSH " + lower + " x y"), "OK, 2");
    EXPECT_EQ(list.Read(2), fmt::format(R"(["{}" "x"], "1")", lower));
    EXPECT_EQ(run.Write("LLEN " + lower + "\nXADD " + upper + " 2-1 new 1"), "1, \"2-1\"");
    EXPECT_EQ(stream.Read(), fmt::format(R"([["{}" [["2-1" ["new" "1"]]]]])", upper));
    EXPECT_EQ(timed.Read(), "nil");
    EXPECT_GE(run.NowMs(), began_ms + kTimeoutMs);
    EXPECT_LE(run.NowMs(), std::max(began_ms + kTimeoutMs, changed_ms) + 300);
  });
}

TEST_P(ShardedSessionTest, SubscribersGetEachMessageOnceAndInOrder) {
  Simulate([&](SessionRun& run) {
    RespClient plain = run.Client(), sharded = run.Client(), events = run.Client();
    EXPECT_EQ(run.Write("CONFIG SET notify-keyspace-events K$"), "OK");
    plain.Ask("SUBSCRIBE news");
    sharded.Ask("SSUBSCRIBE " + upper);
    events.Ask("SUBSCRIBE __keyspace@0__:" + upper);
    int published = 0;
    const auto publish = [&] {
      EXPECT_THAT(run.Write(fmt::format("PUBLISH news {0}\nSPUBLISH {1} {0}\nSET {1} {0}",
                                        published, upper)),
                  testing::MatchesRegex("[0-9]+, [0-9]+, OK"));
      ++published;
    };
    bool has_changed = false;
    auto changer = run.Spawn([&] {
      run.Pass(100);
      run.Change();
      has_changed = true;
    });
    for (; !has_changed && !HasFailure(); run.Pass(25)) publish();
    changer.reset();
    publish();
    for (int n = 0; n < published; ++n) {
      ASSERT_EQ(plain.Read(), fmt::format(R"(["message" "news" "{}"])", n));
      ASSERT_EQ(sharded.Read(), fmt::format(R"(["smessage" "{}" "{}"])", upper, n));
      ASSERT_EQ(events.Read(), fmt::format(R"(["message" "__keyspace@0__:{}" "set"])", upper));
    }
    run.Pass(300);
    EXPECT_FALSE(plain.HasReply() || sharded.HasReply() || events.HasReply());
  });
}

TEST_P(ShardedSessionTest, CachedKeysAreInvalidated) {
  Simulate([&](SessionRun& run) {
    RespClient client = run.Client();
    client.Ask("HELLO 3\nCLIENT TRACKING ON");
    EXPECT_EQ(run.Write(fmt::format("MSET {} 1 {} 1", lower, upper)), "OK");
    EXPECT_EQ(client.Ask(fmt::format("MGET {} {}", lower, upper)), R"(["1" "1"])");
    run.Change();
    EXPECT_FALSE(client.HasReply()) << "no key has changed, and the purge is invisible";
    for (const std::string& key : {lower, upper}) {
      EXPECT_EQ(run.Write("INCR " + key), "2");
      EXPECT_EQ(client.Read(), fmt::format(R"(>["invalidate" ["{}"]])", key));
      EXPECT_EQ(client.Ask("GET " + key), "\"2\"");
    }
    EXPECT_EQ(run.Write("FLUSHDB"), "OK");
    EXPECT_THAT(client.Read(), StartsWith(R"(>["invalidate")"));
  });
}

std::string NameOfSession(const testing::TestParamInfo<ShardedSessionTest::ParamType>& session) {
  constexpr const char* kChanges[] = {"Split", "Move", "Failover"};
  return std::string(kChanges[static_cast<int>(std::get<0>(session.param))]) +
         (std::get<1>(session.param) ? "OnAMember" : "OnAnOutsider");
}

INSTANTIATE_TEST_SUITE_P(Across, ShardedSessionTest,
                         testing::Combine(testing::Values(ShardChange::kSplit, ShardChange::kMove,
                                                          ShardChange::kFailover),
                                          testing::Bool()),
                         NameOfSession);

}  // namespace
}  // namespace beachdb::cluster_test
