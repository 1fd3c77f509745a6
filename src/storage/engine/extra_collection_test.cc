// Tests when a collection runs in addition to the jobs of the compaction threads.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>

#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "tests/support/value_db.h"

namespace beachdb::extra_collection_test {
namespace {

class ExtraCollectionTest : public testing::Test, protected ValueDb {
 protected:
  static constexpr int kKeys = 200;

  ExtraCollectionTest() {
    options.compaction_threads = 1;
    Open();
    Fill(0, kKeys);
    Succeed(db->CompactRange());
    Wait(2);
  }

  // Lets all other scheduled tasks start whenever a job first reads one of the current value
  // tables, and records how many collections then run at once.
  void WatchValueTables() {
    for (const ValueTableStats& table : values().tables) {
      if (!watched_.insert(table.number).second) continue;
      WhenRead(table.number, [this] {
        most_at_once = std::max(most_at_once, ++running_);
        world.RunTasks();
        --running_;
      });
    }
  }
  void DeleteMostValues() {
    for (int i = 0; i < kKeys; ++i) {
      if (i % 4 != 0) Delete(i);
    }
    Succeed(db->Flush());
  }
  void ExpectAPauseToCollectWith(std::size_t jobs) {
    WatchValueTables();
    Wait(4);
    EXPECT_EQ(most_at_once, jobs);
    EXPECT_LE(values().bytes, model.size() * kLarge * 15 / 10);
    EXPECT_EQ(db->GetStats().background_error, "");
    fs.Heal();
    ExpectIntact();
  }

  std::size_t most_at_once = 0;

 private:
  std::set<std::uint64_t> watched_;
  std::size_t running_ = 0;
};

TEST_F(ExtraCollectionTest, EveryPauseRunsTwoCollectionsAtOnce) {
  for (int pause = 0; pause < 2; ++pause) {
    most_at_once = 0;
    DeleteMostValues();
    ExpectAPauseToCollectWith(2);
    Fill(0, kKeys);
    Succeed(db->CompactRange());
  }
}

TEST_F(ExtraCollectionTest, NoneRunsWhileWritesContinue) {
  for (int round = 0; round < 30; ++round) {
    for (int i = 0; i < kKeys; ++i) {
      if ((i * 7 + round * round) % 11 < 3) Put(i);
    }
    Succeed(db->Flush());
    WatchValueTables();
    world.RunTasks();
  }
  EXPECT_EQ(most_at_once, 1u);
}

TEST_F(ExtraCollectionTest, NoneRunsOnANearlyFullDisk) {
  DeleteMostValues();
  fs.LimitSpace(options.table_size);
  ExpectAPauseToCollectWith(1);
}

}  // namespace
}  // namespace beachdb::extra_collection_test
