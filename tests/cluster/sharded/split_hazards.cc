#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "tests/cluster/sharded/hazard_scenarios.h"
#include "tests/cluster/sharded/test_load.h"
#include "tests/cluster/simulated/scenario_steps.h"

namespace beachdb::cluster_test {
namespace {

constexpr int kSpectator = ShardedCluster::kOutsider;

// Seals the shard while one of its members is far behind, and kills that member. Returns it. The
// shard then needs a minute to retire, unless that member returns.
int LoseAMemberBeforeItsSeal(ShardedCluster& sim, ShardNumber shard) {
  const int leader = sim.LeaderOf(shard);
  const int lost = sim.FollowerOf(shard), slow = sim.FollowerOf(shard, 1);
  std::vector<RespClient> writers;
  writers.reserve(2);
  while (writers.size() < 2) writers.push_back(sim.Connect(leader));
  sim.AtSeal(shard, [&sim, lost](int /*applier*/) { sim.machine(lost).Kill(); });
  // The delay leaves time between the readiness of the lost member and the seal.
  sim.DelayLink(slow, leader, 100);
  std::optional<RespClient> admin;
  if (shard != kRootShard) {
    admin.emplace(sim.BeginSplit(shard, leader));
    sim.WaitUntil("a member is prepared for the split", [&] {
      return sim.history().IsSealed(shard) ||
             sim.ReportOf(lost, shard).value_or(cluster::ReplicaReport()).is_prepared;
    });
  }
  sim.Block(leader, lost);
  // Each write alone exceeds the log's limit, because the seal may overtake all but the first.
  for (std::size_t n = 0; n < writers.size(); ++n)
    writers[n].SendBytes(RespRequest({"SET", KeyIn(8, "filler"), RandomLetters(288u << 10, n)}));
  if (shard == kRootShard) {
    // The root runs no further write once it is asked to split.
    sim.WaitUntil("a write is committed",
                  [&] { return sim.Ask(leader, "EXISTS " + KeyIn(8, "filler")) == "1"; });
    admin.emplace(sim.BeginSplit(shard, leader));
  }
  sim.AwaitSeal(shard);
  sim.Crash(lost);
  sim.DelayLink(slow, leader, 0);
  sim.ResetLinks(leader, lost);
  sim.Heal();
  for (RespClient& writer : writers) EXPECT_EQ(writer.Read(), "OK");
  return lost;
}

// Starts the node, and counts `hazard` if it installs a snapshot of the shard.
void StartAndCountSnapshot(ShardedCluster& sim, int i, ShardNumber shard, const char* hazard) {
  sim.node(i).on_log = [&sim, shard, hazard](std::string_view line) {
    const std::size_t at = line.find("installed a snapshot of the data");
    if (at != std::string_view::npos && ShardNamedIn(line.substr(0, at)) == shard)
      ++sim.hazards[hazard];
  };
  sim.Start(i);
  sim.AwaitSettled();
  ExpectSampleEverywhere(sim);
}

// Leaves no free space on the members for two seconds, as if another program took all of it.
// Returns whether an operation on a disk has failed.
bool KeepDisksFull(ShardedCluster& sim) {
  std::uint64_t failures = 0;
  for (int i = 0; i < 3; ++i) {
    sim.node(i).may_fail = true;
    failures -= sim.machine(i).faults().FaultCount();
  }
  for (const std::uint64_t until_ms = sim.NowMs() + 2000; sim.NowMs() < until_ms; sim.Pass(1)) {
    for (int i = 0; i < 3; ++i) sim.machine(i).faults().LimitSpace(0);
  }
  for (int i = 0; i < 3; ++i) failures += sim.machine(i).faults().FaultCount();
  return failures > 0;
}

void FreeDisksAndCheck(ShardedCluster& sim) {
  for (int i = 0; i < 3; ++i) sim.machine(i).faults().LimitSpace(1ULL << 40);
  for (int i = 0; i < 3; ++i) {
    if (const std::optional<Error>& error = sim.node(i).error) {
      EXPECT_EQ(error->code(), Code::kNoSpace) << error->ToString();
      sim.Start(i);
    }
    sim.node(i).may_fail = false;
  }
  sim.AwaitSettled();
  ExpectSampleEverywhere(sim);
}

bool IsAnyPurging(ShardedCluster& sim, ShardNumber shard) {
  return sim.IsPurging(0, shard) || sim.IsPurging(1, shard) || sim.IsPurging(2, shard);
}

// Splits shard 4, and returns as soon as the purge of shard 8 has begun, or else is over.
void BeginAPurge(ShardedCluster& sim) {
  sim.FormFixed();
  WriteSample(sim, 0, 50'000);
  const RespClient admin = sim.BeginSplit(4, 0);
  sim.WaitUntil("the purge begins", [&] {
    return IsAnyPurging(sim, 8) || sim.ReportOf(0, 8).value_or(cluster::ReplicaReport()).is_purged;
  });
}

}  // namespace

void ChangeTheRootAroundItsSeal(ShardedCluster& sim) {
  sim.Form(3);
  WriteSample(sim, 0);
  sim.GrowTo(4);
  // The root stays sealed while this node has not seen the seal.
  int absent = 0;
  sim.AtSeal(kRootShard, [&](int applier) { sim.machine(absent = applier == 1 ? 2 : 1).Kill(); });
  const RespClient admin = sim.BeginSplit(kRootShard, 0);
  sim.AwaitSeal(kRootShard);
  sim.Crash(absent);
  sim.Start(sim.AddNode());
  sim.Pass(1500);
  EXPECT_EQ(sim.StatusOf(sim.Leader()).members.size(), 4u);
  sim.Start(absent);
  sim.AwaitVoters(5);
  sim.AwaitBalanced();
  ExpectSampleEverywhere(sim);
}

void MoveAroundASeal(ShardedCluster& sim) {
  sim.FormFixed();
  WriteSample(sim, 0);
  RespClient late = sim.Connect(1);
  sim.Move(4, 0, kSpectator);
  const RespClient admin = sim.BeginSplit(4, 2);
  sim.AwaitSeal(4);
  if (!sim.history().IsRetired(4)) ++sim.hazards["move-after-seal"];
  EXPECT_THAT(late.Ask("BEACH.CLUSTER " + ShardedCluster::MoveRequest(4, 1, 0)), StartsWith("-"));
  sim.AwaitSettled();
  for (const ShardNumber child : {8, 9})
    EXPECT_THAT(sim.MembersOf(child), testing::ElementsAre(1, 2, kSpectator));
  ExpectSampleEverywhere(sim);
}

// 03_sessions_test.cc covers the usual cases. Here the waits end while the shard is splitting.
void SealWatchesAndBlockedCommands(ShardedCluster& sim) {
  sim.FormFixed();
  const int leader = sim.LeaderOf(4);
  const std::string list = KeyIn(9, "list"), watched = KeyIn(9, "watched");
  RespClient near = sim.Connect(leader), far = sim.Connect(kSpectator);
  RespClient watcher = sim.Connect(kSpectator), writer = sim.Connect(sim.FollowerOf(4));
  near.Send("BLPOP " + list + " 0");
  far.Send("BLPOP " + list + " 0");
  EXPECT_EQ(watcher.Ask("WATCH " + watched + "\nMULTI\nINCR " + watched), "OK, OK, QUEUED");
  sim.AtSeal(4, [&](int /*applier*/) {
    ++sim.hazards["watch-meets-seal"];
    if (sim.ServiceOf(kSpectator).blocked_clients > 0) ++sim.hazards["wait-meets-seal"];
  });
  sim.Pass(100);
  const RespClient admin = sim.BeginSplit(4, leader);
  sim.AwaitSeal(4);
  EXPECT_EQ(writer.Ask("SET " + watched + " 5\nRPUSH " + list + " a b c"), "OK, 3");
  EXPECT_EQ(watcher.Ask("EXEC"), "nil");
  EXPECT_THAT((std::set{near.Read(), far.Read()}),
              testing::ElementsAre(HasSubstr("\"a\"]"), HasSubstr("\"b\"]")));
  EXPECT_EQ(writer.Ask("LRANGE " + list + " 0 -1\nGET " + watched), R"(["c"], "5")");
}

// The follower learns of the seal late, so the barriers of its reads pass only after the seal.
// Other reads have passed their barriers, and wait for an entry that shows that a key has expired.
void SealReadsAfterTheirBarriers(ShardedCluster& sim) {
  sim.FormFixed();
  const int leader = sim.LeaderOf(4), follower = sim.FollowerOf(4);
  const std::string key = KeyIn(9, "counter"), lease = KeyIn(9, "lease");
  sim.machine(follower).SetSyncTime(30 * kMillisecond);
  sim.DelayLink(leader, follower, 20);
  std::uint64_t acknowledged = std::stoull(sim.Ask(leader, "INCR " + key));
  const auto is_over = [&, until_ms = sim.NowMs() + 30'000] {
    return sim.history().IsRetired(4) || sim.NowMs() > until_ms;
  };
  std::vector<std::unique_ptr<net::Thread>> readers;
  for (; readers.size() < 6; sim.Pass(4)) {
    readers.push_back(sim.Spawn([&] {
      for (RespClient client = sim.Connect(follower); !is_over(); sim.Pass(1)) {
        ASSERT_THAT(client.Ask("GET " + lease), testing::AnyOf("nil", "\"1\""));
        const std::uint64_t before = acknowledged;
        const std::string reply = client.Ask("GET " + key);
        ASSERT_THAT(reply, StartsWith("\""));
        ASSERT_GE(std::stoull(reply.substr(1)), before) << "a stale read at " << sim.NowMs();
      }
    }));
  }
  const RespClient admin = sim.BeginSplit(4, leader);
  for (RespClient writer = sim.Connect(leader); !is_over(); ++acknowledged) {
    sim.Pass(10);
    ASSERT_EQ(writer.Ask(fmt::format("INCR {}\nSET {} 1 PX 1", key, lease)),
              std::to_string(acknowledged + 1) + ", OK");
  }
  sim.machine(follower).SetSyncTime(kMillisecond);
  sim.DelayLink(leader, follower, 0);
}

void SealForwardsWithLostMessages(ShardedCluster& sim) {
  sim.FormFixed();
  const int leader = sim.LeaderOf(4);
  const std::string answered = KeyIn(8, "answered"), unheard = KeyIn(9, "unheard");
  RespClient first = sim.Connect(kSpectator), second = sim.Connect(kSpectator);
  sim.Block(leader, kSpectator);
  first.Send("INCR " + answered);
  sim.Pass(20);
  EXPECT_EQ(sim.Ask(leader, "GET " + answered), "\"1\"");
  sim.Block(kSpectator, leader);
  second.Send("INCR " + unheard);
  const RespClient admin = sim.BeginSplit(4, leader);
  sim.AwaitSeal(4);
  if (!first.HasReply()) ++sim.hazards["lost-reply-meets-seal"];
  sim.ResetLinks(leader, kSpectator);
  sim.Heal();
  EXPECT_EQ(first.Read(), "1");
  EXPECT_EQ(second.Read(), "1");
  sim.AwaitSettled();
  EXPECT_EQ(first.Ask("MGET " + answered + " " + unheard), R"(["1" "1"])");
}

void InstallASealedParent(ShardedCluster& sim) {
  sim.FormFixed();
  WriteSample(sim, 0);
  const int lost = LoseAMemberBeforeItsSeal(sim, 4);
  sim.Pass(4000);  // The other members drop their logs.
  StartAndCountSnapshot(sim, lost, 4, "snapshot-of-sealed-parent");
}

void InstallTheEmptiedRoot(ShardedCluster& sim) {
  sim.Form(3);
  WriteSample(sim, 0);
  const int lost = LoseAMemberBeforeItsSeal(sim, kRootShard);
  sim.AwaitRetirement(kRootShard);
  sim.Pass(4000);
  StartAndCountSnapshot(sim, lost, kRootShard, "snapshot-of-emptied-root");
}

void ReturnAfterTwoSplits(ShardedCluster& sim) {
  sim.FormFixed();
  WriteSample(sim, 0);
  sim.Stop(kSpectator);
  const int lost = LoseAMemberBeforeItsSeal(sim, 4);
  sim.AwaitRetirement(4);
  const int second = sim.FollowerOf(8);
  sim.Crash(second);
  sim.WaitUntil("shard 8 has lost its leader", [&] { return !sim.FindLeader(8); });
  EXPECT_THAT(sim.DirectoriesOf(lost), testing::Not(testing::Contains(8)));
  sim.Start(lost);
  EXPECT_NE(sim.LeaderOf(8), lost);
  ++sim.hazards["vote-of-empty-replica"];
  sim.Start(second);
  sim.AwaitSettled();

  const RespClient admin = sim.BeginSplit(8, lost);
  sim.AwaitRetirement(8);
  sim.Start(kSpectator);
  ++sim.hazards["return-after-two-splits"];
  ExpectSampleEverywhere(sim);
}

void ExpireForeignCollections(ShardedCluster& sim) {
  constexpr int kCollections = 150;
  sim.FormFixed();
  EXPECT_EQ(sim.Ask(0, "CONFIG SET notify-keyspace-events Egx"), "OK");
  const std::string script = fmt::format(
      "for n = 1, {} do redis.call('SADD', KEYS[1] .. n, 'a', 'b', 'c') "
      "redis.call('PEXPIRE', KEYS[1] .. n, 200 + 20 * n) end",
      kCollections);
  EXPECT_EQ(sim.Connect(0).AskWords({"EVAL", script, "1", KeyIn(9, "set")}), "nil");
  sim.Pass(100);
  RespClient listener = sim.Connect(kSpectator, 5 * kSecond);
  EXPECT_THAT(listener.Ask("PSUBSCRIBE __keyevent@0__:*"), HasSubstr("psubscribe"));
  const RespClient admin = sim.BeginSplit(4, 0);
  std::set<std::string> events;
  while (events.size() < kCollections) {
    const std::string event = listener.Read();
    ASSERT_THAT(event, HasSubstr(":expired\"")) << "after " << events.size() << " events";
    ASSERT_TRUE(events.insert(event).second) << "this event came twice: " << event;
    if (IsAnyPurging(sim, 8)) ++sim.hazards["expiry-during-purge"];
  }
  sim.AwaitSettled();
  EXPECT_FALSE(listener.HasReply()) << listener.Read();
}

void FillDisksAtTheSeal(ShardedCluster& sim) {
  sim.FormFixed();
  WriteSample(sim, 0, 50'000);
  sim.AtSeal(4, [&sim](int /*applier*/) {
    for (int i = 0; i < 3; ++i) {
      sim.node(i).may_fail = true;
      sim.machine(i).faults().LimitSpace(0);
      // The other program must get the space of the ballast before the children do.
      sim.machine(i).SetSyncTime(5 * kMillisecond);
    }
  });
  const RespClient admin = sim.BeginSplit(4, 0);
  sim.AwaitSeal(4);
  if (KeepDisksFull(sim) && !sim.history().IsRetired(4)) ++sim.hazards["full-disk-after-seal"];
  FreeDisksAndCheck(sim);
}

void FillDisksDuringAPurge(ShardedCluster& sim) {
  BeginAPurge(sim);
  const bool is_purging = IsAnyPurging(sim, 8);
  if (KeepDisksFull(sim) && is_purging) ++sim.hazards["full-disk-during-purge"];
  FreeDisksAndCheck(sim);
}

// The free space is below the sum of the replicas' reserves, so clients may only delete.
void PurgeWithLittleSpace(ShardedCluster& sim) {
  BeginAPurge(sim);
  if (IsAnyPurging(sim, 8)) ++sim.hazards["low-space-during-purge"];
  for (int i = 0; i < 3; ++i) sim.machine(i).faults().LimitSpace(1u << 20);
  sim.ExpectConsistentShards();
  FreeDisksAndCheck(sim);
}

}  // namespace beachdb::cluster_test
