// Starts the stored clusters of the versions 1 and 2, whose leaders must raise the version before
// they run a turn (invariant 9 of leader_turns.h).
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include <fmt/format.h>

#include "raft_store/entry.h"
#include "raft_store/member_directory.h"
#include "tests/cluster/simulated/sim_cluster.h"
#include "tests/cluster/simulated/stored_clusters.h"
#include "tests/support/test_world.h"

namespace beachdb::cluster_test {
namespace {

using cluster::kOldestVersion;
using cluster::kProtocolVersion;

class OldCluster : public SimCluster {
 public:
  explicit OldCluster(const StoredCluster& stored, std::uint64_t seed = SeedFromEnvironment(1))
      : SimCluster(seed), stored_(stored) {}

  void RunStored(const std::function<void()>& body) {
    Run([&] {
      AddStoredMembers(*this, stored_);
      body();
    });
  }

  void StartAll() {
    for (int i = 0; i < size(); ++i) Start(i);
  }

  // Waits until the leaders of all groups, and all running nodes, have this version.
  void AwaitVersion(std::uint32_t version) {
    for (const ShardNumber group : stored_.groups) {
      WaitUntil(fmt::format("group {} has version {}", group, version), [&] {
        const std::optional<int> leader = FindLeader(group);
        return leader && StatusOf(*leader, group).version == version;
      });
    }
    for (int i = 0; i < size(); ++i) {
      if (!IsRunning(i)) continue;
      WaitUntil("the node has the version", [&] { return StatusOf(i).version == version; });
      EXPECT_EQ((*cluster::ReadNodeIdentity(machine(i).file_system(), "/db"))->version, version);
    }
  }

  // A JSON document is a record of version 3.
  void ExpectService(int via) {
    WaitUntil("the node is ready", [&] { return ServiceOf(via).ready(); });
    ExpectStoredStrings(*this, stored_, via);
    EXPECT_EQ(Ask(via, "JSON.SET new $ 7\nJSON.GET new"), R"(OK, "7")");
  }

 private:
  // Every turn of this build has a date, and no stored one has.
  void OnEntry(int /*i*/, ShardNumber shard, const cluster::LogEntry& entry,
               bool is_first) override {
    if (!is_first) return;
    if (entry.kind == cluster::EntryKind::kMembers) {
      versions_[shard] = cluster::DecodeMembers(*entry.payload)->version;
    } else if (cluster::DecodeEntry(*entry.payload)->date_ms != 0) {
      EXPECT_GE(versions_[shard], kOldestVersion) << "entry " << entry.index << " of " << shard;
    }
  }

  const StoredCluster& stored_;
  std::map<ShardNumber, std::uint32_t> versions_;
};

class StoredVersionTest : public testing::TestWithParam<std::size_t> {
 protected:
  static const StoredCluster& stored() { return ClustersOfOldVersions().at(GetParam()); }
};

TEST_P(StoredVersionTest, AllMembersReachTheNewestVersion) {
  OldCluster sim(stored());
  sim.RunStored([&] {
    sim.StartAll();
    sim.AwaitVersion(kProtocolVersion);
    for (int i = 0; i < sim.size(); ++i) sim.ExpectService(i);
  });
}

TEST_P(StoredVersionTest, AnAbsentMemberDelaysOnlyTheVersionsAfter3) {
  OldCluster sim(stored());
  sim.RunStored([&] {
    for (int i = 1; i < sim.size(); ++i) sim.Start(i);
    sim.AwaitVersion(kOldestVersion);
    sim.ExpectService(1);
    sim.Pass(2000);
    sim.AwaitVersion(kOldestVersion);
    sim.Start(0);
    sim.AwaitVersion(kProtocolVersion);
    sim.ExpectService(0);
  });
}

TEST_P(StoredVersionTest, TheVersionWaitsForSpaceForTheFileNode) {
  OldCluster sim(stored());
  sim.RunStored([&] {
    sim.StartAll();
    for (int i = 0; i < sim.size(); ++i)
      sim.machine(i).faults().Inject({.name = "NODE.new", .code = Code::kNoSpace});
    sim.Pass(5000);
    for (int i = 0; i < sim.size(); ++i) {
      ASSERT_TRUE(sim.IsRunning(i));
      EXPECT_EQ(sim.StatusOf(i).version, stored().version);
    }
    EXPECT_THAT(sim.Ask(sim.Leader(), "BEACH.CLUSTER STATUS"), HasSubstr("NODE.new"));
    for (int i = 0; i < sim.size(); ++i) sim.machine(i).faults().Heal();
    sim.AwaitVersion(kProtocolVersion);
    sim.ExpectService(0);
  });
}

TEST_P(StoredVersionTest, FullDisksEndNoNode) {
  OldCluster sim(stored());
  sim.RunStored([&] {
    sim.StartAll();
    for (int i = 0; i < sim.size(); ++i) sim.machine(i).faults().LimitSpace(0);
    sim.Pass(5000);
    for (int i = 0; i < sim.size(); ++i) sim.machine(i).faults().Heal();
    sim.AwaitVersion(kProtocolVersion);
    sim.Pass(2000);  // The nodes measure and report their free space.
    sim.ExpectService(0);
  });
}

// Each run starts a new copy, and cuts the power of all nodes just before one step of the first
// replacement of a file NODE, or some changes of a disk later.
TEST_P(StoredVersionTest, APowerCutAroundTheEntryLosesNothing) {
  for (const int changes_before_cut : {0, 3, 5, 12, 40}) {
    SCOPED_TRACE(changes_before_cut);
    OldCluster sim(stored(),
                   SeedFromEnvironment(1) + static_cast<std::uint64_t>(changes_before_cut));
    int changes = 0;
    bool is_armed = true;
    sim.RunStored([&] {
      sim.StartAll();
      for (int i = 0; i < sim.size(); ++i) {
        sim.machine(i).faults().BeforeChanges([&, i](const FileCall& call) {
          if (changes > 0 || call.path.ends_with("NODE.new")) ++changes;
          while (is_armed && changes > changes_before_cut && !sim.machine(i).crashed()) sim.Pass(1);
        });
      }
      sim.WaitUntil("the moment has come", [&] { return changes > changes_before_cut; });
      const CutPolicy torn{DataFate::kSectors, NameFate::kPrefix};
      for (int i = 0; i < sim.size(); ++i) sim.CutPower(i, i % 2 == 0 ? torn : CutPolicy());
      is_armed = false;
      sim.StartAll();
      sim.AwaitVersion(kProtocolVersion);
      sim.ExpectService(0);
    });
  }
}

INSTANTIATE_TEST_SUITE_P(Released, StoredVersionTest, testing::Range<std::size_t>(0, 4),
                         [](const auto& test) {
                           std::string name = ClustersOfOldVersions().at(test.param).name;
                           std::ranges::replace(name, '-', '_');
                           return name;
                         });

}  // namespace
}  // namespace beachdb::cluster_test
