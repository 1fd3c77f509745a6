// Checks that a damaged node with auto-rejoin replaces itself, and when it must not.
#include <cstdint>
#include <string>
#include <vector>

#include "server_base/data_directory.h"
#include "tests/cluster/simulated/auto_cluster.h"
#include "tests/cluster/simulated/scenario_steps.h"

namespace beachdb::cluster_test {
namespace {

void FormWithData(AutoCluster& sim, int count) {
  sim.settings.cluster_size = static_cast<std::uint64_t>(count);
  sim.AddMachines(count, Naming::kOneName);
  sim.StartAll();
  sim.Settle();
  WriteBeyondTheLog(sim, "key");
}

std::vector<std::string> OldCopiesOn(AutoCluster& sim, int i) {
  std::vector<std::string> names = sim.NamesIn(i);
  std::erase_if(names, [](const std::string& name) { return !name.starts_with("old-"); });
  return names;
}

void CrashAndRuinLog(AutoCluster& sim, int i) {
  sim.Crash(i);
  for (const std::string& name : sim.NamesIn(i, "/db/raft")) {
    if (name.ends_with(".raft")) sim.machine(i).disk().SetContents("/db/raft/" + name, "garbage");
  }
}

void DamageAndVerify(AutoCluster& sim, int i) {
  EXPECT_EQ(sim.Ask(i, "EXISTS key0\nBEACH.FLUSH\nBEACH.COMPACT"), "1, OK, OK");
  DamageTables(sim, i);
  EXPECT_THAT(sim.Ask(i, "BEACH.VERIFY"), HasSubstr(".sst"));
}

void ExpectRejoin(AutoCluster& sim, int i, const std::string& old_id) {
  sim.WaitUntil("the node has a new ID", [&] {
    sim.Supervise();
    return sim.StatusOf(i).self != 0 && sim.IdOf(i) != old_id;
  });
  sim.Settle();
  EXPECT_THAT(OldCopiesOn(sim, i), testing::ElementsAre("old-" + old_id));
  ExpectEqualReplicas(sim, sim.size());
  EXPECT_EQ(sim.Ask(i, "EXISTS key0 key15"), "2");
}

void CopyWholeTree(FileSystem& fs, const std::string& from, const std::string& to) {
  if (*fs.KindOf(from) != NameKind::kDirectory) {
    ASSERT_TRUE(fs.WriteFileSynced(to, *fs.ReadFile(from, 1u << 30)).ok());
    return;
  }
  ASSERT_TRUE(fs.CreateDirectory(to).ok());
  const std::vector<std::string> names = *fs.List(from);
  const std::string source = from + "/", target = to + "/";
  for (const std::string& name : names) CopyWholeTree(fs, source + name, target + name);
}

AUTO_CLUSTER_TEST(AutoRejoinTest, DamageAtTheStartNeedsNoRestartAndOneCopyIsKept) {
  FormWithData(*this, 3);
  for (const bool ruins_log : {true, false}) {
    const std::string old_id = IdOf(1);
    if (ruins_log) {
      CrashAndRuinLog(*this, 1);
    } else {
      const std::string current = ShardOf(1).db.path() + "/CURRENT";
      Crash(1);
      machine(1).disk().SetContents(current, "garbage");
    }
    Start(1);
    WaitUntil("the node has rejoined without a supervisor", [&] { return IsSettled(); });
    ExpectRejoin(*this, 1, old_id);
  }
}

AUTO_CLUSTER_TEST(AutoRejoinTest, ALeaderWithADamagedTableOrDivergedDataRejoins) {
  FormWithData(*this, 3);
  int leader = Leader();
  std::string old_id = IdOf(leader);
  DamageAndVerify(*this, leader);
  ExpectRejoin(*this, leader, old_id);

  leader = Leader();
  old_id = IdOf(leader);
  ASSERT_TRUE(ShardOf(leader).db.Current()->Put("key1", "wrong").ok());
  EXPECT_THAT(Ask(Follower(), "BEACH.CLUSTER COMPARE"), HasSubstr("the replicas differ"));
  ExpectRejoin(*this, leader, old_id);
}

AUTO_CLUSTER_TEST(AutoRejoinTest, AnOldCopyOfTheDirectoryRejoins) {
  FormWithData(*this, 3);
  const int i = Follower();
  const std::string old_id = IdOf(i);
  FileSystem& fs = machine(i).disk();
  Stop(i);
  CopyWholeTree(fs, "/db", "/copy");
  Start(i);
  EXPECT_EQ(Ask(i, "SET a 1\nGET a"), "OK, \"1\"");
  Settle();
  Stop(i);
  ASSERT_TRUE(RemoveTree(fs, "/db").ok() && fs.Rename("/copy", "/db").ok());
  Start(i);
  ExpectRejoin(*this, i, old_id);
}

AUTO_CLUSTER_TEST(AutoRejoinTest, ANodeKeepsItsDataUntilTheOthersHaveAQuorum) {
  FormWithData(*this, 3);
  const std::string old_id = IdOf(1);
  Crash(2);
  CrashAndRuinLog(*this, 1);
  Start(1);
  Pass(3000);
  AwaitStatus(1, "no leader among them answers");
  EXPECT_THAT(Ask(1, "GET key0"), StartsWith("-TRYAGAIN this node has a damaged file"));
  Restart(1);
  EXPECT_THAT(OldCopiesOn(*this, 1), testing::IsEmpty());
  Start(2);
  ExpectRejoin(*this, 1, old_id);
}

AUTO_CLUSTER_TEST(AutoRejoinTest, TwoDamagedNodesOfThreeKeepTheirDataAndTheirVotes) {
  FormWithData(*this, 3);
  const int leader = Leader(), one = Follower(0), other = Follower(1);
  for (const int i : {one, other}) {
    EXPECT_EQ(Ask(i, "EXISTS key0\nBEACH.FLUSH\nBEACH.COMPACT"), "1, OK, OK");
    DamageTables(*this, i);
  }
  RespClient first = Connect(one), second = Connect(other);
  first.Send("BEACH.VERIFY");
  second.Send("BEACH.VERIFY");
  for (const int i : {one, other}) AwaitStatus(i, "only 1 other voters are known to be intact");
  for (int round = 0; round < 3; ++round) {
    Pass(1000);
    EXPECT_EQ(Ask(leader, "SET a 1"), "OK");
  }
  EXPECT_TRUE(IsRunning(one) && IsRunning(other));
}

AUTO_CLUSTER_TEST(AutoRejoinTest, TwoDamagedNodesOfFiveBothRejoin) {
  FormWithData(*this, 5);
  for (const int i : {0, 1}) CrashAndRuinLog(*this, i);
  StartAll();
  Settle();
  EXPECT_EQ(Ask(0, "EXISTS key0 key15"), "2");
}

AUTO_CLUSTER_TEST(AutoRejoinTest, TheOldCopyIsRemovedIfTheDiskIsTight) {
  FormWithData(*this, 3);
  CrashAndRuinLog(*this, 1);
  machine(1).faults().LimitSpace(100u << 20);
  Start(1);
  Settle();
  EXPECT_THAT(OldCopiesOn(*this, 1), testing::IsEmpty());
}

}  // namespace
}  // namespace beachdb::cluster_test
