#include "service/eviction/cache_shares.h"

#include <algorithm>
#include <string>

#include <gtest/gtest.h>

#include "base/random.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::service {
namespace {

TEST(CacheSharesTest, TheOnlyShardHasTheWholeLimit) {
  CacheShares shares;
  for (const std::uint64_t bytes : {0ul, 999ul, 1001ul, UINT64_MAX}) {
    shares.NoteSize(cluster::kRootShard, bytes);
    for (const std::uint64_t limit : {0ul, 1ul, 1000ul, UINT64_MAX})
      EXPECT_EQ(shares.LimitOf(cluster::kRootShard, limit), limit);
  }
}

TEST(CacheSharesTest, AParentDoesNotCountBesideItsChildren) {
  CacheShares shares;
  shares.NoteSize(1, 1000);
  shares.NoteSize(2, 900);
  EXPECT_EQ(shares.total(), 1000u);
  shares.SetShards({2, 3});
  EXPECT_EQ(shares.total(), 900u);
}

TEST(CacheSharesTest, ShardsGiveUpExactlyTheExcessAndKeepTheirEntitlements) {
  constexpr std::uint64_t kLimit = 1u << 30;
  for (CampaignSeeds seeds(300); const auto seed = seeds.Next();) {
    SCOPED_TRACE("seed " + std::to_string(*seed));
    Random random(*seed);
    std::vector<cluster::ShardNumber> shards = {cluster::kRootShard};
    for (std::uint64_t splits = random.Uniform(14); splits > 0; --splits) {
      const std::size_t i = random.Uniform(shards.size());
      shards.push_back(cluster::UpperChildOf(shards[i]));
      shards[i] = cluster::LowerChildOf(shards[i]);
    }
    CacheShares shares;
    shares.SetShards(shards);
    for (const cluster::ShardNumber shard : shards)
      shares.NoteSize(shard, random.OneIn(2) ? 0 : random.Uniform(4 * kLimit / shards.size()));

    std::uint64_t all_parts = 0, all_kept = 0;
    for (const cluster::ShardNumber shard : shards) {
      const std::uint64_t part = shares.LimitOf(shard, kLimit);
      const std::uint64_t size = shares.SizeOf(shard).value_or(0);
      EXPECT_GT(part, 0u);
      EXPECT_GE(part, std::min(size, kLimit / cluster::kSlots * cluster::SlotsOf(shard).size()));
      all_parts += part;
      all_kept += std::min(size, part);
    }
    EXPECT_EQ(all_kept, std::min(shares.total(), kLimit));
    EXPECT_LE(all_parts, kLimit + kLimit / 32 + shards.size());
  }
}

}  // namespace
}  // namespace beachdb::service
