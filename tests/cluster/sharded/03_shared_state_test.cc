// Checks that all shards get the same functions and stored options.
#include <set>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "service/auth/users.h"
#include "tests/cluster/sharded/sharded_cluster.h"

namespace beachdb::cluster_test::shared_state_test {
namespace {

using testing::ElementsAre;
using testing::SizeIs;

std::string Load(const std::string& option, int version) {
  return fmt::format(
      R"(FUNCTION LOAD {} "#!lua name=shop\nredis.register_function('v', function() return {} end) ")",
      option, version);
}

// Returns the different results of the library's function on the shards.
std::set<std::string> Versions(ShardedCluster& sim, int via) {
  std::set<std::string> versions;
  for (const ShardNumber shard : sim.Leaves())
    versions.insert(sim.Ask(via, "FCALL v 1 " + TagIn(shard)));
  return versions;
}

void AwaitVersion(ShardedCluster& sim, int via, const std::string& version) {
  sim.WaitUntil("all shards run version " + version,
                [&] { return Versions(sim, via) == std::set{version}; });
}

// Returns the different values of job-queues. The databases 0 to 3 are in the shards 4 to 7.
std::set<std::string> Queues(ShardedCluster& sim, int via) {
  std::set<std::string> values;
  for (int database = 0; database < 4; ++database)
    values.insert(sim.Ask(via, fmt::format("SELECT {}\nCONFIG GET job-queues", database)));
  return values;
}

void Lead(ShardedCluster& sim, ShardNumber shard, int node) {
  if (sim.LeaderOf(shard) != node)
    sim.Operate(fmt::format("TRANSFER {} SHARD {}", sim.IdOf(node), shard));
}

SHARDED_TEST(SharedStateTest, ConcurrentChangesHaveOneOrderOnAllShards) {
  FormFixed();
  Lead(*this, 4, 0);
  Lead(*this, 7, 1);
  // Each request reaches its own node's shard first.
  DelayLink(0, 1, 20);
  DelayLink(1, 0, 20);
  RespClient first = Connect(0), second = Connect(1);
  const auto race = [&](const std::string& one, const std::string& other) {
    first.Send(one);
    second.Send(other);
    return std::set{first.Read(), second.Read()};
  };
  EXPECT_THAT(race(Load("", 1), Load("", 1)),
              ElementsAre("\"shop\"", "-ERR Library 'shop' already exists"));
  EXPECT_THAT(race(Load("REPLACE", 2), Load("REPLACE", 3)), ElementsAre("\"shop\""));
  EXPECT_THAT(Versions(*this, 2), ElementsAre(testing::AnyOf("2", "3")));
  EXPECT_THAT(race("CONFIG SET job-queues *a", "CONFIG SET job-queues *b"), ElementsAre("OK"));
  EXPECT_THAT(Queues(*this, 2), SizeIs(1));
  for (const char* removal : {"FUNCTION DELETE shop", "FUNCTION FLUSH"}) {
    EXPECT_THAT(race(removal, Load("REPLACE", 4)), ElementsAre("\"shop\"", "OK"));
    EXPECT_THAT(Versions(*this, 2), SizeIs(1));
  }
}

SHARDED_TEST(SharedStateTest, AChangeReachesAllShardsAlthoughItsSenderDies) {
  FormFixed();
  for (int version = 1; version <= 2; ++version) {
    for (const ShardNumber shard : Leaves()) Lead(*this, shard, shard == 4 ? 0 : 1);
    Pass(1000);
    RespClient loader = Connect(kOutsider), setter = Connect(kOutsider);
    Block(kOutsider, 1);
    const std::uint64_t changes = ServiceOf(0).shard_view()->RouteOf(0).replica->shared_changes;
    loader.Send(Load("REPLACE", version));
    setter.Send(fmt::format("CONFIG SET job-queues *q{}", version));
    WaitUntil("the first shard has both changes", [&] {
      return ServiceOf(0).shard_view()->RouteOf(0).replica->shared_changes == changes + 2;
    });
    Crash(kOutsider);
    if (version == 2) Crash(0);  // The next leader must do the work.
    Heal();
    AwaitVersion(*this, 2, std::to_string(version));
    EXPECT_THAT(Queues(*this, 2), ElementsAre(HasSubstr(fmt::format("q{}", version))));
    Start(kOutsider);
    if (version == 2) Start(0);
    AwaitSettled();
  }
}

SHARDED_TEST(SharedStateTest, EachReplyCoversAllShardsWhileTheySplit) {
  FormFixed();
  int version = 0;
  for (const ShardNumber shard : {4u, 7u}) {
    const RespClient splitter = BeginSplit(shard, 0);
    const std::size_t shards = Leaves().size();
    WaitUntil("the shard has split", [&] {
      const bool has_split = Leaves().size() > shards;
      EXPECT_EQ(Ask(kOutsider, Load("REPLACE", ++version)), "\"shop\"");
      EXPECT_THAT(Versions(*this, 1), ElementsAre(std::to_string(version)));
      return has_split;
    });
    AwaitSettled();
  }
}

SHARDED_TEST(SharedStateTest, ShardsAgreeAfterARecoveryHasLostChangesOfTheFirst) {
  FormFixed();
  GrowTo(5);
  for (const ShardNumber shard : {5u, 6u, 7u}) {
    Move(shard, 1, kOutsider);
    Move(shard, 2, 4);
  }
  EXPECT_EQ(Ask(0, Load("", 1)), "\"shop\"");
  AwaitSettled();
  Stop(0);
  EXPECT_EQ(Ask(4, Load("REPLACE", 2) + "\nCONFIG SET job-queues *lost"), "\"shop\", OK");
  const std::vector<std::string> lost = {IdOf(1), IdOf(2)};
  CutPower(1);
  CutPower(2);
  Start(0);
  Leader();
  for (const std::string& id : lost) Operate("REMOVE " + id + " FORCE");
  Stop(0);
  RecoverShardsOn(0, {4});
  Start(0);
  AwaitVersion(*this, 4, "1");
  EXPECT_THAT(Queues(*this, 4), SizeIs(1));
  AwaitSettled();
  Lead(*this, 7, FollowerOf(7));
  EXPECT_THAT(Queues(*this, 4), SizeIs(1)) << "a follower must forget the lost option too";
  EXPECT_EQ(Ask(4, Load("REPLACE", 3)), "\"shop\"");
  EXPECT_THAT(Versions(*this, 4), ElementsAre("3"));
}

SHARDED_TEST(SharedStateTest, LargeLibrariesTakeSeveralRoundsAndHaveALimit) {
  settings.max_request_size = 2u << 20;
  Form(1);
  Shard();
  AwaitSettled();
  for (const ShardNumber shard : {2u, 3u}) Split(shard);
  const auto load = [this](const std::string& name) {
    const std::string text =
        fmt::format("#!lua name={0}\nredis.register_function('{0}', function() return 1 end) --{1}",
                    name, std::string(600'000, 'x'));
    return Connect(0).AskWords({"FUNCTION", "LOAD", text});
  };
  EXPECT_EQ(load("v"), "\"v\"");
  EXPECT_THAT(Versions(*this, 0), ElementsAre("1"));
  EXPECT_THAT(load("w"), HasSubstr("half of max-request-size"));
  EXPECT_EQ(Ask(0, "FUNCTION DELETE v"), "OK");
  EXPECT_EQ(load("w"), "\"w\"");
}

SHARDED_TEST(EveryMasterTest, EachCommandThatClusterClientsRepeatSucceedsOnEveryMaster) {
  for (int i = 0; i <= kOutsider; ++i) node(AddNode()).settings.redis_cluster_port = Port(i) + 1000;
  FormFixed();
  std::vector<RespClient> masters;
  for (int i = 0; i < kOutsider; ++i) {
    Lead(*this, static_cast<ShardNumber>(4 + i), i);
    masters.emplace_back(clients, Port(i) + 1000);
  }
  for (RespClient& master : masters) EXPECT_EQ(master.Ask(Load("", 1)), "\"shop\"");
  EXPECT_THAT(masters[1].Ask(Load("", 2)), HasSubstr("already exists"));
  EXPECT_THAT(Ask(1, Load("", 1)), HasSubstr("already exists")) << "the main port is one server";
  const std::string dump = Ask(0, "FUNCTION DUMP");
  const std::vector<std::string> restore = {"FUNCTION", "RESTORE", dump.substr(1, dump.size() - 2)};
  for (RespClient& master : masters) EXPECT_EQ(master.Ask(Load("REPLACE", 2)), "\"shop\"");
  EXPECT_THAT(masters[1].AskWords(restore), HasSubstr("already exists"));
  for (RespClient& master : masters) EXPECT_EQ(master.Ask("FUNCTION DELETE shop"), "OK");
  EXPECT_THAT(Versions(*this, 0), ElementsAre("-ERR Function not found"));
  EXPECT_THAT(Ask(1, "FUNCTION DELETE shop"), HasSubstr("not found"));
  for (RespClient& master : masters) master.SendBytes(RespRequest(restore));
  for (RespClient& master : masters) EXPECT_EQ(master.Read(), "OK");
  EXPECT_THAT(Versions(*this, 0), ElementsAre("1"));

  const std::vector<const char*> others[] = {
      {"FUNCTION LIST", "FUNCTION STATS", "FUNCTION DUMP", "FUNCTION FLUSH"},
      {"SCRIPT LOAD return", "SCRIPT EXISTS 0", "SCRIPT FLUSH", "FLUSHDB", "FLUSHALL"},
      {"CONFIG SET notify-keyspace-events KEA", "CONFIG SET timeout 0", "CONFIG RESETSTAT"},
      {"KEYS *", "SCAN 0", "DBSIZE", "RANDOMKEY", "PING", "INFO", "WAIT 0 0", "WAITAOF 0 0 0"},
      {"SAVE", "BGSAVE", "SLOWLOG RESET", "LATENCY RESET", "PUBSUB CHANNELS", "UNWATCH"}};
  for (const std::vector<const char*>& lines : others) {
    for (const char* line : lines) {
      for (RespClient& master : masters)
        EXPECT_THAT(master.Ask(line), testing::ContainsRegex("^[^-(]")) << line;
    }
  }
}

SHARDED_TEST(EveryMasterTest, OnlyAnAdminChangesLibrariesOnTheClusterPort) {
  node(AddNode()).settings.redis_cluster_port = Port(0) + 1000;
  Form(1);
  Shard();
  AwaitSettled();
  EXPECT_EQ(Ask(0, Load("", 1)), "\"shop\"");
  node(0).access.users = {{"shop", *service::HashPassword("secret", 2), {""}, {""}}};
  Restart(0);
  AwaitSettled();
  RespClient client(clients, Port(0) + 1000);
  EXPECT_EQ(client.Ask("AUTH shop secret"), "OK");
  for (const std::string& line :
       std::vector<std::string>{Load("", 1), "FUNCTION DELETE shop", "FUNCTION FLUSH"})
    EXPECT_THAT(client.Ask(line),
                StartsWith("-NOPERM User shop has no permissions to run the 'function|"));
}

}  // namespace
}  // namespace beachdb::cluster_test::shared_state_test
