// Tests that the space under a range delete is reclaimed without a manual compaction.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"

namespace beachdb::range_delete_space_test {
namespace {

// One simulated second is enough for all background jobs to finish.
constexpr std::uint64_t kRestNanos = 1'000'000'000;
constexpr int kKeys = 200;

std::string Key(int i) { return fmt::format("key{:03}", i); }

std::uint64_t TableBytes(const Db& db) {
  std::uint64_t bytes = 0;
  for (const auto& level : db.GetStats().levels) bytes += level.bytes;
  return bytes;
}

// A sweep sees only the range deletes that are in tables. Releasing the snapshot starts a sweep
// while the second range delete is still in the memtable.
TEST(RangeDeleteSpaceTest, ATableThatASweepSawBeforeTheDeleteWasFlushedIsStillDropped) {
  SimDisk disk;
  SimWorld world(disk, 1, SimWorld::Threads::kInterleaved);
  world.Run([&] {
    const auto rest = [&] { world.scheduler().SleepUntil(world.scheduler().Now() + kRestNanos); };
    Options options;
    options.log = [](LogLevel, std::string_view) {};
    options.compression = options.bottom_compression = Compression::kNone;
    options.environment = &world;
    auto db = Db::Open("/db", options);
    ASSERT_TRUE(db.ok()) << db.error().ToString();
    for (int i = 0; i < kKeys; ++i) ASSERT_TRUE(db->Put(Key(i), std::string(100, 'v')).ok());
    ASSERT_TRUE(db->CompactRange().ok());
    const std::uint64_t full = TableBytes(*db);

    std::optional<Snapshot> snapshot = db->GetSnapshot();
    ASSERT_TRUE(db->DeleteRange(Key(0), Key(kKeys * 6 / 10)).ok());
    ASSERT_TRUE(db->Flush().ok());
    rest();
    ASSERT_TRUE(db->DeleteRange(Key(0), Key(kKeys)).ok());
    snapshot.reset();
    rest();
    ASSERT_GT(TableBytes(*db), full / 3) << "the second range delete was flushed too early";
    ASSERT_LT(TableBytes(*db), full) << "no sweep has run";

    ASSERT_TRUE(db->Flush().ok());
    rest();
    EXPECT_LT(TableBytes(*db), full / 5);
    ASSERT_TRUE(db->Close().ok());
  });
}

}  // namespace
}  // namespace beachdb::range_delete_space_test
