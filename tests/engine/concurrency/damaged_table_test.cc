// Checks that a damaged table never makes a call wait forever, and never blocks unrelated work.
//
// Each story writes "old" keys, damages tables that hold them, and then writes many "new" keys
// while it also calls the database with old keys. Only those calls may fail.
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "beachdb/db.h"
#include "format/file_names.h"
#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"
#include "tests/support/campaign_seeds.h"
#include "tests/support/value_work.h"

namespace beachdb::concurrency::damaged_table_test {
namespace {

constexpr std::uint64_t kSecond = 1'000'000'000;
constexpr std::size_t kLarge = 3000;
constexpr int kOldKeys = 120;
constexpr WriteOptions kBuffered{.durability = Durability::kBuffered};

std::string OldKey(std::uint64_t i) { return "old" + std::to_string(1000 + i); }

class Story {
 public:
  explicit Story(std::uint64_t seed)
      : random_(seed), world_(fs_, seed, SimWorld::Threads::kInterleaved) {
    options_.compaction_threads = random_.OneIn(3) ? 2 : 1;
  }

  // Runs `body`, and aborts if that takes a day of simulated time.
  void Run(const std::function<void()>& body) {
    world_.Run([&] {
      SimScheduler& scheduler = world_.scheduler();
      bool done = false;
      const SimScheduler::ThreadId watchdog = scheduler.Spawn("watchdog", [&] {
        scheduler.SleepUntil(scheduler.Now() + 86'400 * kSecond, [&] { return done; });
        if (!done) scheduler.AbortWithThreads();
      });
      body();
      db_.reset();
      done = true;
      scheduler.Join(watchdog);
    });
  }

  Db& db() { return *db_; }
  Random& random() { return random_; }
  FaultFileSystem& fs() { return fs_; }
  void Sleep(std::uint64_t seconds) { world_.clock().SleepNanos(seconds * kSecond); }
  void Open() {
    db_.reset();
    db_.emplace(Db::Open("/db", options_).value());
  }

  // Writes every `step`th old key, and flushes.
  void WriteOld(std::size_t value_bytes, std::uint64_t step = 1) {
    for (std::uint64_t i = 0; i < kOldKeys; i += step) {
      ASSERT_TRUE(db_->Put(OldKey(i), std::string(value_bytes, 'o'), kBuffered).ok());
    }
    ASSERT_TRUE(db_->Flush().ok());
  }
  // Closes the database, and flips a bit in each of `tables`, at `offset` or else anywhere.
  void Corrupt(const std::set<std::uint64_t>& tables, std::optional<std::uint64_t> offset = {}) {
    db_.reset();
    for (const std::uint64_t table : tables) {
      const auto file =
          disk_.Open(JoinPath("/db", TableName(table)), OpenMode::kReadWrite, IoMode::kBuffered);
      if (!file.ok()) continue;  // A last compaction has replaced the table.
      const std::uint64_t at = offset.value_or(random_.Uniform((*file)->Size().value()));
      std::string byte(1, '\0');
      ASSERT_TRUE((*file)->ReadAt(at, byte).ok());
      byte[0] = static_cast<char>(byte[0] ^ 1);
      ASSERT_TRUE((*file)->WriteAt(at, byte).ok());
    }
  }
  void MakeUnreadable(const std::set<std::uint64_t>& tables) {
    for (const std::uint64_t table : tables) {
      fs_.Inject({.ops = {FileOp::kRead}, .name = TableName(table)});
    }
    unreadable_ = true;
  }

  // Writes two new keys into a level 0 table of their own.
  void WriteNew() {
    for (int i = 0; i < 2; ++i) {
      const std::string key = "new" + std::to_string(random_.Uniform(20));
      std::string& value = new_values_[key] = std::to_string(random_.Next());
      if (random_.OneIn(4)) value.resize(kLarge, 'n');
      Status put = db_->Put(key, value, kBuffered);
      // An I/O error counts as damage only after it has lasted for a second.
      if (!put.ok() && unreadable_) {
        Sleep(2);
        put = db_->Put(key, value, kBuffered);
      }
      ASSERT_TRUE(put.ok()) << put.ToString();
    }
    ASSERT_TRUE(db_->Flush().ok());
  }
  // Writes more tables than level 0 may hold, and calls `between` after each.
  void ExpectWritesToContinue(const std::function<void()>& between = [] {}) {
    for (int run = 0; run < 100 && !testing::Test::HasFailure(); ++run) {
      WriteNew();
      between();
    }
    for (const auto& [key, value] : new_values_) {
      const auto found = db_->Get(key);
      ASSERT_TRUE(found.ok()) << found.error().ToString();
      EXPECT_TRUE(*found == value) << key;
    }
  }
  // Checks that level 0 is compacted, and that failed jobs are retried ever less often.
  void ExpectToComeToRest() {
    Sleep(600);
    EXPECT_LT(db_->GetStats().levels[0].files, 32u);
    const std::uint64_t reads = fs_.Count(FileOp::kRead);
    Sleep(60);
    EXPECT_LT(fs_.Count(FileOp::kRead) - reads, 600u);
  }

 private:
  Random random_;
  SimDisk disk_;
  FaultFileSystem fs_{disk_};
  SimWorld world_;
  Options options_{.memory_budget = 8u << 20,
                   .write_buffer = 128u << 10,
                   .table_size = 64u << 10,
                   .compression = Compression::kNone,
                   .bottom_compression = Compression::kNone,
                   .log = [](LogLevel, std::string_view) {},
                   .environment = &world_};
  std::optional<Db> db_;
  std::map<std::string, std::string> new_values_;
  bool unreadable_ = false;
};

// Calls the database with old keys, or lets time pass. The calls may fail, but must return.
void DisturbOldKeys(Story& story) {
  Random& random = story.random();
  Db& db = story.db();
  const std::uint64_t first = random.OneIn(2) ? 0 : random.Uniform(kOldKeys);
  const std::string begin = OldKey(first);
  const std::string end = OldKey(random.OneIn(2) ? kOldKeys : first + 1 + random.Uniform(20));
  switch (random.Uniform(40)) {
    case 0:
      return static_cast<void>(db.DeleteRange(begin, end, kBuffered));
    case 1:
      return static_cast<void>(db.CompactRange(begin, end));
    case 2:
      return static_cast<void>(db.Delete(begin, kBuffered));
    case 3:
      return static_cast<void>(db.Put(begin, std::string(kLarge, 'o'), kBuffered));
    case 4:
      return static_cast<void>(db.Get(begin));
    case 5:
      return story.Sleep(1 + random.Uniform(15));
    default:
      return;
  }
}

void TellRandomStory(Story& story) {
  Random& random = story.random();
  story.Open();
  story.WriteOld(random.OneIn(3) ? 500 : kLarge);
  if (!random.OneIn(4)) {
    ASSERT_TRUE(story.db().CompactRange().ok());
  }
  for (std::uint64_t runs = random.Uniform(3); runs > 0; --runs) {
    story.WriteOld(random.OneIn(2) ? 100 : kLarge, 2 + random.Uniform(8));
  }
  story.Sleep(1);
  // Choose among the tables of the levels more often, because value tables outnumber them.
  const std::vector<TableStats> in_levels = story.db().GetStats().tables;
  const std::set<std::uint64_t> live = LiveTables(story.db());
  const std::vector<std::uint64_t> all(live.begin(), live.end());
  std::set<std::uint64_t> damaged{in_levels[random.Uniform(in_levels.size())].number};
  if (random.OneIn(4)) damaged.clear();
  if (damaged.empty() || random.OneIn(2)) damaged.insert(all[random.Uniform(all.size())]);
  const bool unreadable = random.OneIn(3);
  if (!unreadable) story.Corrupt(damaged);
  story.Open();
  if (unreadable) story.MakeUnreadable(damaged);
  story.ExpectWritesToContinue([&] { DisturbOldKeys(story); });
  story.ExpectToComeToRest();
}

TEST(DamagedTableTest, NoCallWaitsForeverAndUnrelatedWritesContinue) {
  CampaignSeeds seeds(12);
  while (const std::optional<std::uint64_t> seed = seeds.Next()) {
    SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(*seed));
    Story story(*seed);
    story.Run([&] { TellRandomStory(story); });
    if (HasFailure()) return;
  }
}

// Leaves one corrupt table in the levels, which refers to large values. Returns its file number.
std::uint64_t CorruptATableOfReferences(Story& story) {
  story.Open();
  story.WriteOld(kLarge);
  EXPECT_TRUE(story.db().CompactRange().ok());
  const std::uint64_t table = story.db().GetStats().tables.at(0).number;
  story.Corrupt({table}, 200);
  story.Open();
  return table;
}

TEST(DamagedTableTest, ARangeDeleteRemovesACorruptTableAndItsValues) {
  Story story(1);
  story.Run([&] {
    const std::uint64_t table = CorruptATableOfReferences(story);
    // These values stay live, and another table refers to them.
    for (int i = 0; i < 10; ++i) {
      ASSERT_TRUE(story.db().Put("kept" + std::to_string(i), std::string(kLarge, 'k')).ok());
    }
    ASSERT_TRUE(story.db().DeleteRange(OldKey(0), OldKey(kOldKeys)).ok());
    ASSERT_TRUE(story.db().Flush().ok());
    story.Sleep(1);
    EXPECT_FALSE(LiveTables(story.db()).contains(table));
    EXPECT_EQ(story.db().GetValueStats().live_bytes, 10 * kLarge);
    EXPECT_EQ(story.db().GetStats().background_error, "");
    EXPECT_EQ(FirstProblem(story.db()), "");
  });
}

TEST(DamagedTableTest, ATableThatBlocksLevel0IsReportedUntilItIsDeleted) {
  Story story(1);
  story.Run([&] {
    const std::uint64_t table = CorruptATableOfReferences(story);
    story.ExpectWritesToContinue(
        [&] { ASSERT_TRUE(story.db().Put(OldKey(5), std::string(1000, 'o'), kBuffered).ok()); });
    const Status compacted = story.db().CompactRange();
    ASSERT_FALSE(compacted.ok());
    EXPECT_NE(compacted.error().message().find(TableName(table)), std::string::npos);
    EXPECT_NE(story.db().GetStats().background_error.find(TableName(table)), std::string::npos);

    ASSERT_TRUE(story.db().DeleteRange(OldKey(0), OldKey(kOldKeys)).ok());
    ASSERT_TRUE(story.db().Flush().ok());
    story.ExpectToComeToRest();
    EXPECT_EQ(story.db().GetStats().background_error, "");
    EXPECT_EQ(FirstProblem(story.db()), "");
  });
}

// Leaves level 0 one table short of a compaction. Its newest table is corrupt, and its oldest holds
// only overwritten values. A deeper level holds the old keys.
void CorruptTheNewestTableOfLevel0(Story& story) {
  story.Open();
  story.WriteOld(kLarge);
  ASSERT_TRUE(story.db().CompactRange().ok());
  for (int run = 0; run < 17; ++run) {
    for (int i = 0; run < 2 && i < 15; ++i) {
      const std::string key = "mid" + std::to_string(i);
      ASSERT_TRUE(story.db().Put(key, std::string(kLarge, 'm'), kBuffered).ok());
    }
    if (run > 0) {
      ASSERT_TRUE(story.db().Put("next", std::string(500, 'n'), kBuffered).ok());
    }
    ASSERT_TRUE(story.db().Flush().ok());
  }
  story.Corrupt({*LiveTables(story.db()).rbegin()}, 200);
  story.Open();
}

void DeleteOld(Story& story, std::uint64_t begin, std::uint64_t end) {
  for (std::uint64_t i = begin; i < end; ++i) {
    ASSERT_TRUE(story.db().Delete(OldKey(i), kBuffered).ok());
  }
  ASSERT_TRUE(story.db().Flush().ok());
}

TEST(DamagedTableTest, DeletedValuesAreFreedBelowACorruptLevel0) {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    SCOPED_TRACE(seed);
    Story story(seed);
    story.Run([&] {
      CorruptTheNewestTableOfLevel0(story);
      DeleteOld(story, 0, 1);
      story.Sleep(5);
      DeleteOld(story, 1, kOldKeys);
      story.Sleep(60);
      EXPECT_LE(story.db().GetValueStats().live_bytes, 30 * kLarge);
    });
  }
}

TEST(DamagedTableTest, AMergeAboveACorruptTableYieldsIfItLacksSpace) {
  Story story(1);
  story.Run([&] {
    CorruptTheNewestTableOfLevel0(story);
    // No table of these three is as large as the other two, so only all of them can be merged.
    DeleteOld(story, 0, 30);
    DeleteOld(story, 30, 70);
    story.Sleep(5);
    story.fs().Inject({.ops = {FileOp::kSync}, .name = ".sst", .skip = 1, .code = Code::kNoSpace});
    DeleteOld(story, 70, kOldKeys);
    story.Sleep(30);
    EXPECT_LE(story.db().GetValueStats().live_bytes, 30 * kLarge);
    story.fs().Heal();
  });
}

TEST(DamagedTableTest, AStoppedWriterGetsTheErrorIfNoTableCanBeRead) {
  Story story(1);
  story.Run([&] {
    story.Open();
    story.fs().Inject({.ops = {FileOp::kRead}, .name = ".sst"});
    Status put;
    for (int run = 0; run < 200 && put.ok(); ++run) {
      put = story.db().Put(OldKey(0), std::string(100, 'o'), kBuffered);
      ASSERT_TRUE(story.db().Flush().ok());
    }
    EXPECT_FALSE(put.ok());
    story.fs().Heal();
  });
}

}  // namespace
}  // namespace beachdb::concurrency::damaged_table_test
