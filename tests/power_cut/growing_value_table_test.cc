// Tests value tables that are large enough to be synced while they are still being written. Each
// sync of a flush fails in turn and drops its data, as on Linux. A power cut follows.
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "sim/fault_file_system.h"
#include "sim/power_cut.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"
#include "tests/support/scan.h"
#include "tests/support/value_work.h"

namespace beachdb::growing_value_table_test {
namespace {

constexpr int kValues = 6;
constexpr std::size_t kValueBytes = 1u << 20;

Options OptionsIn(SimWorld& world) {
  return {.memory_budget = 64u << 20,
          .write_buffer = 8u << 20,
          .table_size = 8u << 20,
          .compression = Compression::kNone,
          .bottom_compression = Compression::kNone,
          .log = [](LogLevel, std::string_view) {},
          .environment = &world};
}

// Flushes the values while the sync of a table fails after `skip` others. Returns whether the flush
// made that many syncs.
bool FlushWithFailedSync(SimDisk& disk, std::uint64_t seed, std::uint64_t skip,
                         const KeyValues& values) {
  FaultFileSystem fs(disk);
  SimWorld world(fs, seed, SimWorld::Threads::kInterleaved);
  world.Run([&] {
    auto db = Db::Open("/db", OptionsIn(world));
    ASSERT_TRUE(db.ok());
    for (const auto& [key, value] : values) ASSERT_TRUE(db->Put(key, value).ok());
    fs.Inject({.ops = {FileOp::kSync},
               .name = ".sst",
               .skip = skip,
               .times = 1,
               .then = [&](const FileCall& failed) {
                 disk.DropDirty(failed.path, SimDisk::Dropped::kStays);
               }});
    const Status flushed = db->Flush();
    EXPECT_EQ(flushed.ok(), fs.FaultCount() == 0) << flushed.ToString();
  });
  return fs.FaultCount() > 0;
}

TEST(GrowingValueTableTest, NoFailedSyncLosesAnAcknowledgedValue) {
  constexpr std::uint64_t kFinalSyncs = 2;  // of the value table and of the table of keys
  KeyValues values;
  for (int i = 0; i < kValues; ++i)
    values[std::to_string(i)] = std::string(kValueBytes, static_cast<char>('a' + i));
  bool failed_an_early_sync = false;
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    for (std::uint64_t skip = 0;; ++skip) {
      SCOPED_TRACE("seed " + std::to_string(seed) + ", sync " + std::to_string(skip));
      SimDisk disk;
      const bool failed = FlushWithFailedSync(disk, seed, skip, values);
      disk.CutPower({DataFate::kLost, NameFate::kPrefix}, seed);
      SimWorld world(disk, seed, SimWorld::Threads::kInline);
      const auto db = Db::Open("/db", OptionsIn(world));
      ASSERT_TRUE(db.ok()) << db.error().ToString();
      EXPECT_TRUE(ScanAll(*db) == values);
      EXPECT_EQ(FirstProblem(*db), "");
      if (!failed) break;
      failed_an_early_sync |= skip >= kFinalSyncs;
    }
  }
  EXPECT_TRUE(failed_an_early_sync) << "no flush synced its value table in the background";
}

}  // namespace
}  // namespace beachdb::growing_value_table_test
