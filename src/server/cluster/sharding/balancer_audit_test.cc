// Shows the balancer random states, with more simultaneous faults than the model in
// balancer_test.cc can survive. The audit in step_audit_test_util.h checks each step.
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "sharding/staged_cluster_test_util.h"
#include "tests/support/campaign_seeds.h"
#include "tests/support/sample_size.h"

namespace beachdb::sharding::balancer_audit_test {
namespace {

using cluster::NodeId;
using State = StagedCluster::State;

constexpr std::uint64_t kGiB = StagedCluster::kGiB;

template <typename Range>
auto& AnyOf(Random& random, Range& range) {
  return *std::next(range.begin(), static_cast<std::ptrdiff_t>(random.Uniform(range.size())));
}

StagedCluster RandomCluster(Random& random) {
  const std::size_t replicas = random.OneIn(3) ? 5 : 3;
  std::vector<NodeId> ids(replicas + random.Uniform(5));
  std::iota(ids.begin(), ids.end(), 1);
  std::vector<std::vector<NodeId>> placement(2 + random.Uniform(8));
  for (std::vector<NodeId>& voters : placement) {
    if (random.OneIn(2)) {
      for (NodeId& id : ids) std::swap(id, AnyOf(random, ids));
    }
    voters = ids;
    const std::size_t size = random.OneIn(4) ? replicas - 1 + random.Uniform(3) : replicas;
    if (size < voters.size()) voters.resize(size);
  }
  StagedCluster staged(ids.size(), placement);
  staged.settings.replicas = static_cast<std::uint32_t>(replicas);
  staged.settings.balances = !random.OneIn(4);
  staged.options.replace_after_nanos = (random.OneIn(2) ? 3 : 60) * StagedCluster::kSecond;
  const std::uint64_t zones = 1 + random.Uniform(4);
  for (auto& [id, node] : staged.nodes) node.zone = std::to_string(random.Uniform(zones));
  for (auto& [number, shard] : staged.shards) shard.bytes = kGiB << random.Uniform(8);
  if (random.OneIn(3)) {
    // The memory is almost full, so repairs must move other shards first.
    for (auto& [id, node] : staged.nodes)
      node.replicas_max = staged.map().FindNode(id)->report.replicas.size() + random.Uniform(2);
  }
  return staged;
}

void DisturbNode(Random& random, StagedCluster& staged) {
  auto& [id, node] = AnyOf(random, staged.nodes);
  switch (random.Uniform(5)) {
    case 0:
      node.is_up = !node.is_up;
      break;
    case 1:
      staged.settings.draining.push_back(id);
      break;
    case 2:
      node.free_bytes = kGiB << random.Uniform(8);
      break;
    case 3:
      node.replicas_max = random.Uniform(6);
      break;
    default:
      if (const NodeId other = AnyOf(random, staged.nodes).first; other != id)
        staged.broken_links.insert({id, other});
  }
}

void DisturbShard(Random& random, StagedCluster& staged) {
  constexpr auto kConditions = static_cast<int>(cluster::Condition::kCertificateExpired) + 1;
  auto& [number, shard] = AnyOf(random, staged.shards);
  StagedCluster::Replica& replica = AnyOf(random, shard.replicas);
  switch (random.Uniform(10)) {
    case 0:
    case 1:
      replica.state = static_cast<State>(random.Uniform(4));
      break;
    case 2:
    case 3:
      replica.condition = static_cast<cluster::Condition>(random.Uniform(kConditions));
      break;
    case 4:
      staged.StartFetch(number, replica.node);
      break;
    case 5:
      (random.OneIn(2) ? replica.is_reported : replica.knows_revision) = false;
      break;
    case 6:
      if (shard.replicas.back().node != shard.leader) shard.replicas.back().voter = false;
      break;
    case 7:
      (random.OneIn(2) ? shard.is_settled : shard.is_purged) = false;
      break;
    case 8:
      shard.leader = replica.voter && !random.OneIn(3) ? replica.node : 0;
      break;
    default:
      if (shard.is_sealed) {
        staged.Retire(number);
      } else if (staged.map().IsRetired(cluster::ParentOf(number))) {
        staged.Seal(number);
      }
  }
}

TEST(BalancerAuditTest, NoStepBreaksAPromiseInAnyState) {
  std::map<cluster::ShardStep::What, int> counts;
  CampaignSeeds seeds(SampleSize(1000, 30));
  while (const auto seed = seeds.Next()) {
    SCOPED_TRACE(fmt::format("BEACHDB_SEED={}", *seed));
    Random random(*seed);
    StagedCluster staged = RandomCluster(random);
    for (int round = 0; round < 8; ++round) {
      for (std::uint64_t faults = random.Uniform(5); faults > 0; --faults)
        (random.OneIn(3) ? DisturbNode : DisturbShard)(random, staged);
      if (random.OneIn(3)) staged.Jump(random.Uniform(40));
      for (const cluster::ShardStep& step : staged.NextSteps()) ++counts[step.what];
      ASSERT_FALSE(HasFailure());
    }
  }
  if (seeds.given() >= 1000) {
    EXPECT_EQ(counts.size(), 4U) << "the audit has not seen every kind of step";
  }
}

}  // namespace
}  // namespace beachdb::sharding::balancer_audit_test
