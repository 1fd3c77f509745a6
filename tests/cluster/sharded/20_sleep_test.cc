// Checks that idle shards sleep, and that they wake for whatever their timers would have noticed.
#include <cstdint>
#include <cstdio>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "tests/cluster/sharded/sharded_cluster.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::cluster_test {
namespace {

std::uint64_t LogEndOf(ShardedCluster& sim, ShardNumber shard) {
  return sim.StatusOf(sim.LeaderOf(shard), shard).log_last_index;
}

// Reads the leader's state directly, because a request would wake the shard.
std::uint64_t LoggedMsOf(ShardedCluster& sim, ShardNumber shard) {
  std::uint64_t time_ms = 0;
  sim.VisitReplicas(sim.LeaderOf(shard), [&](service::Shard& replica) {
    if (replica.number == shard) time_ms = replica.log.NowMs();
  });
  return time_ms;
}

SHARDED_TEST(SleepTest, IdleShardsDoNothingAndStayHealthy) {
  FormFixed();
  const std::string key = KeyIn(5, "key");
  RespClient subscriber = Connect(kOutsider), worker = Connect(kOutsider);
  ASSERT_THAT(subscriber.Ask("SSUBSCRIBE " + key), HasSubstr("ssubscribe"));
  worker.Send(fmt::format("BLPOP {}queue 0", key));
  ASSERT_EQ(Ask(0, fmt::format("SET {} 1 EX 1000", key)), "OK");
  const std::size_t terms = terms_with_leader();
  ExpectUndisturbedSleep(20'000);
  for (int i = 0; i < size(); ++i) {
    EXPECT_TRUE(ServiceOf(i).ready());
    EXPECT_THAT(ShardingOf(i)->problems, testing::IsEmpty());
  }

  const std::uint64_t began_ms = NowMs();
  EXPECT_EQ(Ask(kOutsider, fmt::format("RPUSH {}queue job", key)), "1");
  EXPECT_THAT(worker.Read(), HasSubstr("job"));
  Ask(0, fmt::format("SPUBLISH {} news", key));
  EXPECT_THAT(subscriber.Read(), HasSubstr("news"));
  EXPECT_EQ(Ask(FollowerOf(6), "GET " + KeyIn(6, "key")), "nil");
  EXPECT_LT(NowMs() - began_ms, 100u);
  EXPECT_TRUE(IsAsleep(7));
  AwaitSleep();
  EXPECT_EQ(terms_with_leader(), terms);
}

SHARDED_TEST(SleepTest, AStreamKeepsItsMessagesInASplitAndWakesForItsIdleEntries) {
  FormFixed();
  const std::string key = KeyIn(5, "stream"), add = fmt::format("XADD {} IDMP p i * f v", key);
  const std::string read = fmt::format("XREADGROUP GROUP g c BLOCK 0 CLAIM 8000 STREAMS {} >", key);
  const std::string id = Ask(0, add);
  Split(5);
  AwaitSettled();
  EXPECT_EQ(Ask(kOutsider, add), id);
  ASSERT_THAT(Ask(0, fmt::format("XGROUP CREATE {} g 0\n{}", key, read)), HasSubstr(id));
  RespClient worker = Connect(kOutsider);
  worker.Send(read);
  AwaitSleep();
  ASSERT_FALSE(worker.HasReply());
  EXPECT_THAT(worker.Read(), testing::ContainsRegex(" 8[01][0-9][0-9] 1]"));
}

// ---- failures -----------------------------------------------------------------------------------

void ExpectQuickFailovers(ShardedCluster& sim) {
  const std::pair<const char*, std::function<void(int)>> faults[] = {
      {"a kill", [&](int i) { sim.Crash(i); }},
      {"a silent machine", [&](int i) { sim.CutPower(i); }},
      {"a partition", [&](int i) { sim.Isolate(i); }},
      {"a hung disk", [&](int i) { sim.machine(i).StallDisk(); }},
      {"a quick restart", [&](int i) {
         sim.Crash(i);
         sim.StartInBackground(i);
       }}};
  sim.FormFixed();
  std::map<ShardNumber, int> counters;
  for (const auto& [name, begin] : faults) {
    SCOPED_TRACE(name);
    sim.AwaitSleep();
    sim.Pass(3000 + sim.world.Seed() % 1000);
    const ShardNumber shard = sim.Leaves()[sim.world.Seed() % 4];
    ASSERT_TRUE(sim.IsAsleep(shard));
    const int leader = sim.LeaderOf(shard);
    const std::uint64_t term = sim.StatusOf(leader, shard).term;
    const std::uint64_t began_ms = sim.NowMs();
    begin(leader);
    // The outsider asks only the leader, so its request wakes no follower.
    EXPECT_EQ(sim.Ask(ShardedCluster::kOutsider, "INCR " + KeyIn(shard, "n")),
              std::to_string(++counters[shard]));
    std::printf("  the failover after %s took %lu ms\n", name, sim.NowMs() - began_ms);
    // A split vote costs another election timeout, whether or not the shard has slept.
    const std::uint64_t elections = sim.StatusOf(sim.LeaderOf(shard), shard).term - term;
    ASSERT_GE(elections, 1u);
    EXPECT_LT(sim.NowMs() - began_ms, 1000 + 600 * (elections - 1));
    sim.Heal();
    sim.machine(leader).ResumeDisk();
    if (!sim.IsRunning(leader)) sim.Start(leader);
  }
}

TEST(SleepTest, ASleepingLeaderIsReplacedWithinASecond) {
  CampaignSeeds seeds(2);
  while (const auto seed = seeds.Next()) {
    std::printf("seed %lu\n", *seed);
    ShardedCluster sim(*seed);
    sim.RunChecked([&sim] { ExpectQuickFailovers(sim); });
    if (HasFailure()) break;
  }
}

SHARDED_TEST(SleepTest, ALeaderThatIsCutOffInItsSleepServesNoOldValue) {
  FormFixed();
  const std::string key = KeyIn(5, "key");
  ASSERT_EQ(Ask(0, "SET " + key + " old"), "OK");
  AwaitSleep();
  const int leader = LeaderOf(5);
  Isolate(leader);
  ASSERT_EQ(Ask(kOutsider, "SET " + key + " new"), "OK");
  EXPECT_PRED1(IsTryAgain, Ask(leader, "GET " + key));
  Heal();
}

SHARDED_TEST(SleepTest, ADamagedLeaderIsReplacedWithoutARequest) {
  FormFixed();
  AwaitSleep();
  const int leader = LeaderOf(5);
  VisitReplicas(leader, [](service::Shard& replica) {
    if (replica.number == 5) replica.health.NoteRead(Error(Code::kCorruption, "a bad block"));
  });
  WaitUntil(
      "another node leads", [&] { return FindLeader(5).value_or(leader) != leader; }, kSecond);
  Operate("BALANCE ON");
  AwaitBalanced();
}

SHARDED_TEST(SleepTest, ALeaderThatFailsAtItsNextWriteIsReplaced) {
  FormFixed();
  ExpectUndisturbedSleep(1000);
  const int leader = LeaderOf(5);
  machine(leader).faults().Inject(
      {.ops = {FileOp::kWrite}, .name = ".raft", .times = 1, .code = Code::kCorruption});
  const std::uint64_t began_ms = NowMs();
  EXPECT_EQ(Ask(kOutsider, "INCR " + KeyIn(5, "n")), "1");
  EXPECT_LT(NowMs() - began_ms, 1000u);
  EXPECT_EQ(ReportOf(leader, 5).value().state, cluster::ReplicaReport::State::kDiverged);
  Operate("BALANCE ON");
  AwaitBalanced();
}

SHARDED_TEST(SleepTest, AHungDiskIsNoticedWithoutARequestAndItsInboxesAreBounded) {
  FormFixed();
  AwaitSleep();
  const int leader = LeaderOf(5);
  machine(leader).StallDisk();
  WaitUntil(
      "the replica reports the hang",
      [&] { return ReportOf(leader, 5).value().condition == cluster::Condition::kLogHangs; },
      7 * kSecond);
  EXPECT_NE(LeaderOf(5), leader);
  WaitUntil(
      "frames are dropped", [this] { return hazards["hung-inbox-full"] > 100; }, 60 * kSecond);
  ASSERT_EQ(Ask(kOutsider, "INCR " + KeyIn(5, "n")), "1");
  machine(leader).ResumeDisk();
  AwaitSleep();
  EXPECT_EQ(Ask(leader, "GET " + KeyIn(5, "n")), "\"1\"");
}

// ---- time ---------------------------------------------------------------------------------------

SHARDED_TEST(SleepTest, TheTimeIsLoggedWhenATtlEnds) {
  FormFixed();
  // Many keys without a TTL sort before the one that has it.
  const std::string fill = "for n = 1, 20000 do redis.call('SET', KEYS[1] .. n, 1) end";
  ASSERT_EQ(Connect(0).AskWords({"EVAL", fill, "1", KeyIn(5, "account")}), "nil");
  ASSERT_EQ(Ask(0, "SET " + KeyIn(5, "key") + " 1 EX 10"), "OK");
  const std::uint64_t due_ms = LoggedMsOf(*this, 5) + 9900;
  AwaitSleep();
  const std::uint64_t end = LogEndOf(*this, 5), other_end = LogEndOf(*this, 6);
  WaitUntil(
      "the time is logged", [&] { return LoggedMsOf(*this, 5) >= due_ms; }, 11 * kSecond);
  // Compactions count whole seconds.
  const std::uint64_t woken_second = LoggedMsOf(*this, 5) / 1000;
  WaitUntil(
      "the next second is logged", [&] { return LoggedMsOf(*this, 5) / 1000 > woken_second; },
      4 * kSecond);
  Pass(3000);
  ExpectUndisturbedSleep(3000);
  // A leader that is still awake after a second logs its time once more.
  EXPECT_LE(LogEndOf(*this, 5), end + 4);
  EXPECT_EQ(LogEndOf(*this, 6), other_end);
}

SHARDED_TEST(SleepTest, AnExpiryEventIsPunctual) {
  FormFixed();
  ASSERT_EQ(Ask(0, "CONFIG SET notify-keyspace-events Ex"), "OK");
  RespClient subscriber = Connect(kOutsider);
  ASSERT_THAT(subscriber.Ask("SUBSCRIBE __keyevent@0__:expired"), HasSubstr("subscribe"));
  ASSERT_EQ(Ask(0, "SET " + KeyIn(5, "key") + " 1 EX 10"), "OK");
  const std::uint64_t due_ms = NowMs() + 10'000;
  ExpectUndisturbedSleep(2000);
  EXPECT_THAT(subscriber.Read(), HasSubstr(KeyIn(5, "key")));
  EXPECT_GE(NowMs(), due_ms - 100);
  EXPECT_LE(NowMs(), due_ms + 200);
}

SHARDED_TEST(SleepTest, ATtlRunsOnThroughSleepAFailoverAJumpOfTheClocksAndARestart) {
  FormFixed();
  const std::string key = KeyIn(5, "key");
  ASSERT_EQ(Ask(0, "SET " + key + " 1 EX 1000"), "OK");
  const std::uint64_t set_ms = NowMs();
  const auto expect_ttl = [&] {
    const std::uint64_t used_ms = 1'000'000 - std::stoull(Ask(kOutsider, "PTTL " + key));
    EXPECT_LE(used_ms, (NowMs() - set_ms) * 101 / 100);
    EXPECT_GE(used_ms + 300, NowMs() - set_ms);
  };
  const auto restart_all = [this] {
    for (int i = 0; i < size(); ++i) CutPower(i);
    for (int i = 0; i < size(); ++i) Start(i);
    AwaitSettled();
  };
  ExpectUndisturbedSleep(10'000);
  const int leader = LeaderOf(5);
  Crash(leader);
  expect_ttl();
  Start(leader);

  ExpectUndisturbedSleep(10'000);
  restart_all();
  expect_ttl();

  AwaitSleep();
  for (int i = 0; i < size(); ++i) machine(i).SetClockError(3'600'000);
  Pass(2000);
  EXPECT_FALSE(IsAsleep(5)) << "the leader must steer its time";
  restart_all();
  expect_ttl();
}

SHARDED_TEST(SleepTest, ATimeThatIsALittleBehindCatchesUpInItsSleep) {
  FormFixed();
  AwaitSleep();
  for (int i = 0; i < size(); ++i) machine(i).SetClockError(100);
  const std::uint64_t began_ms = NowMs();
  Pass(3000);
  EXPECT_TRUE(IsAsleep(5));
  const std::uint64_t end = LogEndOf(*this, 5);
  AwaitSleep();
  EXPECT_GE(NowMs() - began_ms, 15'000u) << "the time may run only 0.5% faster";
  // In about one of ten orders of the threads, the leader logs its time twice.
  EXPECT_THAT(LogEndOf(*this, 5) - end, testing::AnyOf(1u, 2u));
  EXPECT_GE(StatusOf(FollowerOf(5), 5).clock_lead_ms, -15);
}

SHARDED_TEST(SleepTest, AnUnconfirmedJobReturnsInAnIdleShard) {
  settings.job_queues = "*queue";
  settings.job_queues_hold = 4 * kSecond;
  FormFixed();
  const std::string queue = KeyIn(5, "queue");
  RespClient lost = Connect(kOutsider), next = Connect(0, 15 * kSecond);
  ASSERT_EQ(lost.Ask("LPUSH " + queue + " job"), "1");
  ASSERT_THAT(lost.Ask("BRPOP " + queue + " 1"), HasSubstr("job"));
  CutPower(kOutsider);
  Start(kOutsider);
  next.Send("BRPOP " + queue + " 0");
  WaitUntil(
      "the shard sleeps", [this] { return IsAsleep(5); }, 6 * kSecond);
  EXPECT_THAT(next.Read(), HasSubstr("job"));
}

}  // namespace
}  // namespace beachdb::cluster_test
