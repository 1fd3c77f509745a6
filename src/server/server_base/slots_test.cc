#include "server_base/slots.h"

#include <set>

#include <gtest/gtest.h>

namespace beachdb::cluster {
namespace {

TEST(SlotsTest, HashSlotsAreThoseOfRedisCluster) {
  EXPECT_EQ(HashSlot("123456789"), 0x31c3);
  EXPECT_EQ(HashSlot("foo"), 12182);
  EXPECT_EQ(HashSlot("a{foo}{b}"), HashSlot("foo"));
  EXPECT_NE(HashSlot("{}{foo}"), HashSlot("foo"));
}

TEST(SlotsTest, ChildrenDivideTheSlotsOfTheirParent) {
  EXPECT_EQ(SlotsOf(kRootShard).size(), kSlots);
  for (ShardNumber shard = kRootShard; IsShardNumber(shard); ++shard) {
    const SlotRange slots = SlotsOf(shard);
    ASSERT_EQ(CanSplit(shard), slots.size() > 1) << shard;
    if (!CanSplit(shard)) continue;
    const SlotRange lower = SlotsOf(LowerChildOf(shard));
    const SlotRange upper = SlotsOf(UpperChildOf(shard));
    ASSERT_EQ((SlotRange{lower.first, upper.last}), slots) << shard;
    ASSERT_EQ(lower.last + 1, upper.first) << shard;
    ASSERT_EQ(lower.size(), upper.size()) << shard;
    ASSERT_EQ(ParentOf(LowerChildOf(shard)), shard);
    ASSERT_EQ(ParentOf(UpperChildOf(shard)), shard);
  }
  EXPECT_FALSE(IsShardNumber(0));
}

TEST(SlotsTest, DescendantsAreTheNarrowerShardsThatOverlap) {
  for (ShardNumber a = kRootShard; a < 128; ++a) {
    for (ShardNumber b = kRootShard; b < 128; ++b) {
      ASSERT_EQ(DescendsFrom(a, b),
                SlotsOf(a).Overlaps(SlotsOf(b)) && SlotsOf(a).size() < SlotsOf(b).size())
          << a << " " << b;
    }
  }
}

TEST(SlotsTest, EarlySplitsSeparateTheFirstWholeDatabases) {
  for (int shards = 2; shards <= Layout::kDatabases; shards *= 2) {
    std::set<int> owners;
    for (int database = 0; database < shards; ++database)
      owners.insert(HomeSlot(database) / (static_cast<int>(kSlots) / shards));
    EXPECT_EQ(std::ssize(owners), shards);
  }
}

TEST(SlotsTest, LayoutHashesOnlyItsHashedDatabases) {
  Layout layout;
  layout.kinds[3] = Layout::kHashed;
  EXPECT_TRUE(layout.is_valid());
  EXPECT_EQ(layout.SlotOf(3, "foo"), HashSlot("foo"));
  EXPECT_EQ(layout.SlotOf(1, "foo"), 8192);
  layout.kinds[4] = 'x';
  EXPECT_FALSE(layout.is_valid());
  EXPECT_FALSE(Layout{"hw"}.is_valid());
}

}  // namespace
}  // namespace beachdb::cluster
