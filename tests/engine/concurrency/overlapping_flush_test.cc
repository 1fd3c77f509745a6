// Tests flushes of large values that write their tables while the previous flush is still running.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include <gtest/gtest.h>

#include "base/random.h"
#include "beachdb/db.h"
#include "format/file_names.h"
#include "sim/fault_file_system.h"
#include "sim/power_cut.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"
#include "tests/support/campaign_seeds.h"
#include "tests/support/scan.h"
#include "tests/support/value_work.h"

namespace beachdb::concurrency::overlapping_flush_test {
namespace {

constexpr std::size_t kLargeValue = 8000;
constexpr std::size_t kMemTableBytes = 64u << 10;
constexpr WriteOptions kBuffered{.durability = Durability::kBuffered};

// A simulated database with small memtables, and a model of its acknowledged writes.
class Story {
 public:
  explicit Story(std::uint64_t seed)
      : random(seed), world(fs, seed, SimWorld::Threads::kInterleaved) {}

  void Open() {
    const auto log = [this](LogLevel, std::string_view line) { messages += line; };
    db.emplace(*Db::Open("/db", {.write_buffer = 2 * kMemTableBytes,
                                 .table_size = 4 * kMemTableBytes,
                                 .compression = Compression::kNone,
                                 .bottom_compression = Compression::kNone,
                                 .log = log,
                                 .environment = &world}));
  }

  // Overwrites one of a few keys, so that the order of the memtables decides the contents.
  Status Put(std::size_t bytes) {
    const std::string key = std::to_string(random.Uniform(20));
    const std::string value = std::to_string(++puts_) + std::string(bytes, 'v');
    const Status put = db->Put(key, value, kBuffered);
    if (put.ok()) model[key] = value;
    overlapped = overlapped || FlushesOverlap();
    return put;
  }

  bool FlushesOverlap() const {
    const auto is_flush = [](const JobStats& job) { return job.kind == EventKind::kFlush; };
    return std::ranges::count_if(db->RunningJobs(), is_flush) > 1;
  }

  // Checks the contents, and that only the tables in the MANIFEST remain once all jobs have ended.
  void ExpectModelAndNoOrphans() {
    ASSERT_TRUE(db->Flush().ok());
    EXPECT_TRUE(ScanAll(*db) == model);
    EXPECT_EQ(FirstProblem(*db), "");
    ExpectNoOrphans();
  }

