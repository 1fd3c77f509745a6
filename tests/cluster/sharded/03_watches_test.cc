// Checks that EXEC runs exactly if its watched key is unchanged, whatever happens to the shard.
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "tests/cluster/sharded/sharded_cluster.h"

namespace beachdb::cluster_test {
namespace {

// In these commands, {0} stands for the key.
struct FateOfWatchedKey {
  const char* before_watch;
  const char* before_change;
  const char* after_change;
  const char* reply;
  const char* watch = "WATCH {0}";  // The commands of this pipeline share one log entry.
};

constexpr FateOfWatchedKey kFatesOfWatchedKeys[] = {
    {"PING", "PING", "PING", "[1]"},
    {"SET {0} 1", "SET {0}other 1", "SET {0}other 2", "[2]"},
    {"SET {0} 1", "SET {0} 1", "PING", "nil"},
    {"PING", "PING", "SET {0} 1", "nil"},
    {"SET {0} 1", "PING", "DEL {0}", "nil"},
    {"SET {0} 1 PX 2000", "PING", "PING", "nil"},
    {"PING", "SET {0} 1\nDEL {0}\nDEL {0}", "PING", "nil"},
    {"PING", "PING", "SET {0} 1\nDEL {0}\nDEL {0}", "nil"},
    {"PING", "PING", "PING", "[2]", "SET {0} 1\nWATCH {0}"},
    {"PING", "PING", "PING", "nil", "WATCH {0}\nSET {0} 1"},
};

// Opens a watch for each fate on each of the nodes, and checks them after `change`. Their keys are
// in both halves of shard 6, and in the whole database 1, whose home slot is in that shard too.
void ExpectExactWatches(ShardedCluster& sim, const std::vector<int>& nodes,
                        const std::function<void()>& change) {
  struct Watcher {
    RespClient client;
    int database;
    std::string key;
    FateOfWatchedKey fate;
  };
  const auto write = [&](const Watcher& watcher, const char* command) {
    const std::string line = fmt::format(fmt::runtime(command), watcher.key);
    EXPECT_THAT(sim.Ask(nodes[0], fmt::format("SELECT {}\n{}", watcher.database, line)),
                testing::Not(HasSubstr("-")));
  };
  std::vector<Watcher> watchers;
  for (const int node : nodes) {
    // The hash tag of shard 4 must have no effect in the whole database.
    for (const ShardNumber tag : {12u, 13u, 4u}) {
      for (const FateOfWatchedKey& fate : kFatesOfWatchedKeys) {
        watchers.push_back({sim.Connect(node), tag == 4 ? 1 : 0,
                            KeyIn(tag, std::to_string(watchers.size())), fate});
        Watcher& watcher = watchers.back();
        write(watcher, fate.before_watch);
        EXPECT_EQ(watcher.client.Ask(fmt::format("SELECT {}", watcher.database)), "OK");
        EXPECT_THAT(watcher.client.Ask(fmt::format(fmt::runtime(fate.watch), watcher.key)),
                    testing::AnyOf("OK", "OK, OK"));
        write(watcher, fate.before_change);
      }
    }
  }
  change();
  sim.AwaitSettled();
  sim.Pass(2100);  // The keys with a TTL expire.
  for (Watcher& watcher : watchers) {
    write(watcher, watcher.fate.after_change);
    EXPECT_EQ(watcher.client.Ask("MULTI\nINCR " + watcher.key + "\nEXEC"),
              std::string("OK, QUEUED, ") + watcher.fate.reply)
        << watcher.key << " in database " << watcher.database;
  }
}

SHARDED_TEST(ShardedWatchTest, WatchesSurviveTheFirstTwoSplits) {
  Form(3);
  ExpectExactWatches(*this, {Leader(), Follower()}, [this] {
    Shard();
    AwaitBalanced();
  });
}

SHARDED_TEST(ShardedWatchTest, WatchesSurviveASplit) {
  FormFixed();
  ExpectExactWatches(*this, {LeaderOf(6), FollowerOf(6), kOutsider}, [this] { Split(6); });
}

SHARDED_TEST(ShardedWatchTest, WatchesSurviveAMove) {
  FormFixed();
  const int leader = LeaderOf(6);
  ExpectExactWatches(*this, {leader, FollowerOf(6), kOutsider},
                     [&] { Move(6, leader, kOutsider); });
}

SHARDED_TEST(ShardedWatchTest, WatchesSurviveAFailover) {
  FormFixed();
  ExpectExactWatches(*this, {FollowerOf(6), kOutsider}, [this] { Crash(LeaderOf(6)); });
}

// Increments the key with WATCH until `stops` is set, and counts the transactions that have run.
void IncrementWithWatch(RespClient client, const std::string& key, const bool& stops, int& count) {
  while (!stops) {
    ASSERT_EQ(client.Ask("WATCH " + key), "OK");
    const std::string value = client.Ask("GET " + key);
    ASSERT_THAT(value, StartsWith("\""));
    const std::string reply =
        client.Ask(fmt::format("MULTI\nSET {} {}\nEXEC", key, std::stoi(value.substr(1)) + 1));
    ASSERT_THAT(reply, testing::AnyOf("OK, QUEUED, [OK]", "OK, QUEUED, nil"));
    if (!reply.ends_with("nil")) ++count;
  }
}

SHARDED_TEST(ShardedWatchTest, CompetingTransactionsGetNoErrorDuringTheFirstSplits) {
  Form(3);
  const std::string key = KeyIn(6, "counter");
  ASSERT_EQ(Ask(0, "SET " + key + " 0"), "OK");
  bool stops = false;
  int count = 0;
  std::vector<std::unique_ptr<net::Thread>> threads;
  for (const int i : {0, 1, 2})
    threads.push_back(Spawn([&, i] { IncrementWithWatch(Connect(i), key, stops, count); }));
  Shard();
  AwaitRetirement(3);
  stops = true;
  threads.clear();
  EXPECT_GT(count, 10);
  EXPECT_EQ(Ask(0, "GET " + key), fmt::format("\"{}\"", count));
}

// Both commands first delete the hash whose field has expired, and only HSET then writes to it.
SHARDED_TEST(ShardedWatchTest, TheRemovalOfAnExpiredKeyIsNoChangeAndHidesNone) {
  FormFixed();
  const auto watch_expired = [this](const std::string& key) {
    EXPECT_EQ(Ask(0, fmt::format("HSET {0} f 1\nHPEXPIRE {0} 50 FIELDS 1 f", key)), "1, [1]");
    Pass(55);  // The field expires.
    RespClient client = Connect(kOutsider);
    EXPECT_EQ(client.Ask("WATCH " + key), "OK");
    return client;
  };
  const std::string removed = KeyIn(6, "removed"), written = KeyIn(6, "written");
  RespClient unchanged = watch_expired(removed);
  EXPECT_EQ(Ask(0, "HDEL " + removed + " f"), "0");
  RespClient changed = watch_expired(written);
  EXPECT_EQ(Ask(0, "HSET " + written + " f 2"), "1");
  Split(6);
  EXPECT_EQ(unchanged.Ask("MULTI\nDEL " + removed + "\nEXEC"), "OK, QUEUED, [0]");
  EXPECT_EQ(changed.Ask("MULTI\nDEL " + written + "\nEXEC"), "OK, QUEUED, nil");
}

}  // namespace
}  // namespace beachdb::cluster_test
