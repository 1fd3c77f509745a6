// Keeps one fault in force in a cluster of three, adds ordinary events such as a restart of the
// leader, and lets the oracles judge what the clients and the operator see. One seed determines the
// whole run. Consecutive seeds take each kind of fault in turn, on a leader and on a follower.
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "tests/cluster/simulated/job_oracle.h"
#include "tests/cluster/simulated/lasting_fault.h"
#include "tests/cluster/simulated/oracle.h"
#include "tests/cluster/simulated/service_oracle.h"
#include "tests/cluster/simulated/supervisor.h"
#include "tests/support/campaign_seeds.h"
#include "tests/support/sample_size.h"

namespace beachdb::cluster_test {
namespace {

// The ordinary suite runs the seeds up to this one. Only later seeds have faults that last minutes.
constexpr std::uint64_t kLastShortSeed = 2 * LastingFault::kKinds;

class LastingRun : public SimCluster {
 public:
  LastingRun(std::uint64_t seed, EventCounts& counts)
      : SimCluster(seed),
        seed_(seed),
        random_(world.Seed()),
        run_{*this, truth_, random_, counts},
        fault_(run_, KindOf(seed)) {
    Run([this] { Body(); });
    ++counts["seeds"];
    ++counts[LastingFault::NameOf(KindOf(seed))];
    counts["elections"] += terms_with_leader();
    counts["snapshots"] += snapshots_installed();
  }

  static LastingFault::Kind KindOf(std::uint64_t seed) {
    return static_cast<LastingFault::Kind>(seed % LastingFault::kKinds);
  }
  const GroundTruth& truth() const { return truth_; }

 private:
  static constexpr int kNodes = 3;

  void Body() {
    constexpr std::uint64_t kLogSizes[] = {64u << 10, 1u << 20, 64u << 20};
    settings.raft_log_size = kLogSizes[random_.Uniform(std::size(kLogSizes))];
    settings.deadline = 10 * kSecond;   // A lost request then ends before the run does.
    settings.inline_size = UINT32_MAX;  // SETRANGE then writes whole values.
    // Every third pass through the kinds of fault has receipts.
    const bool has_receipts = (seed_ - 1) / LastingFault::kKinds % 3 == 1;
    if (has_receipts) JobOracle::DrawOptions(run_);
    while (size() < kNodes) node(AddNode()).may_fail = true;  // The supervisor checks the cause.
    fault_.PrepareMachines();
    Form(kNodes);
    truth_.NoteEvent("the start of the clients");
    oracles_.push_back(std::make_unique<ServiceOracle>(run_));
    service_ = static_cast<ServiceOracle*>(oracles_.back().get());
    supervisor_.emplace(run_, fault_, *service_);
    for (const auto start : {StartDurabilityOracle, StartLeaseOracle, StartQueueOracle,
                             StartStreamOracle, StartSubscriberOracle, StartWatchOracle})
      oracles_.push_back(start(run_));
    if (has_receipts) oracles_.push_back(std::make_unique<JobOracle>(run_));

    Pass(run_.Between(500, 1500));
    if (random_.OneIn(3)) PauseLeader();
    LiveWithTheFault();
    supervisor_->Recover();

    for (const auto& oracle : oracles_) oracle->RequestStop();
    for (const auto& oracle : oracles_) oracle->Join();
    for (const auto& oracle : oracles_) oracle->Finish();
    for (int i = 0; i < kNodes; ++i) supervisor_->CheckExit(i);
    run_.counts["simulated_ms"] += NowMs();
    const std::string reply = Ask(LeaderOrAny(), "BEACH.CLUSTER COMPARE");
    if (!testing::Value(reply,
                        testing::AllOf(HasSubstr("3 of 3 replicas"), HasSubstr("are equal"))))
      truth_.Report("replicas", reply);
  }

