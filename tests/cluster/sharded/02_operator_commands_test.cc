// Checks that the operator's requests for a Raft group reach every shard.
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "base/random.h"
#include "tests/cluster/sharded/sharded_cluster.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::cluster_test {
namespace {

SHARDED_TEST(ShardOperatorTest, CompareFindsADifferenceInAnyShard) {
  FormFixed();
  const std::string key = KeyIn(6, "a");
  EXPECT_EQ(Ask(0, "SET " + key + " 1"), "OK");
  // The comparison needs several tasks to reach that key.
  std::vector<std::string> earlier = {"MSET"};
  const std::string tag = TagIn(6);
  for (int i = 0; i < 2500; ++i) earlier.insert(earlier.end(), {tag + std::to_string(i), "v"});
  EXPECT_EQ(Connect(0).AskWords(earlier), "OK");
  for (const int via : {0, kOutsider}) {
    const std::string reply = TryToOperate("COMPARE", via);
    EXPECT_THAT(reply, testing::AllOf(StartsWith("\"Shard"), HasSubstr("3 of 3 replicas")));
    for (const ShardNumber shard : Leaves())
      EXPECT_THAT(reply, testing::ContainsRegex(fmt::format(" {}[:,] ", shard)));
  }
  for (const char* wrong : {"COMPARE 6", "COMPARE SHARD 3", "COMPARE SHARD x", "STEP-TIME 6"})
    EXPECT_THAT(TryToOperate(wrong), StartsWith("-ERR")) << wrong;

  VisitReplicas(FollowerOf(6), [&](service::Shard& replica) {
    if (replica.number != 6) return;
    EXPECT_TRUE(replica.db.Current()->Put(key, "wrong").ok());
  });
  EXPECT_THAT(TryToOperate("COMPARE SHARD 5", kOutsider), StartsWith("\"Shard 5: 3 of 3"));
  EXPECT_THAT(TryToOperate("COMPARE", kOutsider),
              HasSubstr("1 of 4 shards did not succeed; shard 6: the replicas differ"));
  WaitFor("the replica is replaced", [&] {
    Pass(1000);
    const std::string reply = TryToOperate("COMPARE SHARD 6", kOutsider);
    return reply.starts_with("\"Shard 6: 3 of 3") ? std::string() : reply;
  });
}

SHARDED_TEST(ShardOperatorTest, TransferChangesTheLeadersThatItNames) {
  FormFixed();
  const auto leaders = [&] {
    std::map<ShardNumber, int> of_shard = {{kRootShard, Leader()}};
    for (const ShardNumber shard : Leaves()) of_shard[shard] = LeaderOf(shard);
    return of_shard;
  };
  Operate("TRANSFER " + PeerAddress(1), kOutsider);
  std::map<ShardNumber, int> expected = {{kRootShard, 1}, {4, 1}, {5, 1}, {6, 1}, {7, 1}};
  EXPECT_EQ(leaders(), expected);

  Operate(fmt::format("TRANSFER {} SHARD 5", PeerAddress(2)));
  expected[5] = 2;
  EXPECT_EQ(leaders(), expected);
  EXPECT_THAT(TryToOperate(fmt::format("TRANSFER {} SHARD 5", PeerAddress(kOutsider))),
              HasSubstr("there is no shard 5 in which"));
  EXPECT_THAT(TryToOperate("TRANSFER SHARD 3"), HasSubstr("there is no shard 3"));
  Operate(fmt::format("TRANSFER {} SHARD 1", PeerAddress(kOutsider)));
  expected[kRootShard] = kOutsider;
  EXPECT_EQ(leaders(), expected);

  Operate("TRANSFER");
  for (const auto& [shard, leader] : leaders()) EXPECT_NE(leader, expected[shard]) << shard;
}

SHARDED_TEST(ShardOperatorTest, StepTimeStepsTheTimeOfEveryShard) {
  constexpr std::int64_t kStepMs = 86'400'000;
  FormFixed();
  for (const std::string& tag : TagsOfShards(4))
    EXPECT_EQ(Ask(0, "SET " + tag + " 1 EX 1000"), "OK");
  for (int i = 0; i < size(); ++i) machine(i).SetClockError(kStepMs);
  Pass(2000);
  EXPECT_THAT(TryToOperate("STEP-TIME", kOutsider),
              testing::AllOf(HasSubstr("4 of 4 shards did not succeed"), HasSubstr("end early")));
  EXPECT_EQ(Ask(0, "BEACH.COUNT"), "4");
  EXPECT_THAT(Ask(kOutsider, "BEACH.CLUSTER STATUS"), HasSubstr("behind the system clocks"));
  Operate("STEP-TIME FORCE", kOutsider);
  EXPECT_EQ(Ask(kOutsider, "BEACH.COUNT"), "0");
  Pass(2000);
  EXPECT_THAT(Ask(kOutsider, "BEACH.CLUSTER STATUS"),
              testing::AllOf(StartsWith("\"Healthy"), testing::Not(HasSubstr("system clocks"))));
}

SHARDED_TEST(ShardOperatorTest, StatusAdvisesToRemoveALostNode) {
  FormFixed();
  const std::string id = IdOf(2);
  Crash(2);
  std::string status;
  WaitUntil("the status reports the silent node", [&] {
    status = Ask(0, "BEACH.CLUSTER STATUS");
    return status.find("has been silent") != std::string::npos;
  });
  EXPECT_THAT(status, HasSubstr("join and run `beach cluster remove " + id + "`"));
  EXPECT_THAT(status, testing::Not(HasSubstr("`beach cluster replace")));
  Start(2);
}

SHARDED_TEST(ShardOperatorTest, ReceiptsWithTheSameNumberAreToldApartByTheirQueues) {
  settings.job_queues = "*q";
  settings.job_queues_hold = 600 * kSecond;
  settings.job_queues_trust_close = 0;
  FormFixed();
  for (const ShardNumber shard : {4u, 4u, 7u})
    Ask(0, fmt::format("RPUSH {0} job{1}\nLPOP {0}", KeyIn(shard, "q"), shard));
  const auto has = [](ShardNumber shard, int number) {
    return HasSubstr(fmt::format(R"("queue" "{}" "number" {})", KeyIn(shard, "q"), number));
  };
  EXPECT_THAT(Ask(kOutsider, "BEACH.RECEIPTS LIST COUNT 1"),
              AllOf(StartsWith(R"(["2")"), has(4, 1), has(7, 1), Not(has(4, 2))));
  Split(4);
  EXPECT_THAT(Ask(1, "BEACH.RECEIPTS LIST CURSOR 2"),
              AllOf(StartsWith(R"(["0")"), has(4, 2), Not(has(7, 1))));
  const std::string receipt = fmt::format("0 {} 1", KeyIn(7, "q"));
  EXPECT_EQ(Ask(kOutsider, "BEACH.RECEIPTS SHOW " + receipt), R"(["job7"])");
  EXPECT_EQ(Ask(kOutsider, "BEACH.RECEIPTS DROP " + receipt), "1");
  EXPECT_EQ(Ask(FollowerOf(7), "BEACH.RECEIPTS DROP " + receipt), "0");
  EXPECT_THAT(Ask(2, "BEACH.RECEIPTS LIST"), AllOf(has(4, 1), has(4, 2), Not(has(7, 1))));
}

// Follows the cursor of BEACH.RECEIPTS LIST to its end, and returns the queues of all pages. Each
// page is read from another node.
std::vector<std::string> QueuesOfAllReceiptPages(ShardedCluster& sim, const std::string& options) {
  const auto text_from = [](const std::string& page, std::size_t begin) {
    return page.substr(begin, page.find('"', begin) - begin);
  };
  const std::string label = R"("queue" ")";
  std::vector<std::string> queues;
  std::string cursor = "0";
  for (int pages = 0; pages < 200; ++pages) {
    const std::string page = sim.Ask(
        pages % sim.size(), fmt::format("BEACH.RECEIPTS LIST CURSOR {} {}", cursor, options));
    for (auto at = page.find(label); at != std::string::npos; at = page.find(label, at + 1))
      queues.push_back(text_from(page, at + label.size()));
    cursor = text_from(page, 2);
    if (cursor == "0") return queues;
  }
  ADD_FAILURE() << "the list does not end; its cursor is " << cursor;
  return queues;
}

