#include "sharding/shares.h"

#include <gtest/gtest.h>

#include "service/write/low_space.h"

namespace beachdb::sharding::shares_test {
namespace {

TEST(SharesTest, TheGroupsTogetherStayWithinTheOptions) {
  for (const std::uint64_t mebibytes : {64, 100, 256, 4096, 1 << 20}) {
    const service::Settings settings{.memory = mebibytes << 20};
    for (std::uint64_t replicas = 1; replicas <= ReplicasMax(settings); ++replicas) {
      SCOPED_TRACE(::testing::Message() << mebibytes << " MiB, " << replicas << " replicas");
      const Shares shares = SharesOf(settings, {.replicas = replicas, .senders = replicas});
      EXPECT_LE(replicas * shares.memory + shares.root_memory, settings.memory);
      EXPECT_LE(replicas * shares.replica.raft_log_size + shares.root.raft_log_size,
                settings.raft_log_size);
      EXPECT_LE(replicas * shares.replica.snapshot_rate, settings.snapshot_rate);
      EXPECT_LE(4 * shares.write_buffer, shares.memory);
      EXPECT_EQ(shares.write_buffer, SharesOf(settings, {}).write_buffer);
      EXPECT_GT(
          shares.replica.reserve_bytes,
          replicas * service::ReserveBytesFor(shares.write_buffer, shares.replica.raft_log_size));
    }
  }
}

TEST(SharesTest, TheSmallestOptionsStillGiveSharesThatAReplicaAccepts) {
  const service::Settings settings{.raft_log_size = 64u << 10,
                                   .snapshot_rate = 64u << 10,
                                   .memory = 4u << 20,
                                   .write_buffer = 64u << 10};
  const Shares shares = SharesOf(settings, {.replicas = 8});
  EXPECT_EQ(ReplicasMax(settings), 0u);
  EXPECT_EQ(shares.memory, 4u << 20);
  EXPECT_EQ(shares.write_buffer, 64u << 10);
  EXPECT_EQ(shares.replica.raft_log_size, 64u << 10);
  EXPECT_EQ(shares.replica.snapshot_rate, 64u << 10);
}

}  // namespace
}  // namespace beachdb::sharding::shares_test