  void LiveWithTheFault() {
    const bool hits_leader = (seed_ + seed_ / LastingFault::kKinds) % 2 == 0;
    fault_.Begin(hits_leader ? LeaderOrAny() : DrawFollower());
    Pass(run_.Between(0, 500));
    fault_.WriteBacklog();
    // The nodes have time to notice the fault, and the oracles to see whether they have.
    Pass(seed_ > kLastShortSeed && random_.OneIn(12) ? run_.Between(60'000, 180'000)
                                                     : run_.Between(6000, 10'000));
    if (random_.OneIn(2)) supervisor_->StopOneIfHealthy(0);
    for (int events = random_.OneIn(3) ? 2 : 1; events > 0; --events) {
      CauseOrdinaryEvent();
      // This is the next step of a rolling restart.
      if (random_.OneIn(2)) supervisor_->StopOneIfHealthy(1500);
      service_->AwaitReaction();
      Pass(run_.Between(500, 2500));
    }
  }

  // ---- ordinary events ----

  void CauseOrdinaryEvent() {
    const std::uint64_t choice = random_.Uniform(8);
    if (choice == 0) return TransferLeadership();
    const int i = supervisor_->Restartable(choice == 1 ? DrawFollower() : LeaderOrAny());
    supervisor_->EndNode(i, static_cast<Supervisor::Ending>(random_.Uniform(3)));
    // The longer time exceeds the limit within which a node without a quorum stops being ready.
    Pass(random_.OneIn(3) ? run_.Between(6000, 7000) : run_.Between(50, 2500));
    supervisor_->StartNode(i);
  }

  // The cluster may refuse a transfer to a sick node, so any reply is right.
  void TransferLeadership() {
    ++run_.counts["transfers"];
    const int target = DrawFollower();
    truth_.NoteEvent(fmt::format("a transfer to node {}", target));
    Note(Connect(LeaderOrAny(), 2 * kSecond).Ask("BEACH.CLUSTER TRANSFER " + IdOf(target)));
  }

  // Imitates a process that is suspended for a moment. The leader is deposed without noticing it,
  // and gets the requests that have queued up just before it hears of its successor.
  void PauseLeader() {
    ++run_.counts["pauses"];
    const int leader = LeaderOrAny();
    truth_.NoteEvent(fmt::format("a pause of node {}", leader));
    RespClient client = Connect(leader);
    machine(leader).StallDisk();
    client.Send("SET paused 1");  // This write stops the Raft loop in its sync.
    Pass(3);
    Isolate(leader);
    lan.Block(clients, machine(leader).network());
    Pass(run_.Between(1000, 2500));
    Heal();
    Pass(20);
    machine(leader).ResumeDisk();
    Pass(500);
  }

  // ---- nodes ----

  int LeaderOrAny() { return FindLeader().value_or(run_.DrawNode()); }
  int DrawFollower() { return (LeaderOrAny() + (random_.OneIn(2) ? 1 : 2)) % kNodes; }

  const std::uint64_t seed_;
  Random random_;
  GroundTruth truth_{*this};
  const RunContext run_;
  LastingFault fault_;
  std::vector<std::unique_ptr<Oracle>> oracles_;
  ServiceOracle* service_ = nullptr;
  std::optional<Supervisor> supervisor_;
};

// Runs the seeds of one part of the ordinary suite, or those that the environment selects. A seed
// that fails does not stop the later ones.
void RunLastingCampaign(std::uint64_t part) {
  constexpr std::uint64_t kSeedsPerPart = SampleSize(kLastShortSeed / 4, 4);
  const bool is_selected = CampaignSeeds::IsCampaign() || std::getenv("BEACHDB_SEED") != nullptr;
  if (is_selected && part != 0) GTEST_SKIP() << "the first part runs the selected seeds";
  const testing::TestResult& result =
      *testing::UnitTest::GetInstance()->current_test_info()->result();
  CampaignSeeds seeds(kSeedsPerPart);
  EventCounts counts;
  while (const std::optional<std::uint64_t> next = seeds.Next()) {
    const std::uint64_t seed = *next + part * kSeedsPerPart;
    // The seed is printed first, in case the run aborts.
    std::printf("seed %lu: %s\n", seed, LastingFault::NameOf(LastingRun::KindOf(seed)));
    std::fflush(stdout);
    const int failures = result.total_part_count();
    const LastingRun run(seed, counts);
    std::printf("  trace %016lx\n", run.trace());
    if (result.total_part_count() == failures) continue;
    std::string oracles;
    for (const auto& [oracle, count] : run.truth().findings()) oracles += " " + oracle;
    std::printf("failed: seed %lu, %s:%s\n", seed, run.truth().fault.c_str(), oracles.c_str());
    std::printf("replay: BEACHDB_SEED=%lu %s --gtest_filter=LastingCampaignTest.Part1\n", seed,
                program_invocation_name);
  }
  std::string totals;
  for (const auto& [name, count] : counts) totals += fmt::format(" {}={}", name, count);
  std::printf("PROOF cluster_lasting_faults%s\n", totals.c_str());
}

TEST(LastingCampaignTest, Part1) { RunLastingCampaign(0); }
TEST(LastingCampaignTest, Part2) { RunLastingCampaign(1); }
TEST(LastingCampaignTest, Part3) { RunLastingCampaign(2); }
TEST(LastingCampaignTest, Part4) { RunLastingCampaign(3); }

}  // namespace
}  // namespace beachdb::cluster_test
