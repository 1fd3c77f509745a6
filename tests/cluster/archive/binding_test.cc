// Tests servers whose archive is not mounted, and clusters that run from copies.
#include "archive/binding.h"

#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "archive/segment.h"
#include "objects/forwarding_store.h"
#include "reports/metric_export.h"
#include "tests/cluster/archive/archive_sim.h"
#include "tests/cluster/simulated/scenario_steps.h"

namespace beachdb::cluster_test::binding_test {
namespace {

class NamedStore final : public objects::ForwardingStore {
 public:
  NamedStore(std::unique_ptr<ObjectStore> store, std::string address)
      : ForwardingStore(std::move(store)), address_(std::move(address)) {}
  std::string url() const override { return address_; }

 private:
  const std::string address_;
};

// The archive is a directory. A node that starts while it is in `elsewhere` sees `other` there.
struct ArchiveBindingTest : ArchiveSim {
  ArchiveBindingTest() {
    settings.archive = "/mnt/archive";
    open_store = [this](int i) -> Result<std::unique_ptr<objects::ObjectStore>> {
      auto store = std::make_unique<SimStore>(elsewhere.contains(i) ? other : bucket, machine(i));
      return std::unique_ptr<objects::ObjectStore>(
          std::make_unique<NamedStore>(std::move(store), node(i).settings.archive));
    };
  }

  // Stops a node, and makes its directory look like a copy. The simulated disk has no inodes.
  void Copy(int i) {
    Stop(i);
    FileSystem& fs = machine(i).file_system();
    archive::BindingRecord record = *archive::DecodeBindingRecord(*fs.ReadFile("/db/ARCHIVE", 256));
    ++record.inode;
    ASSERT_TRUE(fs.WriteFileSynced("/db/ARCHIVE", archive::EncodeBindingRecord(record)).ok());
  }
  void StartCopiedCluster() {
    StartCluster();
    WriteSteps(Leader(), 3);
    for (int i = 0; i < 3; ++i) Copy(i);
    original = bucket.Objects();
    for (int i = 0; i < 3; ++i) Start(i);
    AwaitVoters(3);
  }
  bool IsHealthy(int i) { return Ask(i, "BEACH.CLUSTER STATUS").starts_with("\"Healthy"); }
  void AwaitHealthy() {
    for (int i = 0; i < size(); ++i)
      WaitUntil("the cluster is healthy", [&] { return !IsRunning(i) || IsHealthy(i); });
  }

