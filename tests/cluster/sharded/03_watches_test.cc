// Checks that EXEC runs exactly if its watched key is unchanged, whatever happens to the shard.
#include <cstdint>
#include <functional>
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
};

constexpr FateOfWatchedKey kFatesOfWatchedKeys[] = {
    {"PING", "PING", "PING", "[1]"},
    {"SET {0} 1", "SET {0}other 1", "SET {0}other 2", "[2]"},
    {"SET {0} 1", "SET {0} 1", "PING", "nil"},
    {"PING", "PING", "SET {0} 1", "nil"},
    {"SET {0} 1", "PING", "DEL {0}", "nil"},
    {"SET {0} 1 PX 2000", "PING", "PING", "nil"},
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
        EXPECT_EQ(
            watcher.client.Ask(fmt::format("SELECT {}\nWATCH {}", watcher.database, watcher.key)),
            "OK, OK");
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

}  // namespace
}  // namespace beachdb::cluster_test
