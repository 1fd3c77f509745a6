#include "tests/cluster/sharded/sharded_campaign.h"

#include <algorithm>
#include <bit>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <iterator>
#include <optional>

#include <fmt/format.h>

#include "tests/cluster/sharded/order_oracle.h"
#include "tests/cluster/simulated/job_oracle.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::cluster_test {

ShardedCampaignRun::ShardedCampaignRun(std::uint64_t seed, EventCounts& counts)
    : ShardedCluster(seed),
      random(world.Seed()),
      run{*this, truth, random, counts},
      has_receipts_(seed % 5 == 1) {}

void ShardedCampaignRun::Simulate() {
  RunChecked([this] {
    // The threads must also end if a timeout ends the body.
    Spawn([this] { Body(); }).reset();
    StopResharding();
    for (const auto& oracle : oracles) oracle->RequestStop();
    for (const auto& oracle : oracles) oracle->Join();
    oracles.clear();
    run.counts["simulated_ms"] += NowMs();
  });
  ++run.counts["seeds"];
  run.counts["splits"] += history().splits();
  run.counts["member_changes"] += history().member_changes();
  run.counts["elections"] += terms_with_leader();
  for (const auto& [name, count] : hazards) run.counts[name] += count;
}

void ShardedCampaignRun::DrawCluster() {
  constexpr int kSizes[] = {3, 4, 4, 4, 4, 5, 5, 6, 6, 9};
  const int nodes = kSizes[random.Uniform(std::size(kSizes))];
  if (random.OneIn(4)) settings.raft_log_size = 16u << 20;
  if (random.OneIn(4)) settings.reactors = 2;
  if (random.OneIn(2)) settings.snapshot_rate = 512u << 10;
  if (random.OneIn(2)) settings.replace_after = run.Between(3, 10) * kSecond;
  if (has_receipts_) JobOracle::DrawOptions(run);
  while (size() < nodes) AddNode();
  tags = TagsOfShards(nodes > 8 ? 16 : 8);
  Note(fmt::format("the cluster will have {} nodes", nodes));
}

void ShardedCampaignRun::StartJobOracle() {
  if (!has_receipts_) return;
  // The last split separates the first two tags.
  oracles.push_back(std::make_unique<JobOracle>(run, std::vector{tags[0], tags[1], tags.back()}));
  Pass(JobOracle::kFirstReturnMs);
}

void ShardedCampaignRun::StartOracles(const std::vector<OracleStarter>& starters) {
  oracles.push_back(StartOrderOracle(run, tags));
  for (const std::string& tag : tags) {
    for (const OracleStarter start : starters) {
      RunContext context = run;
      context.tag = tag;
      context.client_nodes = {run.DrawNode()};
      oracles.push_back(start(context));
    }
  }
}

void ShardedCampaignRun::FinishOracles() {
  for (const auto& oracle : oracles) oracle->RequestStop();
  for (const auto& oracle : oracles) oracle->Join();
  for (const auto& oracle : oracles) oracle->Finish();
}

// A shard splits only while its children will have a tag each, so that the oracles see all shards.
std::string ShardedCampaignRun::DrawRequest() {
  if (!history().IsSealed(kRootShard)) return "SHARD 0";
  const std::vector<ShardNumber> shards = Leaves();
  const ShardNumber shard = shards[random.Uniform(shards.size())];
  if (shard < tags.size() && random.OneIn(2)) return fmt::format("SPLIT {}", shard);
  std::vector<int> with, without;
  for (int i = 0; i < size(); ++i) (StatusOf(i, shard).self != 0 ? with : without).push_back(i);
  if (with.empty() || without.empty()) return "STATUS";
  const int from = with[random.Uniform(with.size())];
  return MoveRequest(shard, from, without[random.Uniform(without.size())]);
}

void ShardedCampaignRun::StartResharding() {
  is_resharding_ = true;
  resharder_ = Spawn([this] {
    for (; is_resharding_; Pass(run.Between(20, 800))) {
      AwaitEndOfIdlePeriod();
      const std::string request = DrawRequest();
      const int via = run.DrawNode();
      Note(fmt::format("operator: {} on node {}", request, via));
      const std::string reply =
          Connect(via, run.Between(100, 3000) * kMillisecond).Ask("BEACH.CLUSTER " + request);
      Note("operator: " + reply.substr(0, std::min<std::size_t>(reply.find('\n'), 200)));
    }
  });
}

void ShardedCampaignRun::StopResharding() {
  is_resharding_ = false;
  resharder_.reset();
}

void ShardedCampaignRun::PassIdlePeriod(const std::function<void()>& tend) {
  // The workers of a JobOracle must keep their deadlines.
  if (has_receipts_ || !history().IsSealed(kRootShard)) return;
  ++run.counts["idle_periods"];
  for (idle_until_ms = NowMs() + 8000; NowMs() < idle_until_ms; Pass(50)) {
    tend();
    const std::vector<ShardNumber> shards = Leaves();
    const auto asleep =
        std::ranges::count_if(shards, [this](ShardNumber shard) { return IsAsleep(shard); });
    if (2 * asleep < std::ssize(shards)) continue;
    ++run.counts["idle_periods_with_sleep"];
    idle_until_ms = NowMs() + run.Between(0, 500);
    return;
  }
}

void ShardedCampaignRun::ExpectBalance(int nodes) {
  WaitFor("the cluster is sharded",
          [this] { return history().IsSealed(kRootShard) ? "" : TryToOperate("SHARD 0"); });
  AwaitBalanced(180 * kSecond, 3000);
  EXPECT_GE(Leaves().size(), std::bit_ceil(static_cast<std::size_t>(nodes)));
  const auto status = ShardingOf(Leader());
  ASSERT_NE(status, nullptr);
  for (const ShardNumber shard : Leaves()) {
    EXPECT_EQ(std::ssize(MembersOf(shard)),
              std::min<std::int64_t>(status->settings.replicas, nodes))
        << "shard " << shard;
  }
}

void RunShardedCampaign(
    const std::string& name, std::uint64_t part, std::uint64_t seeds_per_part,
    const std::function<std::unique_ptr<ShardedCampaignRun>(std::uint64_t, EventCounts&)>& make) {
  const bool is_selected = CampaignSeeds::IsCampaign() || std::getenv("BEACHDB_SEED") != nullptr;
  if (is_selected && part != 0) GTEST_SKIP() << "the first part runs the selected seeds";
  CampaignSeeds seeds(seeds_per_part);
  EventCounts counts;
  while (const auto next = testing::Test::HasFailure() ? std::nullopt : seeds.Next()) {
    const std::uint64_t seed = *next + part * seeds_per_part;
    // The seed is printed first, in case the run aborts.
    std::printf("seed %lu\n", seed);
    std::fflush(stdout);
    const std::unique_ptr<ShardedCampaignRun> run = make(seed, counts);
    run->Simulate();
    std::printf("  trace %016lx\n", run->trace());
    if (!testing::Test::HasFailure()) continue;
    std::printf("replay: BEACHDB_SEED=%lu %s --gtest_filter=%s.Part1\n", seed,
                program_invocation_name,
                testing::UnitTest::GetInstance()->current_test_suite()->name());
  }
  std::string totals;
  for (const auto& [event, count] : counts) totals += fmt::format(" {}={}", event, count);
  std::ranges::replace(totals, '-', '_');
  std::printf("PROOF %s%s\n", name.c_str(), totals.c_str());
}

}  // namespace beachdb::cluster_test
