// Cuts the power of one node at each operation that changes its disk during a split or a move. A
// move includes the creation of an empty replica on one node, and a deletion on another.
//
// The ordinary suite tries a sample of the operations. BEACHDB_SHARD_CUTS=all tries all of them,
// and BEACHDB_SHARD_CUTS=n only the nth.
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <vector>

#include "base/random.h"
#include "tests/cluster/sharded/sharded_cluster.h"
#include "tests/cluster/sharded/test_load.h"
#include "tests/cluster/simulated/random_faults.h"
#include "tests/support/sample_size.h"

namespace beachdb::cluster_test {
namespace {

enum class CutVictim : std::uint8_t { kLeader, kFollower, kNewMember };
enum class CutChange : std::uint8_t { kTurningOn, kSplit, kMove };

// In a move, the victim gives up its replica, unless it is the new member.
class ShardCutRun : public ShardedCluster {
 public:
  ShardCutRun(CutChange change, CutVictim victim, std::uint64_t skip)
      : ShardedCluster(SeedFromEnvironment(1)), change_(change), random_(skip + world.Seed()) {
    RunChecked([&] { Body(victim, skip); });
  }

  bool has_cut() const { return has_cut_; }
  std::uint64_t operations() const { return operations_; }

 private:
  void Body(CutVictim role, std::uint64_t skip) {
    change_ == CutChange::kTurningOn ? Form(3) : FormFixed();
    WriteSample(*this, 0);
    const ShardNumber shard = change_ == CutChange::kTurningOn ? kRootShard : 4;
    const int source = role == CutVictim::kLeader ? LeaderOf(shard) : FollowerOf(shard);
    const int victim = role == CutVictim::kNewMember ? kOutsider : source;
    const int witness = FollowerOf(shard, 1);
    std::string request = shard == kRootShard ? "SHARD 0" : "SPLIT 4";
    if (change_ == CutChange::kMove) request = MoveRequest(4, source, kOutsider);

    FaultFileSystem& disk = machine(victim).faults();
    const std::uint64_t before = CountCutOperations(disk);
    const FaultFileSystem::FaultId fault = Arm(victim, skip);
    bool is_done = false;
    auto supervisor = Spawn([&] {
      WaitUntil(
          "the power is cut", [&] { return has_cut_ || is_done; }, 300 * kSecond);
      if (has_cut_) Start(victim);
    });
    // The request may fail because of the cut, but it must succeed when it is repeated.
    WaitFor("the change is done", [&] {
      const std::string reply = TryToOperate(request, witness);
      if (change_ != CutChange::kMove) return history().IsSealed(shard) ? "" : reply;
      const std::vector<int> members = MembersOf(4);
      return members.size() == 3 && members.back() == kOutsider ? "" : reply;
    });
    AwaitSettled();
    disk.Remove(fault);
    operations_ = CountCutOperations(disk) - before;
    is_done = true;
    supervisor.reset();
    AwaitSettled();
    ExpectSample(*this, victim);
  }

  static std::vector<FileOp> CutOperations() {
    using enum FileOp;
    return {kWrite,         kSync,   kAllocate, kTruncate, kCreateDirectory,
            kSyncDirectory, kRename, kRemove,   kLink};
  }

  static std::uint64_t CountCutOperations(const FaultFileSystem& disk) {
    std::uint64_t count = 0;
    for (const FileOp op : CutOperations()) count += disk.Count(op);
    return count;
  }

  FaultFileSystem::FaultId Arm(int victim, std::uint64_t skip) {
    const auto cut = [this, victim](const FileCall& call) {
      const CutPolicy policy = DrawCutPolicy(random_);
      Note("cutting the power (" + policy.ToString() + ") before: " + call.ToString() + " in " +
           call.path);
      machine(victim).CutPower(policy);
      node(victim).must_end = has_cut_ = true;
    };
    return machine(victim).faults().Inject(
        {.ops = CutOperations(), .skip = skip, .times = 1, .then = cut});
  }

  const CutChange change_;
  Random random_;
  bool has_cut_ = false;
  std::uint64_t operations_ = 0;
};

// All runs of a test have the same seed, so they are equal up to their cuts.
void CutAtEachOperation(CutChange change, CutVictim victim) {
  constexpr std::uint64_t kSample = SampleSize(5, 2);
  const char* const variable = std::getenv("BEACHDB_SHARD_CUTS");
  const std::string selection = variable != nullptr ? variable : "";
  if (!selection.empty() && selection != "all") {
    EXPECT_TRUE(ShardCutRun(change, victim, std::stoull(selection)).has_cut());
    return;
  }
  const std::uint64_t operations = ShardCutRun(change, victim, Fault::kAlways).operations();
  const std::uint64_t stride = selection == "all" ? 1 : operations / kSample + 1;
  std::uint64_t cuts = 0;
  for (std::uint64_t skip = stride / 2; skip < operations && !testing::Test::HasFailure();
       skip += stride) {
    std::printf("BEACHDB_SHARD_CUTS=%lu, of %lu operations\n", skip, operations);
    std::fflush(stdout);
    cuts += ShardCutRun(change, victim, skip).has_cut() ? 1 : 0;
  }
  EXPECT_GT(cuts, 0u);
  std::printf("PROOF shard_power_cuts cuts=%lu\n", cuts);
}

TEST(ShardPowerCutTest, TheLeaderOfTheRootWhileItSplits) {
  CutAtEachOperation(CutChange::kTurningOn, CutVictim::kLeader);
}
TEST(ShardPowerCutTest, AFollowerOfTheRootWhileItSplits) {
  CutAtEachOperation(CutChange::kTurningOn, CutVictim::kFollower);
}
TEST(ShardPowerCutTest, TheLeaderOfASplit) {
  CutAtEachOperation(CutChange::kSplit, CutVictim::kLeader);
}
TEST(ShardPowerCutTest, AFollowerOfASplit) {
  CutAtEachOperation(CutChange::kSplit, CutVictim::kFollower);
}

// A single node's damaged child would be replaced unnoticed, but here no other copy is left.
SHARDED_TEST(ShardPowerCutTest, AllNodesJustAfterTheFirstWriteOfAChild) {
  FormFixed();
  WriteSample(*this, 0);
  const RespClient splitter = BeginSplit(4, 0);
  AwaitSeal(4);
  ASSERT_EQ(Ask(0, "SET " + KeyIn(9, "key") + " new"), "OK");
  for (int i = 0; i < size(); ++i) machine(i).CutPower({});
  for (int i = 0; i < size(); ++i) CutPower(i);
  for (int i = 0; i < size(); ++i) Start(i);
  AwaitSettled();
  EXPECT_EQ(Ask(0, "GET " + KeyIn(9, "key")), "\"new\"");
  ExpectSampleEverywhere(*this);
}

TEST(ShardPowerCutTest, TheNodeThatDeletesItsReplica) {
  CutAtEachOperation(CutChange::kMove, CutVictim::kFollower);
}
TEST(ShardPowerCutTest, TheNodeThatGainsAReplica) {
  CutAtEachOperation(CutChange::kMove, CutVictim::kNewMember);
}

}  // namespace
}  // namespace beachdb::cluster_test
