// Tests value tables that are large enough to be synced while they are still being written. Each
// sync of a flush fails in turn and drops its data, as on Linux. A power cut follows.
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include <gtest/gtest.h>

#include "beachdb/bulk_load.h"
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
  Options options = OptionsIn(world);
  bool reported = false;
  options.log = [&](LogLevel, std::string_view line) {
    reported |= line.find("injected fault") != std::string_view::npos;
  };
  world.Run([&] {
    auto db = Db::Open("/db", options);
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
    // Flush succeeds in spite of a fault if the engine has retried the job.
    EXPECT_TRUE(flushed.ok() || fs.FaultCount() > 0) << flushed.ToString();
  });
  EXPECT_EQ(reported, fs.FaultCount() > 0);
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

// Checks how `job` writes its value table, which is the only table of 2 MiB or more. A simulated
// write may not yield to the sync thread, so only some seeds show an early sync.
void ExpectHugeWritesAndEarlySyncs(const std::function<void(Db&)>& prepare,
                                   const std::function<Status(Db&)>& job) {
  bool synced_early = false;
  for (std::uint64_t seed = 1; seed <= 16 && !synced_early; ++seed) {
    SimDisk disk;
    FaultFileSystem fs(disk);
    SimWorld world(fs, seed, SimWorld::Threads::kInterleaved);
    world.Run([&] {
      Options options = OptionsIn(world);
      options.write_buffer *= 2;  // so that all values are flushed together
      options.direct_writes = false;
      auto db = Db::Open("/db", options);
      ASSERT_TRUE(db.ok());
      prepare(*db);
      fs.StartRecording();
      ASSERT_TRUE(job(*db).ok());
    });
    std::map<std::string, int> syncs;
    int huge_writes = 0;
    for (const FileCall& call : fs.StopRecording()) {
      if (!call.path.ends_with(".sst")) continue;
      if (call.op == FileOp::kWrite && call.size == 2u << 20) ++huge_writes;
      if (call.op == FileOp::kSync) synced_early |= ++syncs[call.path] > 1;
    }
    EXPECT_GE(huge_writes, 2) << "seed " << seed;
  }
  EXPECT_TRUE(synced_early);
}

void PutValues(Db& db) {
  for (int i = 0; i < kValues; ++i)
    ASSERT_TRUE(db.Put(std::to_string(i), std::string(kValueBytes, 'v')).ok());
}

TEST(GrowingValueTableTest, AFlushWritesHugePagesAndSyncsEarly) {
  ExpectHugeWritesAndEarlySyncs(PutValues, [](Db& db) { return db.Flush(); });
}

TEST(GrowingValueTableTest, ACompactionWritesHugePagesAndSyncsEarly) {
  const auto load = [](Db& db) {  // A bulk load leaves its values in the levels.
    auto bulk = db.NewBulkLoad();
    for (int i = 0; i < kValues; ++i)
      ASSERT_TRUE(bulk->Add(std::to_string(i), std::string(kValueBytes, 'v')).ok());
    ASSERT_TRUE(bulk->Commit().ok());
    ASSERT_TRUE(db.Put("3", "overlaps the loaded table").ok());
  };
  ExpectHugeWritesAndEarlySyncs(load, [](Db& db) { return db.CompactRange(); });
}

TEST(GrowingValueTableTest, ACollectionWritesHugePagesAndSyncsEarly) {
  const auto leave_garbage = [](Db& db) {
    PutValues(db);
    ASSERT_TRUE(db.Flush().ok());
    ASSERT_TRUE(db.Delete("3").ok());
  };
  ExpectHugeWritesAndEarlySyncs(leave_garbage, [](Db& db) { return db.CompactRange(); });
}

}  // namespace
}  // namespace beachdb::growing_value_table_test
