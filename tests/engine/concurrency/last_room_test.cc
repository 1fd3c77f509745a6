// On a full disk, flushes, compactions and the WAL record of a deletion all compete for the disk
// reserve. These tests check that the deletion gets the space, whichever background job is running.
#include <cstdint>
#include <cstdio>
#include <functional>
#include <string>
#include <string_view>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "base/try.h"
#include "beachdb/db.h"
#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::concurrency::last_room_test {
namespace {

constexpr WriteOptions kBuffered{.durability = Durability::kBuffered};

// Writes about 8 KB. This is one large record or, if `tiny` is set, many small records that take
// more space in a table file than in the WAL.
Status WriteSome(Db& db, Random& random, bool tiny, const WriteOptions& options) {
  BatchBuilder batch;
  if (!tiny) batch.Put(fmt::format("{:06}", random.Uniform(1'000'000)), std::string(8000, 'x'));
  for (int i = 0; tiny && i < 400; ++i) {
    const char key[] = {static_cast<char>('0' + random.Uniform(10)),
                        static_cast<char>(random.Uniform(256)),
                        static_cast<char>(random.Uniform(256))};
    batch.Put({key, sizeof key}, "");
  }
  return batch.WriteTo(db, options);
}

Options OptionsFor(SimWorld& world) {
  return {.compression = Compression::kNone,
          .bottom_compression = Compression::kNone,
          .log = [](LogLevel, std::string_view) {},
          .environment = &world};
}

void RepeatUntilTheDiskIsFull(const std::function<Status()>& write) {
  Status written;
  while (written.ok()) written = write();
  EXPECT_EQ(written.error().code(), Code::kNoSpace) << written.ToString();
}

// Ends the database as a killed process would, and keeps the disk as full as it is.
void Crash(Db& db, FaultFileSystem& fs) {
  fs.Freeze();
  static_cast<void>(db.Close());  // It fails unless all memtables were flushed before the crash.
  const std::uint64_t free_bytes = *fs.FreeSpace("/db");
  fs.Heal();
  fs.LimitSpace(free_bytes);
}

// Deletes all records in three steps, and checks that writes then resume.
void ExpectDeletionsToMakeRoom(Db& db, SimWorld& world) {
  for (const char* end : {"1", "2", "a"}) {
    const Status deleted = db.DeleteRange("0", end, kBuffered);
    EXPECT_TRUE(deleted.ok()) << "up to " << end << ": " << deleted.ToString();
  }
  Status put;
  for (int second = 0; second < 10; ++second) {
    world.clock().SleepNanos(1'000'000'000);
    put = db.Put("conch", "spiral");
    if (put.ok()) return;
  }
  ADD_FAILURE() << "writes do not resume: " << put.ToString();
}

enum class Story : std::uint8_t {
  kFills,  // the database itself fills the disk
  kFillsAndReopens,
  kOthersFill,  // flushes fall behind, and then another program takes all free space
  kOthersFillAfterACrash,
};

void FillAndDelete(std::uint64_t seed) {
  SCOPED_TRACE("seed " + std::to_string(seed));
  Random random(seed);
  const auto story = static_cast<Story>(seed % 4);
  const bool others_fill = story == Story::kOthersFill || story == Story::kOthersFillAfterACrash;
  const bool tiny = seed / 4 % 3 == 0;
  SimDisk disk;
  FaultFileSystem fs(disk);
  const std::uint64_t space = tiny ? 1u << 20 : 2u << 20;
  if (!others_fill) fs.LimitSpace(space + random.Uniform(space));
  SimWorld world(fs, seed, SimWorld::Threads::kInterleaved);
  world.Run([&] {
    Options options{
        .write_buffer = std::size_t{128u << 10} << random.Uniform(tiny && others_fill ? 4 : 6),
        .table_size = 128u << 10,
        .compression = Compression::kNone,
        .bottom_compression = Compression::kNone,
        .log = [](LogLevel, std::string_view) {},
        .environment = &world};
    if (seed % 2 == 0 && random.OneIn(3)) options.log_owner = LogOwner::kCaller;
    auto db = Db::Open("/db", options);
    ASSERT_TRUE(db.ok());
    // Synced writes make the engine extend the WAL file in advance.
    const WriteOptions durability = random.OneIn(2) ? WriteOptions() : kBuffered;
    if (others_fill) fs.Inject({.ops = {FileOp::kOpen}, .name = ".sst"});
    Status put;
    while (put.ok()) put = WriteSome(*db, random, tiny, durability);
    ASSERT_EQ(put.error().code(), others_fill ? Code::kIoError : Code::kNoSpace);
    if (story == Story::kFillsAndReopens) {
      ASSERT_TRUE(db->Close().ok());
    } else if (story == Story::kOthersFillAfterACrash) {
      fs.Freeze();
      static_cast<void>(db->Close());  // It succeeds if a background edit has failed first.
    }
    if (others_fill) {
      fs.Heal();
      fs.LimitSpace(0);
    }
    if (story == Story::kFillsAndReopens || story == Story::kOthersFillAfterACrash) {
      db = Db::Open("/db", options);
      ASSERT_TRUE(db.ok()) << db.error().ToString();
    }
    if (others_fill) world.clock().SleepNanos(200'000'000);  // Wait until the flush is retried.
    ExpectDeletionsToMakeRoom(*db, world);
    fs.Heal();
  });
}

TEST(LastRoomTest, DeletionsGetItBeforeFlushesAndMerges) {
  CampaignSeeds seeds(60);
  while (const auto seed = seeds.Next()) FillAndDelete(*seed);
  std::printf("PROOF last_room seeds=%lu\n", seeds.given());
}

// Fills the disk with small tables, and kills the process in the middle of its background jobs. No
// other file may have taken the reserved space, because the recovered memtables must be flushed
// before a deletion is accepted.
void FillCrashAndDelete(std::uint64_t seed) {
  SCOPED_TRACE("seed " + std::to_string(seed));
  Random random(seed);
  SimDisk disk;
  FaultFileSystem fs(disk);
  fs.LimitSpace((1u << 20) + random.Uniform(1u << 20));
  SimWorld world(fs, seed, SimWorld::Threads::kInterleaved);
  world.Run([&] {
    const Options options{.write_buffer = std::size_t{random.OneIn(4) ? 512u : 128u} << 10,
                          .table_size = 64u << 10,
                          .compression = Compression::kNone,
                          .bottom_compression = Compression::kNone,
                          .log = [](LogLevel, std::string_view) {},
                          .environment = &world};
    auto db = Db::Open("/db", options);
    ASSERT_TRUE(db.ok());
    const bool ascending = random.OneIn(2);
    const WriteOptions durability = random.OneIn(3) ? WriteOptions() : kBuffered;
    const std::string value(random.OneIn(4) ? 5000 : 1000, 'x');
    std::uint64_t next = 0;
    const auto write = [&] {
      const std::uint64_t key = ascending ? next++ : random.Uniform(1'000'000);
      return db->Put(fmt::format("{:06}", key), value, durability);
    };
    RepeatUntilTheDiskIsFull(write);
    // Writes succeed again whenever a flush frees a WAL file, so the disk fills several times.
    fs.FreezeAfter(random.Uniform(std::uint64_t{1} << random.Uniform(8)));
    for (int i = 0; i < 300 && !fs.frozen(); ++i) {
      if (!write().ok()) world.clock().SleepNanos(random.Uniform(1'000'000));
    }
    Crash(*db, fs);
    db = Db::Open("/db", options);
    ASSERT_TRUE(db.ok()) << db.error().ToString();
    ExpectDeletionsToMakeRoom(*db, world);
    fs.Heal();
  });
}

TEST(LastRoomTest, DeletionsGetItAfterACrashOnAFullDisk) {
  CampaignSeeds seeds(100);
  while (const auto seed = seeds.Next()) FillCrashAndDelete(*seed);
  std::printf("PROOF last_room_after_crash seeds=%lu\n", seeds.given());
}

enum class Filler : std::uint8_t { kBulkLoads, kPutsAndBulkLoads, kRestarts, kCrashes };

// Fills the disk in ways that do not start with a reserve: with bulk loads, or with the first
// writes of one process after another.
void FillWithoutReserveAndDelete(std::uint64_t seed) {
  SCOPED_TRACE("seed " + std::to_string(seed));
  Random random(seed);
  const auto filler = static_cast<Filler>(seed % 4);
  SimDisk disk;
  FaultFileSystem fs(disk);
  fs.LimitSpace((700u << 10) + random.Uniform(2u << 20));
  SimWorld world(fs, seed, SimWorld::Threads::kInterleaved);
  world.Run([&] {
    Options options = OptionsFor(world);
    if (random.OneIn(2)) {
      options.write_buffer = 128u << 10;
      options.table_size = 64u << 10;
    }
    auto db = Db::Open("/db", options);
    ASSERT_TRUE(db.ok());
    const auto key = [&] { return fmt::format("{:06}", random.Uniform(1'000'000)); };
    const auto put = [&] { return db->Put(key(), std::string(1000, 'x'), kBuffered); };
    const auto load = [&]() -> Status {
      ASSIGN_OR_RETURN(BulkLoad bulk, db->NewBulkLoad());
      RETURN_IF_ERROR(bulk.Add(key(), std::string(30'000, 'x')));
      return bulk.Commit();
    };
    if (filler != Filler::kBulkLoads) RepeatUntilTheDiskIsFull(put);
    if (filler == Filler::kPutsAndBulkLoads) {
      ASSERT_TRUE(db->Delete("absent").ok());  // This deletion frees the reserve.
    }
    if (filler == Filler::kBulkLoads || filler == Filler::kPutsAndBulkLoads) {
      RepeatUntilTheDiskIsFull(load);
    } else {
      for (int restart = 0; restart < 12; ++restart) {
        if (filler == Filler::kCrashes) Crash(*db, fs);
        if (filler == Filler::kRestarts) {
          ASSERT_TRUE(db->Close().ok());
        }
        db = Db::Open("/db", options);
        ASSERT_TRUE(db.ok()) << db.error().ToString();
        RepeatUntilTheDiskIsFull(put);
      }
    }
    ExpectDeletionsToMakeRoom(*db, world);
    fs.Heal();
  });
}

TEST(LastRoomTest, DeletionsGetItAfterBulkLoadsAndRestarts) {
  CampaignSeeds seeds(32);
  while (const auto seed = seeds.Next()) FillWithoutReserveAndDelete(*seed);
}

TEST(LastRoomTest, DeletionsGetItWhileAnUncommittedLoadFillsTheDisk) {
  SimDisk disk;
  FaultFileSystem fs(disk);
  SimWorld world(fs, 1, SimWorld::Threads::kInterleaved);
  world.Run([&] {
    Options options = OptionsFor(world);
    options.table_size = 64u << 10;
    auto db = Db::Open("/db", options);
    for (int i = 0; i < 500; ++i)
      ASSERT_TRUE(db->Put(std::to_string(i), std::string(1000, 'x'), kBuffered).ok());
    ASSERT_TRUE(db->Close().ok());
    db = Db::Open("/db", options);
    fs.LimitSpace(2u << 20);
    {
      auto load = db->NewBulkLoad();
      for (int i = 1'000'000; load->Add(std::to_string(i), std::string(1000, 'x')).ok();) ++i;
      world.clock().SleepNanos(1'000'000'000);
      const Status deleted = db->Delete("1");
      EXPECT_TRUE(deleted.ok()) << deleted.ToString();
    }
    EXPECT_TRUE(db->Delete("1").ok());
    fs.Heal();
  });
}

// Makes flushes free the reserve at random moments, while WAL files are created and extended. Few
// of these races end in a failed deletion, so the test checks the order of the file system calls.
void FreeTheReserveDuringWrites(std::uint64_t seed, int& times_freed) {
  SCOPED_TRACE("seed " + std::to_string(seed));
  Random random(seed);
  SimDisk disk;
  FaultFileSystem fs(disk);
  SimWorld world(fs, seed, SimWorld::Threads::kInterleaved);
  world.Run([&] {
    auto db = Db::Open("/db", {.write_buffer = 2u << 20,
                               .compression = Compression::kNone,
                               .bottom_compression = Compression::kNone,
                               .log = [](LogLevel, std::string_view) {},
                               .environment = &world});
    ASSERT_TRUE(db.ok());
    const WriteOptions durability = random.OneIn(2) ? WriteOptions() : kBuffered;
    const std::string value(70'000, 'x');
    fs.StartRecording();
    for (int round = 0; round < 6; ++round) {
      // A large range delete starts a flush and does not wait for it. Its memtable is small, so
      // the next WAL file is small too, and the values have to extend it.
      ASSERT_TRUE(db->DeleteRange("0", "9", kBuffered).ok());
      fs.Inject({.ops = {FileOp::kOpen, FileOp::kWrite, FileOp::kSync},
                 .name = ".sst",
                 .skip = random.Uniform(3),
                 .times = 1,
                 .code = Code::kNoSpace});
      // A write fails if the reserve is freed while it runs.
      for (int i = 0; i < 6; ++i) static_cast<void>(db->Put(std::to_string(i), value, durability));
      fs.Heal();
      ASSERT_TRUE(db->Flush().ok());
      world.Pause();  // No job may free the reserve during the next deletion, which could use it.
    }
    bool freed = false;
    for (const FileCall& call : fs.StopRecording()) {
      if (call.path.ends_with("RESERVE")) {
        freed = call.op == FileOp::kRemove;
        if (freed) ++times_freed;
      }
      ASSERT_FALSE(freed && call.op == FileOp::kAllocate && call.path.ends_with(".wal"))
          << call.ToString();
    }
  });
}

TEST(LastRoomTest, NoWalFileGrowsWhileTheReserveIsFreed) {
  CampaignSeeds seeds(60);
  int times_freed = 0;
  while (const auto seed = seeds.Next()) FreeTheReserveDuringWrites(*seed, times_freed);
  EXPECT_TRUE(times_freed > 0 || seeds.given() == 1);
}

TEST(LastRoomTest, TheReserveCoversAGiantBatchOnlyUntilItIsFlushed) {
  SimDisk disk;
  SimWorld world(disk, 1, SimWorld::Threads::kInterleaved);
  world.Run([&] {
    auto db = Db::Open("/db", {.write_buffer = 128u << 10,
                               .log = [](LogLevel, std::string_view) {},
                               .environment = &world});
    ASSERT_TRUE(db.ok());
    ASSERT_TRUE(db->Put("giant", std::string(4u << 20, 'x')).ok());
    EXPECT_GT(*disk.FileSize("/db/RESERVE"), 4u << 20);
    ASSERT_TRUE(db->Flush().ok());
    EXPECT_LT(*disk.FileSize("/db/RESERVE"), 1u << 20);
  });
}

}  // namespace
}  // namespace beachdb::concurrency::last_room_test