  void ExpectNoOrphans() {
    world.clock().SleepNanos(5'000'000'000);
    std::set<std::uint64_t> files;
    const auto names = disk.List("/db");
    for (const std::string& name : *names) {
      const auto file = ParseFileName(name);
      if (file && file->type == FileType::kTable) files.insert(file->number);
    }
    EXPECT_EQ(files, LiveTables(*db));
  }

  // Makes flushes fail, and fills all memtables with large values.
  void FillMemTablesDuring(const Fault& fault) {
    fs.Inject(fault);
    while (Put(kLargeValue).ok()) {
    }
  }

  Random random;
  SimDisk disk;
  FaultFileSystem fs{disk};
  SimWorld world;
  std::string messages;
  std::optional<Db> db;
  KeyValues model;
  bool overlapped = false;

 private:
  int puts_ = 0;
};

// Runs `body` on a new database for each seed. Returns the number of runs whose result was true.
template <typename Body>
std::uint64_t CountStories(std::uint64_t quick, Body body) {
  CampaignSeeds seeds(quick);
  std::uint64_t count = 0;
  while (const auto seed = seeds.Next()) {
    SCOPED_TRACE("seed " + std::to_string(*seed));
    Story story(*seed);
    story.world.Run([&] {
      story.Open();
      if (body(story)) ++count;
      story.db.reset();
    });
  }
  return seeds.given() == 1 ? 1 : count;  // the replay of one seed need not reach the situation
}

TEST(OverlappingFlushTest, TheFlushesKeepTheOrderOfWritesAndSnapshots) {
  const auto run = [](Story& story) {
    for (int i = 0; i < 40; ++i) EXPECT_TRUE(story.Put(kLargeValue).ok());
    {
      const auto snapshot = story.db->GetSnapshot();
      const KeyValues before = story.model;
      for (int i = 0; i < 40; ++i) EXPECT_TRUE(story.Put(kLargeValue).ok());
      EXPECT_TRUE(story.db->Flush().ok());
      for (const auto& [key, value] : before) {
        EXPECT_TRUE(*story.db->Get(key, {.snapshot = &snapshot}) == value) << key;
      }
    }
    story.ExpectModelAndNoOrphans();
    return story.overlapped;
  };
  EXPECT_GT(CountStories(10, run), 0u) << "no flushes overlapped";
}

TEST(OverlappingFlushTest, SmallValuesAreFlushedOneMemTableAtATime) {
  CountStories(4, [](Story& story) {
    for (int i = 0; i < 400; ++i) EXPECT_TRUE(story.Put(1000).ok());
    EXPECT_FALSE(story.overlapped);
    return true;
  });
}

TEST(OverlappingFlushTest, AFailureOfEitherFlushLosesNothingAndLeavesNoFile) {
  const auto run = [](Story& story) {
    bool failed_in_overlap = false;
    for (int round = 0; round < 4; ++round) {
      story.fs.Inject({.ops = {FileOp::kOpen, FileOp::kWrite, FileOp::kSync},
                       .name = ".sst",
                       .skip = story.random.Uniform(20),
                       .times = 1 + story.random.Uniform(3),
                       .then = [&](const FileCall& call) {
                         failed_in_overlap = failed_in_overlap || story.FlushesOverlap();
                         if (call.op != FileOp::kSync) return;
                         story.disk.DropDirty(call.path, SimDisk::Dropped::kStays);
                       }});
      // A put fails while the memtables are full and their flush is failing.
      for (int i = 0; i < 30; ++i) static_cast<void>(story.Put(kLargeValue));
      story.fs.Heal();
    }
    story.world.clock().SleepNanos(1'000'000'000);
    story.ExpectModelAndNoOrphans();
    story.db.reset();
    story.disk.CutPower({DataFate::kLost, NameFate::kLost}, 1);
    story.Open();
    story.ExpectModelAndNoOrphans();
    return failed_in_overlap;
  };
  EXPECT_GT(CountStories(16, run), 0u) << "no call failed while flushes overlapped";
}

TEST(OverlappingFlushTest, AFlushCallDoesNotReturnAnErrorFromBeforeIt) {
  const auto run = [](Story& story) {
    bool failed_in_overlap = false;
    story.fs.Inject({.ops = {FileOp::kWrite},
                     .name = ".sst",
                     .skip = story.random.Uniform(6),
                     .times = 1,
                     .then = [&](const FileCall&) { failed_in_overlap = story.FlushesOverlap(); }});
    for (int i = 0; i < 100 && story.fs.FaultCount() == 0; ++i) {
      static_cast<void>(story.Put(kLargeValue));  // It fails if it waits for the failing flush.
    }
    story.ExpectModelAndNoOrphans();
    return failed_in_overlap;
  };
  EXPECT_GT(CountStories(40, run), 0u) << "no write failed while flushes overlapped";
}

TEST(OverlappingFlushTest, ACrashBetweenTheFlushesLosesNothing) {
  const auto run = [](Story& story) {
    for (int i = 0; i < 100 && !story.overlapped; ++i) EXPECT_TRUE(story.Put(kLargeValue).ok());
    story.fs.FreezeAfter(story.random.Uniform(20));
    static_cast<void>(story.db->Close());  // It fails unless it ends before the crash.
    story.db.reset();
    story.fs.Heal();
    story.Open();
    story.ExpectModelAndNoOrphans();
    return story.overlapped;
  };
  EXPECT_GT(CountStories(24, run), 0u) << "no flushes overlapped";
}

TEST(OverlappingFlushTest, SpaceForOneFlushAtATimeDoesNotCountAsAFullDisk) {
  const auto run = [](Story& story) {
    bool failed_in_overlap = false;
    // A compaction cannot take the fault, because none is due before the fourth flush has ended.
    story.fs.Inject({.ops = {FileOp::kWrite},
                     .name = ".sst",
                     .skip = story.random.Uniform(6),
                     .times = 1,
                     .code = Code::kNoSpace,
                     .then = [&](const FileCall&) { failed_in_overlap = story.FlushesOverlap(); }});
    bool refused = false;
    for (int i = 0; i < 30; ++i) refused = !story.Put(kLargeValue).ok() || refused;
    story.ExpectModelAndNoOrphans();
    if (failed_in_overlap) {
      EXPECT_FALSE(refused);
      EXPECT_EQ(story.messages.find("disk is full"), std::string::npos) << story.messages;
    }
    return failed_in_overlap;
  };
  EXPECT_GT(CountStories(24, run), 0u) << "no write failed while flushes overlapped";
}

TEST(OverlappingFlushTest, AReadOnlyDatabaseRemovesTheTablesOfAnOverlappingFlush) {
  const auto run = [](Story& story) {
    for (int i = 0; i < 100 && !story.FlushesOverlap(); ++i) {
      EXPECT_TRUE(story.Put(kLargeValue).ok());
    }
    bool failed_in_overlap = false;
    story.fs.Inject({.ops = {FileOp::kSync}, .name = ".wal", .then = [&](const FileCall&) {
                       failed_in_overlap = failed_in_overlap || story.FlushesOverlap();
                     }});
    EXPECT_FALSE(story.db->SyncWal().ok());
    story.ExpectNoOrphans();
    EXPECT_TRUE(story.db->RunningJobs().empty());
    story.fs.Heal();
    return failed_in_overlap;
  };
  EXPECT_GT(CountStories(16, run), 0u) << "no sync failed while flushes overlapped";
}

TEST(OverlappingFlushTest, TheRetriesOfAFailingFlushRunAlone) {
  CountStories(2, [](Story& story) {
    int retries = 0;
    const auto check = [&](const FileCall&) {
      if (story.messages.find("flush failed") == std::string::npos) return;
      story.world.clock().SleepNanos(1'000'000);  // lets an overlapping flush start
      EXPECT_FALSE(story.FlushesOverlap());
      ++retries;
    };
    story.FillMemTablesDuring({.ops = {FileOp::kSync}, .name = ".sst", .then = check});
    story.world.clock().SleepNanos(1'000'000'000);
    story.fs.Heal();
    story.world.clock().SleepNanos(1'000'000'000);
    story.ExpectModelAndNoOrphans();
    EXPECT_GT(retries, 0);
    return true;
  });
}

TEST(OverlappingFlushTest, FlushesDoNotOverlapWhileTheReserveIsFreed) {
  CountStories(2, [](Story& story) {
    story.FillMemTablesDuring({.ops = {FileOp::kOpen}, .name = ".sst"});
    story.world.clock().SleepNanos(1'000'000);
    story.fs.Heal();
    // The first flush frees the reserve, and then syncs two tables. The second flush is slow.
    story.fs.Inject({.ops = {FileOp::kOpen}, .name = ".sst", .times = 1, .code = Code::kNoSpace});
    bool checked = false;
    const auto check = [&](const FileCall&) {
      story.world.clock().SleepNanos(1'000'000'000);
      EXPECT_FALSE(story.FlushesOverlap());
      checked = true;
    };
    story.fs.Inject({.ops = {FileOp::kSync}, .name = ".sst", .skip = 2, .times = 1, .then = check});
    story.world.clock().SleepNanos(500'000'000);
    EXPECT_NE(story.messages.find("disk is full"), std::string::npos) << story.messages;
    EXPECT_FALSE(checked);
    story.ExpectModelAndNoOrphans();  // Its Flush seals the third memtable.
    EXPECT_TRUE(checked);
    return true;
  });
}

}  // namespace
}  // namespace beachdb::concurrency::overlapping_flush_test