// Leaves one receipt for each of many new queues, and returns the queues of databases 0 and 1. The
// shards get different gaps in their numbers. Large jobs make a shard end its page before COUNT.
std::map<int, std::vector<std::string>> LeaveRandomReceipts(ShardedCluster& sim, Random& random) {
  std::map<int, std::vector<std::string>> queues;
  const std::uint64_t rotation = random.Uniform(4);
  for (const ShardNumber shard : sim.Leaves()) {
    // The first jobs are all confirmed, so that the shards' lists begin at different numbers.
    const std::uint64_t confirmed = (shard + rotation) % 4 * 4;
    for (std::uint64_t n = 0, end = confirmed + 6 + random.Uniform(8); n < end; ++n) {
      const int database = random.OneIn(6) ? 1 : 0;
      const std::string queue = KeyIn(shard, fmt::format("{}q", n));
      const std::string job(n >= confirmed && random.OneIn(8) ? 700'000 : 1, 'j');
      RespClient worker = sim.Connect(0);
      worker.Ask(fmt::format("SELECT {}", database));
      EXPECT_EQ(worker.AskWords({"RPUSH", queue, job}), "1");
      worker.Ask("LPOP " + queue);
      if (n < confirmed || random.OneIn(4)) {
        worker.Ask("QUIT");
      } else {
        queues[database].push_back(queue);
      }
    }
  }
  sim.WaitUntil("the receipts of the workers that have quit are deleted", [&] {
    return sim.Ask(0, "BEACH.STORED RECEIPTS") ==
           std::to_string(queues[0].size() + queues[1].size());
  });
  return queues;
}

TEST(ShardOperatorTest, PagesOfAnySizeListEachReceiptOnce) {
  using testing::UnorderedElementsAreArray;
  for (CampaignSeeds seeds(2); const auto seed = seeds.Next();) {
    SCOPED_TRACE(fmt::format("BEACHDB_SEED={}", *seed));
    ShardedCluster sim(*seed);
    sim.settings.raft_log_size = 64u << 20;  // The large jobs must not leave a follower behind.
    sim.settings.job_queues = "*q";
    sim.settings.job_queues_hold = 600 * kSecond;
    sim.settings.job_queues_trust_close = 0;
    sim.RunChecked([&] {
      sim.FormFixed();
      Random random(*seed);
      std::map<int, std::vector<std::string>> queues = LeaveRandomReceipts(sim, random);
      std::vector<std::string> all = queues[0];
      all.insert(all.end(), queues[1].begin(), queues[1].end());
      for (const int count : {1, 2, 3, 5, 8, 100}) {
        SCOPED_TRACE(fmt::format("COUNT {}", count));
        const auto list = [&](const std::string& filter) {
          return QueuesOfAllReceiptPages(sim, fmt::format("COUNT {} {}", count, filter));
        };
        EXPECT_THAT(list(""), UnorderedElementsAreArray(all));
        EXPECT_THAT(list(fmt::format("DB {}", count % 2)),
                    UnorderedElementsAreArray(queues[count % 2]));
        const std::string& queue = all[random.Uniform(all.size())];
        EXPECT_THAT(list("QUEUE " + queue), testing::ElementsAre(queue));
      }
    });
    ASSERT_FALSE(HasFailure());
  }
}

CLUSTER_TEST(ReceiptOperatorTest, AFollowerDropsAReceiptOrSaysThatTheOutcomeIsUnknown) {
  settings.job_queues = "key:q";
  settings.job_queues_hold = 600 * kSecond;
  settings.job_queues_trust_close = 0;
  Form(3);
  Pass(2000);
  Ask(0, "RPUSH q a b\nLPOP q\nLPOP q");
  EXPECT_EQ(Ask(1, "BEACH.RECEIPTS SHOW 0 q 1\nBEACH.RECEIPTS DROP 0 q 1"), R"(["a"], 1)");
  EXPECT_THAT(Ask(2, "BEACH.RECEIPTS LIST"), StartsWith(R"(["0" [["db" 0 "queue" "q" "number" 2)"));
  Block(0, 1);
  // With job-queues, a closed connection stands for UNKNOWN.
  EXPECT_EQ(Ask(1, "BEACH.RECEIPTS DROP 0 q 2"), "(closed)");
  Heal();
  EXPECT_EQ(Ask(0, "BEACH.RECEIPTS LIST"), R"(["0" []])");
}

}  // namespace
}  // namespace beachdb::cluster_test
