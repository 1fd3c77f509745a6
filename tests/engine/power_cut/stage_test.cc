// Simulates power cuts while the stage of a WAL file is reused. New small records overwrite older
// ones in the stage, so older records that were synced must first be durable at their final
// position.
#include <string>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "tests/support/cut_enumeration.h"
#include "tests/support/cut_story.h"
#include "wal/log_stage.h"

namespace beachdb::stage_test {
namespace {

TEST(StageCutTest, WhatASyncHasCoveredOutlivesTheNextFillingOfTheStage) {
  CutStory story;
  SimWorld world(story.disk(), 1, SimWorld::Threads::kInline);
  Options options = StoryOptions(world);
  options.write_buffer = 1u << 20;  // all writes go to one WAL file
  auto db = Db::Open(kSimDirectory, options);
  ASSERT_TRUE(db.ok()) << db.error().ToString();
  const std::string value(200, 'v');
  const auto stage = [&](int first, int count) {
    std::vector<std::string> keys;
    for (int i = first; i < first + count; ++i) {
      keys.push_back(fmt::format("key{:04}", i));
      story.Expect(db->Put(keys.back(), value, {.durability = Durability::kBuffered}), "put");
    }
    return keys;
  };
  const std::vector<std::string> early = stage(0, 20);
  story.Expect(db->SyncWal(), "sync");
  story.Synced(early);
  // Write twice the capacity of the stage.
  stage(20, static_cast<int>(2 * LogStage::kCapacity / value.size()));
  EXPECT_EQ(story.CutEverywhere(), "");
}

}  // namespace
}  // namespace beachdb::stage_test
