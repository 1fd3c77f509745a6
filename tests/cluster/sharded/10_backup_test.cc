// Backs up a sharded cluster while a client writes, and restores it onto other nodes.
#include <algorithm>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "archive/shard_logs.h"
#include "replication/shards/replica.h"
#include "tests/cluster/sharded/backup_cluster.h"
#include "tests/cluster/sharded/test_load.h"

namespace beachdb::cluster_test {
namespace {

using testing::IsEmpty;

BACKUP_TEST(ShardedBackupTest, EachBackupIsAPrefixOfTheWrites) {
  FormFixed();
  // The leaders get the requests of the backup at different times.
  for (int i = 0; i < 3; ++i) {
    Operate(fmt::format("TRANSFER {} SHARD {}", PeerAddress(i), 4 + i));
    DelayLink(kOutsider, i, 40 * static_cast<std::uint64_t>(i));
  }
  {
    const Writer writer(*this, 0);
    for (const int via : {kOutsider, 1, kOutsider, 0}) {
      Pass(70);
      BackUp(via);
    }
  }
  EXPECT_LT(longest_pause_ms, 300u);
  ExpectPrefixes();
  EXPECT_THAT(Verify(), IsEmpty());
}

// The old leader of shard 4 answers the hold, and does not know yet that its successor has written.
BACKUP_TEST(ShardedBackupTest, ALeaderThatWasReplacedDoesNotConfirmItsHold) {
  settings.election_timeout = kSecond;
  FormFixed();
  Operate("TRANSFER " + PeerAddress(1));
  Operate(fmt::format("TRANSFER {} SHARD 4", PeerAddress(0)));
  AwaitSettled();
  Pass(2000);  // A replica begins at most one transfer in two election timeouts.
  Write(1, 9);
  Pass(20);
  DelayLink(kOutsider, 0, 200);
  DelayLink(1, 0, 800);
  DelayLink(2, 0, 800);
  const auto backup = Spawn([this] { BackUp(kOutsider); });
  // An operator's request would depend on the reports that these links delay.
  const cluster::ShardStep step{cluster::ShardStep::What::kTransfer, 4, StatusOf(1).self,
                                ReportOf(0, 4)->revision};
  VisitReplicas(0, [&step](service::Shard& replica) {
    if (replica.number == 4) dynamic_cast<cluster::Replica&>(replica.log).Request(step);
  });
  WaitUntil("node 1 leads shard 4", [this] { return StatusOf(1, 4).role == Role::kLeader; });
  Write(1, 16);
  ASSERT_EQ(StatusOf(0, 4).role, Role::kLeader);
  WaitUntil("the backup is complete", [this] { return !backups.empty(); });
  for (int i = 1; i <= kOutsider; ++i) DelayLink(i, 0, 0);
  ExpectPrefixes();
  EXPECT_GT(hazards["leader-change-in-hold"], 0u);
}

BACKUP_TEST(ShardedBackupTest, ABackupOutlastsTheCrashOfALeader) {
  FormFixed();
  Operate(fmt::format("TRANSFER {} SHARD 5", PeerAddress(2)));
  DelayLink(kOutsider, 2, 100);
  {
    const Writer writer(*this, 0);
    const auto backup = Spawn([this] { BackUp(kOutsider); });
    Pass(150);  // The other leaders now hold their shards.
    Crash(2);
  }
  EXPECT_LT(longest_pause_ms, 1500u);
  Start(2);
  ExpectPrefixes();
}

BACKUP_TEST(ShardedBackupTest, TheLeadersResumeIfTheNodeThatAskedIsLost) {
  FormFixed();
  for (int i = 0; i < 3; ++i) DelayLink(i, kOutsider, 100);
  {
    const Writer writer(*this, 0);
    RespClient client = Connect(kOutsider);
    client.Send("BEACH.BACKUP /backups");
    Pass(170);
    CutPower(kOutsider);
    Pass(1200);
  }
  EXPECT_THAT(longest_pause_ms, testing::AllOf(testing::Gt(500u), testing::Lt(1000u)));
  EXPECT_THAT(Ask(0, "BEACH.BACKUP /backups"), HasSubstr("is making a backup"));
  EXPECT_THAT(bucket.Names(), IsEmpty());
  WaitUntil("the leaders have removed their checkpoints", [this] {
    return std::ranges::none_of(Leaves(), [this](ShardNumber shard) {
      return *machine(LeaderOf(shard)).disk().Exists(DirectoryOfShard(shard) + "/backup.tmp");
    });
  });
  BackUp(0);
  ExpectPrefixes();
}

BACKUP_TEST(ShardedBackupTest, BackupsContinueThroughASplitAndAMoveAndArePruned) {
  FormFixed();
  {
    const Writer writer(*this, 1);
    BackUp(2);
    for (const std::string& request :
         {std::string("SPLIT 5"), MoveRequest(6, LeaderOf(6), kOutsider)}) {
      bool is_done = false;
      const auto change = Spawn([&] {
        Operate(request, 0);
        is_done = true;
      });
      for (int n = 0; n < 4 && !is_done; ++n) BackUp(2);
    }
    BackUp(kOutsider);
  }
  ExpectPrefixes();

  const archive::LogId parent = archive::LogOfShard(Survey().front().description.id.timeline, 5);
  EXPECT_THAT(bucket.Names(archive::LogFolder(parent)), testing::Not(IsEmpty()));
  EXPECT_EQ(Prune(1).ToString(), "ok");
  EXPECT_THAT(bucket.Names(archive::LogFolder(parent)), IsEmpty());
  for (const archive::LogSurvey& log : Survey()) EXPECT_EQ(log.bases.size(), 1u);
  backups = {backups.back()};
  ExpectPrefixes();
  EXPECT_THAT(Verify(), IsEmpty());
}

BACKUP_TEST(ShardedBackupTest, NoPartPassesForABackup) {
  FormFixed();
  Write(0, 8);
  EXPECT_THAT(Ask(0, "BEACH.BACKUP backups"), HasSubstr("absolute path"));
  EXPECT_THAT(Ask(0, "BEACH.BACKUP /db"), HasSubstr("neither empty"));
  bucket.SetOutage(StoreOutage::kFull);
  EXPECT_THAT(Ask(0, "BEACH.BACKUP /backups"), testing::AllOf(StartsWith("-"), HasSubstr("shard")));
  bucket.SetOutage(StoreOutage::kNone);
  Operate(fmt::format("TRANSFER {} SHARD 7", PeerAddress(2)));
  Operate(fmt::format("TRANSFER {} SHARD 4", PeerAddress(1)));
  without_shared_store = 2;
  EXPECT_THAT(Ask(0, "BEACH.BACKUP /backups"), HasSubstr("a directory that all nodes share"));
  EXPECT_THAT(Verify(), testing::ElementsAre(HasSubstr("nothing can be restored")));

  without_shared_store.reset();
  BackUp(0);
  EXPECT_THAT(Verify(), IsEmpty());
  const archive::LogId log = archive::LogOfShard(Survey().front().description.id.timeline, 7);
  ASSERT_TRUE(bucket.Remove(bucket.Names(archive::BasesFolder(log)).back()));
  EXPECT_THAT(Verify(), testing::Contains(HasSubstr("backup 1 lacks shard 7")));
  EXPECT_THAT(Prune(1).ToString(), HasSubstr("nothing is removed"));
}

// Leaves two backups of four shards in the bucket. They have the sample, and 11 and 21 writes.
void MakeTwoBackups(SimBucket& bucket) {
  BackupCluster old(bucket);
  old.RunChecked([&old] {
    old.FormFixed();
    WriteSample(old, 0);
    old.Write(0, 11);
    old.BackUp(0);
    old.Write(0, 10);
    old.BackUp(0);
  });
}

TEST(ShardedRestoreTest, ThreeNodesAreRestoredAsOneOrFour) {
  SimBucket bucket;
  MakeTwoBackups(bucket);
  RestoredCluster one(bucket);
  one.Run([&one] {
    one.Start(one.AddPart(1, 1, {.base = 1}));
    one.AwaitReplicas(0, 1);
    EXPECT_EQ(one.WritesOn(0), 11u);
    ExpectSample(one, 0);
    one.WaitUntil("a restored shard has the newest version",
                  [&one] { return one.StatusOf(0, 7).version == cluster::kProtocolVersion; });
    // The Helm chart restores one node, and starts all nodes in the mode auto.
    one.Stop(0);
    for (int i = 1; i < 3; ++i) one.AddNode();
    for (int i = 0; i < 3; ++i) {
      one.node(i).settings.cluster = service::kClusterAuto;
      one.node(i).settings.cluster_peers += SimCluster::PeerAddress(i);
      one.Start(i);
    }
    one.AwaitReplicas(2, 3);
    ExpectSampleEverywhere(one);
  });
  RestoredCluster four(bucket);
  four.Run([&four] {
    for (std::uint32_t part = 1; part <= 4; ++part) four.AddPart(part, 4);
    for (int i = 3; i >= 0; --i) four.Start(i);
    four.AwaitReplicas(3, 3);
    four.CutPower(1);
    EXPECT_EQ(four.WritesOn(3), 21u);
    ExpectSampleEverywhere(four);
    EXPECT_THAT(four.Ask(2, "BEACH.BACKUP /backups"), HasSubstr(R"("id":3,)"));
  });
}

TEST(ShardedRestoreTest, AShardTakesNoWriteBeforeASecondNodeHasIt) {
  SimBucket bucket;
  MakeTwoBackups(bucket);
  for (const std::uint32_t parts : {1u, 2u}) {
    RestoredCluster sim(bucket);
    sim.Run([&] {
      for (std::uint32_t part = 1; part <= parts; ++part) sim.AddPart(part, parts);
      if (parts == 1) sim.AddNode();
      for (int start = 0; start < 2; ++start) {
        if (start > 0) sim.CutPower(0);
        sim.Start(0);
        sim.WaitUntil(
            "shard 4 serves reads", [&] { return sim.Ask(0, "EXISTS " + KeyIn(4, "new")) == "0"; },
            60 * kSecond);
        EXPECT_THAT(sim.Ask(0, "SET " + KeyIn(4, "new") + " 1"), HasSubstr("a second node"));
      }
      sim.Start(1);
      EXPECT_EQ(sim.Ask(0, "SET " + KeyIn(4, "new") + " 1"), "OK") << "The write waits.";
      sim.AwaitReplicas(0, 2);
      EXPECT_EQ(sim.WritesOn(0), 21u);
      sim.WaitUntil("the marker is gone",
                    [&] { return !sim.machine(0).disk().Has("/db/restored.alone"); });
    });
  }
}

TEST(ShardedRestoreTest, AnInterruptedPartKeepsTheTablesOfItsShards) {
  SimBucket bucket;
  MakeTwoBackups(bucket);
  RestoredCluster sim(bucket);
  sim.Run([&] {
    const int node = sim.AddNode();
    const auto objects = bucket.Objects();
    const auto is_of_last_shard = [](const std::string& name) {
      return name.find("-7/pieces/") != std::string::npos;
    };
    for (const auto& [name, bytes] : objects) {
      if (is_of_last_shard(name)) bucket.Remove(name);
    }
    ASSERT_FALSE(sim.TryToRestore(node, {}, {}).ok());
    for (const auto& [name, bytes] : objects) {
      if (is_of_last_shard(name)) bucket.Put(name, bytes);
    }
    const std::uint64_t repeated = sim.TryToRestore(node, {}, {}).value().total.bytes;
    sim.Start(node);
    sim.AwaitReplicas(node, 1);
    EXPECT_EQ(sim.WritesOn(node), 21u);
    EXPECT_LT(repeated, sim.TryToRestore(sim.AddNode(), {}, {}).value().total.bytes);
  });
}

TEST(ShardedRestoreTest, APartHasOneOwnerAndOneState) {
  SimBucket bucket;
  MakeTwoBackups(bucket);
  RestoredCluster sim(bucket);
  sim.Run([&sim] {
    for (const std::uint32_t part : {1u, 2u, 2u}) sim.AddPart(part, 2);
    const int spare = sim.AddNode();
    const auto refusal = [&](const archive::PartChoice& choice, std::uint64_t backup) {
      const Result<archive::PartReport> report = sim.TryToRestore(spare, choice, {.base = backup});
      return report.ok() ? "ok" : report.error().message();
    };
    EXPECT_THAT(refusal({2, 2, sim.cluster_id}, 1), HasSubstr("from another state"));
    EXPECT_THAT(refusal({2, 3, sim.cluster_id}, 2), HasSubstr("another number of parts"));
    EXPECT_THAT(refusal({2, 2}, 2), HasSubstr("--cluster-id"));
    EXPECT_THAT(refusal({1, 5}, 2), HasSubstr("at most 4 parts"));

    for (int i = 2; i >= 0; --i) sim.Start(i);
    sim.AwaitReplicas(0, 3);
    const auto has_lost = [&sim](int i) {
      return sim.node(i).logged.find("has started the same part") != std::string::npos;
    };
    EXPECT_NE(has_lost(1), has_lost(2));
    for (int i = 0; i < 3; ++i) {
      EXPECT_EQ(*sim.machine(i).disk().Exists("/db/restored-shards"), has_lost(i));
      EXPECT_EQ(sim.WritesOn(i), 21u);
    }
  });
}

TEST(ShardedRestoreTest, PartsThatStartWithClusterAutoWaitForTheFirstPart) {
  SimBucket bucket;
  BackupCluster old(bucket);
  old.RunChecked([&old] {
    old.FormFixed();
    old.Write(0, 8);
    old.BackUp(0);
  });
  RestoredCluster sim(bucket);
  sim.Run([&] {
    for (std::uint32_t part = 1; part <= 4; ++part) sim.AddPart(part, 4);
    // Three nodes without the root see only each other, as those of a cluster that has no data do.
    for (int i = 1; i < 4; ++i) {
      service::Settings& settings = sim.node(i).settings;
      settings.cluster = service::kClusterAuto;
      settings.cluster_size = 3;
      settings.cluster_peers = SimCluster::PeerAddress(1) + " " + SimCluster::PeerAddress(2) + " " +
                               SimCluster::PeerAddress(3);
      sim.Start(i);
    }
    sim.Pass(8000);
    sim.Start(0);
    for (int i = 1; i < 4; ++i) {
      sim.node(i).settings.cluster_peers += " " + SimCluster::PeerAddress(0);
      sim.Restart(i);
    }
    sim.AwaitReplicas(0, 3);
    EXPECT_EQ(sim.WritesOn(0), 8u);
  });
}

TEST(ShardedRestoreTest, TheOpenReceiptsOfEachShardReturnOnce) {
  SimBucket bucket;
  BackupCluster old(bucket);
  old.RunChecked([&old] {
    old.settings.job_queues = "*q";
    old.settings.job_queues_trust_close = 0;
    old.FormFixed();
    for (const ShardNumber shard : {4u, 7u}) {
      EXPECT_EQ(old.Ask(0, fmt::format("RPUSH {0} job\nLPOP {0}", KeyIn(shard, "q"))),
                R"(1, "job")");
    }
    old.Split(4);
    old.BackUp(0);
  });
  RestoredCluster one(bucket);
  one.Run([&one] {
    one.Start(one.AddPart(1, 1));
    one.AwaitReplicas(0, 1);
    const std::string counts =
        fmt::format("BEACH.STORED RECEIPTS\nLLEN {}\nLLEN {}", KeyIn(4, "q"), KeyIn(7, "q"));
    EXPECT_EQ(one.Ask(0, counts), "2, 0, 0");
    one.Pass(25'000);
    EXPECT_EQ(one.Ask(0, counts), "0, 1, 1");
  });
}

}  // namespace
}  // namespace beachdb::cluster_test
