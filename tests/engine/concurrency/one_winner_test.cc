// Several threads in one commit group each try to remove a value, with the precondition that it is
// still there. Exactly one must succeed, whichever kind of write they use.
#include <cstdint>

#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"

namespace beachdb::concurrency::one_winner_test {
namespace {

int WinnersOf(const WriteBatch& take, std::uint64_t seed) {
  SimDisk disk;
  SimWorld world(disk, seed, SimWorld::Threads::kInterleaved);
  int winners = 0;
  world.Run([&] {
    auto db = Db::Open("/db", {.environment = &world});
    ASSERT_TRUE(db.ok());
    ASSERT_TRUE(db->SetClock([] { return std::uint64_t{100}; }).ok());
    ASSERT_TRUE(db->Put("pearl", "here").ok());
    const auto taker = [&] {
      // While this put syncs, the other threads queue up and form a commit group.
      ASSERT_TRUE(db->Put("conch", "spiral").ok());
      if (db->Write(take).ok()) ++winners;
    };
    SimScheduler& threads = world.scheduler();
    for (const auto thread : {threads.Spawn("a", taker), threads.Spawn("b", taker),
                              threads.Spawn("c", taker), threads.Spawn("d", taker)}) {
      threads.Join(thread);
    }
  });
  return winners;
}

TEST(OneWinnerTest, APreconditionSeesEveryKindOfWriteInItsGroup) {
  WriteBatch ways[4];
  for (WriteBatch& take : ways) ASSERT_TRUE(take.RequireEqual("pearl", "here").ok());
  ASSERT_TRUE(ways[0].Put("pearl", "gone").ok());
  ASSERT_TRUE(ways[1].Delete("pearl").ok());
  ASSERT_TRUE(ways[2].DeleteRange("p", "q").ok());
  ASSERT_TRUE(ways[3].PutExpiring("pearl", "here", 99).ok());
  for (std::uint64_t seed = 1; seed <= 80; ++seed) {
    EXPECT_EQ(WinnersOf(ways[seed % 4], seed), 1) << "seed " << seed;
  }
}

}  // namespace
}  // namespace beachdb::concurrency::one_winner_test
