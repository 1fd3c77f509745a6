// Runs clusters under random faults. One seed determines the cluster, the clients, the faults, the
// operator's changes and the order of all threads.
#include <cstdio>
#include <string>

#include <fmt/format.h>

#include "tests/cluster/simulated/job_oracle.h"
#include "tests/cluster/simulated/random_clients.h"
#include "tests/cluster/simulated/random_faults.h"
#include "tests/cluster/simulated/random_operator.h"
#include "tests/cluster/simulated/random_queues.h"
#include "tests/cluster/simulated/sim_cluster.h"
#include "tests/support/campaign_seeds.h"
#include "tests/support/sample_size.h"

namespace beachdb::cluster_test {
namespace {

class CampaignRun : public SimCluster {
 public:
  CampaignRun(std::uint64_t seed, EventCounts& counts)
      : SimCluster(seed), has_receipts_(seed % 8 == 0), random_(world.Seed()), counts_(counts) {
    Run([this] { Body(); });
    ++counts_["seeds"];
    counts_["elections"] += terms_with_leader();
    counts_["snapshots"] += snapshots_installed();
  }

 private:
  void Body() {
    constexpr int kSizes[] = {1, 2, 3, 3, 3, 3, 3, 4, 5, 5};
    settings.raft_log_size = random_.OneIn(4) ? 1u << 20 : 64u << 10;
    settings.deadline = random_.OneIn(2) ? kSecond : 30 * kSecond;
    if (random_.OneIn(4)) settings.reactors = 2;
    const bool has_queues = random_.OneIn(2);
    if (has_queues) settings.inline_elements = random_.OneIn(2) ? 0 : 4;
    GroundTruth truth(*this);
    const RunContext run{*this, truth, random_, counts_};
    if (has_receipts_) JobOracle::DrawOptions(run);
    Form(kSizes[random_.Uniform(std::size(kSizes))]);
    if (random_.OneIn(2)) SlowDownSnapshots();

    std::optional<JobOracle> jobs;
    if (has_receipts_) {
      jobs.emplace(run);
      Pass(JobOracle::kFirstReturnMs);
    }
    std::optional<RandomQueues> queues;
    if (has_queues) queues.emplace(*this, random_.Next());
    RandomFaults& faults = faults_.emplace(*this, random_.Next(), counts_);
    RandomClients load(*this, random_.Next());
    RandomOperator admin(*this, faults, random_.Next(), counts_);
    // Most runs are short, so that the ordinary suite can try many clusters and thread orders.
    const std::uint64_t fault_count =
        random_.OneIn(has_receipts_ ? 2 : 6) ? 4 + random_.Uniform(16) : 1 + random_.Uniform(3);
    for (std::uint64_t left = fault_count; left > 0; --left) faults.InjectOne();
    admin.Stop();
    faults.EndAll();
    Recover(admin);
    load.Stop();
    if (queues) queues->Stop();
    if (random_.OneIn(3)) {
      faults.CutAllPower();
      Recover(admin);
    }

    if (jobs) jobs->Finish();
    load.ReadEverything(admin.DrawMember());
    if (testing::Test::HasFailure()) return;
    EXPECT_EQ(FindViolation(load.history()), "");
    if (queues) {
      counts_["delivered_jobs"] += queues->Check(admin.DrawMember());
      EXPECT_THAT(Ask(admin.DrawMember(), "BEACH.VERIFY"), HasSubstr("\"problems\" []"));
    }
    // A sole voter has no other clock to compare its own with.
    if (!faults.has_set_a_clock() || !admin.had_one_voter())
      load.ExpectCorrectExpiry(admin.DrawMember());
    EXPECT_THAT(Ask(admin.DrawMember(), "BEACH.CLUSTER COMPARE"),
                testing::AllOf(HasSubstr(fmt::format("{0} of {0} replicas", admin.voters())),
                               HasSubstr("are equal")));
    CountOperations(load.history());
  }

  // Makes a snapshot take long enough for a fault to interrupt it.
  void SlowDownSnapshots() {
    settings.snapshot_rate = 64u << 10;
    for (int i = 0; i < size(); ++i)
      ServiceOf(i).settings.snapshot_rate = node(i).settings.snapshot_rate = settings.snapshot_rate;
  }

  // Waits until the operator is done, and all members are running and have caught up.
  void Recover(const RandomOperator& admin) {
    const auto all_run = [&] {
      faults_->Tend();
      for (int i = 0; i < size(); ++i) {
        if (!IsRunning(i) && !faults_->IsWiped(i)) return false;
      }
      return admin.done();
    };
    WaitUntil("the operator is done and all nodes run", all_run);
    AwaitVoters(admin.voters());
  }

  void CountOperations(const std::vector<ClientOperation>& history) {
    constexpr const char* kWrites[] = {"acknowledged_writes", "refused_writes", "unknown_writes"};
    counts_["simulated_ms"] += NowMs();
    counts_["operations"] += history.size();
    for (const ClientOperation& op : history) {
      if (op.writes) ++counts_[kWrites[static_cast<int>(op.outcome)]];
      if (!op.writes && op.type == ClientOperation::Type::kChannel) ++counts_["messages"];
    }
  }

  const bool has_receipts_;
  Random random_;
  EventCounts& counts_;
  std::optional<RandomFaults> faults_;  // The nodes' disks may call it until the nodes have ended.
};

// Runs the seeds of one part of the ordinary suite, or those that the environment selects.
void RunCampaign(std::uint64_t part) {
  constexpr std::uint64_t kSeedsPerPart = SampleSize(50, 10);
  const bool is_selected = CampaignSeeds::IsCampaign() || std::getenv("BEACHDB_SEED") != nullptr;
  if (is_selected && part != 0) GTEST_SKIP() << "the first part runs the selected seeds";
  CampaignSeeds seeds(kSeedsPerPart);
  EventCounts counts;
  while (const auto next = testing::Test::HasFailure() ? std::nullopt : seeds.Next()) {
    const std::uint64_t seed = *next + part * kSeedsPerPart;
    // The seed is printed first, in case the run aborts.
    std::printf("seed %lu\n", seed);
    std::fflush(stdout);
    std::printf("  trace %016lx\n", CampaignRun(seed, counts).trace());
    if (!testing::Test::HasFailure()) continue;
    std::printf("replay: BEACHDB_SEED=%lu %s --gtest_filter=ClusterCampaignTest.Part1\n", seed,
                program_invocation_name);
  }
  EXPECT_GT(counts["elections"], 0u) << "the fixture no longer recognizes a leader's log line";
  std::string totals;
  for (const auto& [name, count] : counts) totals += fmt::format(" {}={}", name, count);
  std::printf("PROOF cluster_simulation%s\n", totals.c_str());
}

TEST(ClusterCampaignTest, Part1) { RunCampaign(0); }
TEST(ClusterCampaignTest, Part2) { RunCampaign(1); }
TEST(ClusterCampaignTest, Part3) { RunCampaign(2); }
TEST(ClusterCampaignTest, Part4) { RunCampaign(3); }

TEST(ClusterCampaignTest, TheSameSeedGivesTheSameTrace) {
  EventCounts counts;
  const std::uint64_t first = CampaignRun(7, counts).trace();
  EXPECT_NE(CampaignRun(8, counts).trace(), first);
  EXPECT_EQ(CampaignRun(7, counts).trace(), first);
}

}  // namespace
}  // namespace beachdb::cluster_test
