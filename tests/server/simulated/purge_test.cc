// Tests that a shard hides its foreign keys, and that its purge removes exactly those.
#include <atomic>

#include <fmt/format.h>

#include "daemon/purger.h"
#include "service/sharded/ownership.h"
#include "tests/server/simulated/child_shards.h"
#include "tests/server/simulated/collection_checks.h"
#include "types/receipt.h"

namespace beachdb::server_test {
namespace {

// The slot of the tag {b} is in shard 2, and that of {a} in shard 3.
void FillBeforeSplit(SimServer& server) {
  server.Ask("CONFIG SET notify-keyspace-events KEA\nCONFIG SET inline-elements 0");
  std::string commands;
  for (int i = 0; i < 300; ++i) {
    for (const char* tag : {"a", "b"})
      commands += fmt::format("SADD {{{0}}}set{1} x y\nSET {{{0}}}ttl{1} v EX 9999\n", tag, i);
  }
  server.Ask(commands + "SELECT 1\nSADD foreign x\nEXPIRE foreign 9999\nSELECT 2\nSADD own x");
  std::vector<std::string> many = {"MSET"};
  for (int i = 0; i < 5000; ++i) many.insert(many.end(), {fmt::format("{{a}}{}", i), "v"});
  server.Connect().AskWords(many);
}

// Lets a purger run until the shard is purged, or it has sent `steps_max` steps.
void RunPurger(SimServer& server, ChildShards& children, service::Shard& shard, int steps_max) {
  std::atomic<int> steps = 0;
  net::TaskPool pool(server.network, shard.service.logger, {.name = "purge"});
  ASSERT_TRUE(pool.Start().ok());
  server::Purger purger(shard, server.network, pool, [&](const service::PipelineRef& pipeline) {
    children.Run(*pipeline);
    ++steps;
  });
  for (int ms = 0; ms < 2000 && !shard.is_purged && steps < steps_max; ++ms) {
    purger.Tick(server.world.clock().MonotonicNanos());
    server.Pass(1);
  }
}

SIM_TEST(PurgeTest, CountsAndScansAreExactAtEveryStepAndEachStepSurvivesARestart) {
  FillBeforeSplit(*this);
  ChildShards children(*this);
  service::Shard& child = children.shard(2);
  const std::string own_keys = Ask("KEYS {b}*");
  RunPurger(*this, children, child, 1);
  EXPECT_EQ(CountRecords(*child.db.Current(), service::kPurgeKey), 0) << "may_purge is not set";

  child.may_purge = true;
  for (int restarts = 0; restarts < 100 && !child.is_purged; ++restarts) {
    EXPECT_EQ(children.Ask(2, {"dbsize"}), "600");
    EXPECT_EQ(children.Ask(2, {"beach.count"}), "600");
    EXPECT_EQ(children.Ask(2, {"keys", "*"}), own_keys);
    EXPECT_THAT(children.Ask(2, {"randomkey"}), StartsWith("\"{b}"));
    ExpectSoundCollections(*child.db.Current());
    RunPurger(*this, children, child, 1);
  }
  ASSERT_TRUE(child.is_purged);
  const Db& purged = *child.db.Current();
  EXPECT_EQ(CountRecords(purged, "{a}"), 0);
  EXPECT_EQ(CountRecords(purged, "{b}"), 600);
  EXPECT_EQ(CountRecords(purged, service::PrefixOf(1, "")), 0);
  EXPECT_EQ(CountRecords(purged, service::PrefixOf(2, "")), 1);
  EXPECT_EQ(CountRecords(purged, types::kOwnerPrefix), 301);
  EXPECT_EQ(CountRecords(purged, types::kBodyPrefix), 601);
  EXPECT_EQ(CountRecords(purged, service::kExpiryByKeyPrefix), 300);
  EXPECT_EQ(CountRecords(purged, "\xff\xffx"), 300);
  EXPECT_THAT(children.channels, testing::IsEmpty());
}

SIM_TEST(PurgeTest, TheCompactionLeavesNoForeignEntry) {
  FillBeforeSplit(*this);
  ChildShards children(*this);
  service::Shard& child = children.shard(2);
  child.may_purge = true;
  RunPurger(*this, children, child, INT32_MAX);
  ASSERT_TRUE(child.is_purged);
  EXPECT_THAT(*child.db.Current()->History("{a}7"), testing::IsEmpty());

  child.is_purged = child.may_purge = false;
  RunPurger(*this, children, child, 1);
  EXPECT_TRUE(child.is_purged) << "a replica that starts must find that it is purged";
}

SIM_TEST(PurgeTest, OnlyTheOwnerAnnouncesAnExpiredKey) {
  Ask("CONFIG SET notify-keyspace-events Kx\nSET {a} v PX 5000\nSET {b} v PX 5000");
  ChildShards children(*this);
  Pass(6000);
  EXPECT_EQ(children.Ask(2, {"beach.sweep", "expired", "0"}), "OK");
  EXPECT_THAT(children.channels, testing::ElementsAre("__keyspace@0__:{b}"));
  EXPECT_EQ(CountRecords(*children.shard(2).db.Current(), service::kExpiryByKeyPrefix), 0);
}

SIM_TEST(PurgeTest, AStepDeletesNoOwnKeyAndAnOutdatedStepDoesNothing) {
  Ask("MSET {a} 1 {b} 2");
  ChildShards children(*this);
  EXPECT_THAT(children.Ask(2, {"beach.sweep", "purge", "", "z", "{a}", "{b}"}), StartsWith("-ERR"));
  EXPECT_EQ(children.Ask(2, {"beach.sweep", "purge", "x", "z", "{a}"}), "OK");
  EXPECT_EQ(CountRecords(*children.shard(2).db.Current(), "{"), 2);
}

SIM_TEST(PurgeTest, OnlyForeignReceiptsAreDeleted) {
  settings.job_queues = "*";
  CutPower();
  Connect().AskWords({"RPUSH", "{a}", std::string(2u << 20, 'j'), "small"});
  RespClient worker = Connect();
  worker.Ask(
      "RPUSH {b} x\nLPOP {b}\nLPOP {a}\nLPOP {a}\n"
      "SELECT 1\nSADD foreign x\nSPOP foreign\nSELECT 2\nSADD own x\nSPOP own");
  ChildShards children(*this);
  service::Shard& child = children.shard(2);
  ASSERT_EQ(CountRecords(*child.db.Current(), types::kLastReceiptKey), 1 + 5);
  const std::vector<std::string> kept = {std::string(types::kLastReceiptKey),
                                         types::ReceiptKey(0, 1), types::ReceiptKey(2, 5)};
  for (const std::string& key : kept)
    EXPECT_THAT(children.Ask(2, {"beach.sweep", "purge", "", "z", key}), StartsWith("-ERR"));

  child.may_purge = true;
  RunPurger(*this, children, child, INT32_MAX);
  ASSERT_TRUE(child.is_purged);
  EXPECT_EQ(CountRecords(*child.db.Current(), types::kLastReceiptKey), 3);
  for (const std::string& key : kept) EXPECT_TRUE(child.db.Current()->Get(key)->has_value());
}

}  // namespace
}  // namespace beachdb::server_test