  SimBucket other;
  std::set<int> elsewhere;
  std::map<std::string, std::string> original;
};

#define BINDING_TEST(name)              \
  struct name : ArchiveBindingTest {    \
    void Body();                        \
  };                                    \
  TEST(BindingTest, name) {             \
    name test;                          \
    test.Run([&test] { test.Body(); }); \
  }                                     \
  void name::Body()

BINDING_TEST(AServerWithoutItsVolumeWritesNothingAndLaterLeavesNoGap) {
  StartServer();
  WriteSteps(0, 3);
  CutPower(0);
  elsewhere = {0};
  for (int start = 0; start < 2; ++start) {
    Restart(0);
    WriteSteps(0, 10);
    Pass(10'000);
    EXPECT_THAT(service::StatusJson(ServiceOf(0)),
                testing::AllOf(HasSubstr(R"("messages":["the archive cannot)"),
                               HasSubstr("mount the volume"), HasSubstr(R"("healthy":false)")));
    EXPECT_NE(ArchiveOf(0).oldest_unarchived_ms, 0u);
  }
  EXPECT_THAT(other.Names(), testing::IsEmpty());
  elsewhere.clear();
  Restart(0);
  AwaitArchived(0);
  ExpectOneTimeline(1);
}

BINDING_TEST(AnEmptiedDirectoryWaitsForABaseThatIsForcedAfterTheLoss) {
  StartServer();
  ASSERT_EQ(Ask(0, "BEACH.ARCHIVE BASE FORCE"), "OK");
  WaitUntil("the base exists", [&] { return ArchiveOf(0).bases == 2; });
  for (const std::string& name : bucket.Names()) bucket.Remove(name);
  WriteSteps(0, 3);
  Pass(70'000);
  EXPECT_THAT(Ask(0, "BEACH.ARCHIVE BASE"),
              testing::AllOf(StartsWith("-ERR"), HasSubstr("backup base --force")));
  EXPECT_THAT(Ask(0, "BEACH.ARCHIVE BASE NOW"), StartsWith("-ERR"));
  Pass(10'000);
  EXPECT_TRUE(ArchiveOf(0).is_stopped);
  EXPECT_THAT(bucket.Names(), testing::IsEmpty());
  ASSERT_EQ(Ask(0, "BEACH.ARCHIVE BASE FORCE"), "OK");
  AwaitArchived(0);
  EXPECT_EQ(RestoredSteps(), last_step());
}

BINDING_TEST(AnotherAddressStartsANewArchive) {
  StartServer();
  elsewhere = {0};
  node(0).settings.archive = "/mnt/new";
  Restart(0);
  AwaitRestorable(0);
}

BINDING_TEST(OldAndNewNodesWithoutTheVolumeMakeTheClusterUnhealthy) {
  StartCluster();
  elsewhere = {1, 3};
  Restart(1);
  Start(AddNode());
  AwaitVoters(4);
  TransferTo(*this, 3);
  WriteSteps(3, 5);
  Pass(30'000);
  EXPECT_THAT(other.Names(), testing::IsEmpty());
  EXPECT_EQ(RestoredSteps(), last_step()) << "a node with the volume takes over";
  for (int i = 0; i < 4; ++i) EXPECT_FALSE(IsHealthy(i)) << i;
  elsewhere.clear();
  for (const int i : {1, 3}) Restart(i);
  AwaitHealthy();
}

BINDING_TEST(ACopiedClusterAndItsNewNodesWriteNothingUntilABaseIsForced) {
  StartCopiedCluster();
  Start(AddNode());
  AwaitVoters(4);
  Restart(3);
  AwaitVoters(4);
  TransferTo(*this, 3);
  ASSERT_EQ(Ask(3, "CONFIG SET archive-keep 1h"), "OK");
  WriteSteps(3, 5);
  Pass(15'000);
  EXPECT_THAT(Ask(0, "BEACH.ARCHIVE BASE"), HasSubstr("is a copy"));
  Pass(15'000);
  EXPECT_TRUE(bucket.Objects() == original);
  EXPECT_THAT(Ask(0, "BEACH.CLUSTER STATUS"),
              testing::AllOf(StartsWith("\"Not healthy"), HasSubstr("backup base --force")));

  ASSERT_EQ(Ask(0, "BEACH.ARCHIVE BASE FORCE"), "OK");
  AwaitHealthy();
  for (int i = 0; i < 4; ++i) Stop(i);
  for (int i = 0; i < 4; ++i) Start(i);
  AwaitVoters(4);
  AwaitArchived(Leader());
  EXPECT_EQ(RestoredSteps(), last_step());
  ExpectOneTimeline(1);
}

BINDING_TEST(ACopiedClusterMayUseAnotherPrefixButMayNotReturn) {
  StartCopiedCluster();
  const auto restart_with = [this](const char* address, std::set<int> away) {
    for (int i = 0; i < 3; ++i) Stop(i);
    elsewhere = std::move(away);
    for (int i = 0; i < 3; ++i) {
      node(i).settings.archive = address;
      Start(i);
    }
    AwaitVoters(3);
    WriteSteps(Leader(), 3);
  };
  restart_with("/mnt/staging", {0, 1, 2});
  AwaitRestorable(Leader());
  AwaitHealthy();
  restart_with("/mnt/archive", {});
  Pass(30'000);
  EXPECT_TRUE(bucket.Objects() == original);
}

BINDING_TEST(NodesThatMoveOneByOneOrWereUpgradedNeedNoOperator) {
  StartCluster();
  for (int i = 0; i < 3; ++i) {
    Copy(i);
    Start(i);
    AwaitVoters(3);
    WaitUntil("the node knows the archive", [&] { return ArchiveOf(i).position != 0; });
    AwaitHealthy();
    WriteSteps(Leader(), 3);
    EXPECT_THAT(node(i).logged, testing::Not(HasSubstr("is a copy")));
  }
  // The nodes are the originals now, so the archive may move too.
  for (int i = 0; i < 3; ++i) Stop(i);
  for (int i = 0; i < 3; ++i) {
    node(i).settings.archive = "/mnt/moved";
    Start(i);
  }
  AwaitVoters(3);
  AwaitArchived(Leader());
  for (int i = 0; i < 3; ++i) {
    Stop(i);
    ASSERT_TRUE(machine(i).file_system().RemoveFile("/db/ARCHIVE").ok());
  }
  for (int i = 0; i < 3; ++i) Start(i);
  AwaitVoters(3);
  AwaitArchived(Leader());
  ExpectOneTimeline(1);
}

BINDING_TEST(AReplacedNodeAndARollingUpgradeKeepArchiving) {
  for (int i = 0; i < 3; ++i) node(AddNode()).version = cluster::kStoredFlagsVersion - 1;
  StartCluster();
  for (int i = 0; i < 3; ++i) {
    Stop(i);
    ASSERT_TRUE(machine(i).file_system().RemoveFile("/db/ARCHIVE").ok());
    node(i).version = cluster::kProtocolVersion;
    Start(i);
    AwaitVoters(3);
    TransferTo(*this, i);
    AwaitArchived(i);
    AwaitHealthy();
  }
  WaitUntil("archive-keep is stored", [&] { return !bucket.Names("keep/").empty(); });
  const int added = AddNode();
  Start(added);
  AwaitVoters(4);
  TransferTo(*this, added);
  AwaitArchived(added);
  AwaitHealthy();
  ExpectOneTimeline(1);
}

// The files of a cloned disk have the same inode numbers, so only the archive's head reveals it.
BINDING_TEST(AClusterBehindItsArchiveIsUnhealthyAndCannotShortenTheHistory) {
  StartCluster();
  WriteSteps(Leader(), 3);
  for (int i = 0; i < 3; ++i) Stop(i);
  const archive::LogSurvey log = Survey().at(0);
  const archive::Point head = log.head->last;
  const std::uint64_t time_ms = log.head->last_time_ms;
  bucket.Put(archive::SegmentName(log.description.id, head.position),
             archive::EncodeGap(log.description.id, head, {head.position + 100'000, head.history},
                                time_ms, time_ms)
                 .bytes);
  original = bucket.Objects();
  for (int i = 0; i < 3; ++i) {
    node(i).settings.archive_keep = 3600 * kSecond;
    Start(i);
  }
  AwaitVoters(3);
  Pass(65'000);
  EXPECT_THAT(Ask(Follower(), "BEACH.CLUSTER STATUS"),
              testing::AllOf(StartsWith("\"Not healthy"), HasSubstr("stopped archiving")));
  EXPECT_TRUE(bucket.Objects() == original);
}

BINDING_TEST(TheRecordIsWrittenOnceTheDiskAllowsIt) {
  StartServer();
  Stop(0);
  FileSystem& fs = machine(0).file_system();
  ASSERT_TRUE(fs.WriteFileSynced("/db/ARCHIVE", "the file of another program").ok());
  Start(0);
  AwaitArchived(0);
  EXPECT_THAT(node(0).logged, HasSubstr("move it away"));
  ASSERT_TRUE(machine(0).file_system().RemoveFile("/db/ARCHIVE").ok());
  WaitUntil("the record exists", [&] { return *machine(0).file_system().Exists("/db/ARCHIVE"); });
}

#undef BINDING_TEST

}  // namespace
}  // namespace beachdb::cluster_test::binding_test
