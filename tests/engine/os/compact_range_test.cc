// Tests Db::CompactRange with concurrent writers. It must wait only for its own range, so it has to
// finish even if the writes never stop.
#include <atomic>
#include <cstdint>
#include <string>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"

namespace beachdb::compact_range_test {
namespace {

constexpr WriteOptions kBuffered{.durability = Durability::kBuffered};

std::string Key(std::uint64_t i) { return fmt::format("key{:06}", i % 5000); }

TEST(CompactRangeTest, ItEndsWhileOthersWriteOnWhateverTheRange) {
  constexpr std::uint64_t kWritesMax = 60'000;  // reached only if CompactRange waits for the writer
  for (const bool everything : {false, true}) {
    SCOPED_TRACE(everything ? "all keys" : "a range without keys");
    SimDisk disk;
    SimWorld world(disk, 3, SimWorld::Threads::kInterleaved);
    std::uint64_t writes = 0;
    world.Run([&] {
      Options options;
      options.write_buffer = options.table_size = 64u << 10;
      options.environment = &world;
      options.log = [](LogLevel, std::string_view) {};
      auto opened = Db::Open("/db", options);
      ASSERT_TRUE(opened.ok()) << opened.error().ToString();
      Db db = *std::move(opened);
      std::atomic<bool> done{false};
      const auto writer = world.scheduler().Spawn("writer", [&] {
        for (; !done && writes < kWritesMax; ++writes) {
          const Status put = db.Put(Key(writes * 7919), std::string(100, 'v'), kBuffered);
          ASSERT_TRUE(put.ok()) << put.ToString();
        }
      });
      world.scheduler().SleepUntil(UINT64_MAX - 1, [&] { return writes >= 3000; });
      for (int i = 0; i < 3; ++i) {
        const Status compacted = everything ? db.CompactRange() : db.CompactRange("zz", "zzz");
        ASSERT_TRUE(compacted.ok()) << compacted.ToString();
      }
      done = true;
      world.scheduler().Join(writer);
    });
    EXPECT_LT(writes, kWritesMax);
  }
}

TEST(CompactRangeTest, WhatWasThereIsMergedDownHoweverMuchComesMeanwhile) {
  SimDisk disk;
  SimWorld world(disk, 5, SimWorld::Threads::kInterleaved);
  world.Run([&] {
    Options options;
    options.write_buffer = options.table_size = 64u << 10;
    options.compaction_threads = 2;
    options.environment = &world;
    options.log = [](LogLevel, std::string_view) {};
    auto opened = Db::Open("/db", options);
    ASSERT_TRUE(opened.ok()) << opened.error().ToString();
    Db db = *std::move(opened);
    // Put and delete keys that the writer never touches. The compaction must remove all their
    // versions.
    for (int i = 0; i < 500; ++i) {
      ASSERT_TRUE(db.Put(fmt::format("old{:03}", i), std::string(300, 'o'), kBuffered).ok());
    }
    ASSERT_TRUE(db.Flush().ok());
    for (int i = 0; i < 500; ++i) {
      ASSERT_TRUE(db.Delete(fmt::format("old{:03}", i), kBuffered).ok());
    }
    std::atomic<bool> done{false};
    const auto writer = world.scheduler().Spawn("writer", [&] {
      for (std::uint64_t i = 0; !done && i < 60'000; ++i) {
        ASSERT_TRUE(db.Put(Key(i * 7919), std::string(100, 'v'), kBuffered).ok());
      }
    });
    ASSERT_TRUE(db.CompactRange("old", "ole").ok());
    done = true;
    world.scheduler().Join(writer);
    for (const int i : {0, 250, 499}) {
      const auto history = db.History(fmt::format("old{:03}", i));
      ASSERT_TRUE(history.ok());
      EXPECT_TRUE(history->empty()) << i;
    }
  });
}

}  // namespace
}  // namespace beachdb::compact_range_test
