// Tests Db::OpenInMemory. backup/feed_and_memory_test.cc covers the operations that take paths.
#include <string>

#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "engine/feed_test_util.h"
#include "sim/fault_file_system.h"
#include "tests/support/test_world.h"

namespace beachdb::test {
namespace {

TEST(InMemoryTest, TheWholeEngineRunsWithoutAFile) {
  FaultFileSystem fs(PosixFileSystem());
  fs.StartRecording();
  TestWorld world(fs);
  Options options;
  options.write_buffer = 64u << 10;
  options.environment = &world;
  options.log = [](LogLevel level, std::string_view line) {
    EXPECT_TRUE(level < LogLevel::kWarning) << line;
  };
  Db db = *Db::OpenInMemory(options);
  ASSERT_TRUE(db.SetChangeRetention(512u << 10).ok());
  const auto value = [](int i) { return std::to_string(i) + std::string(i % 2 ? 5000 : 50, 'v'); };
  for (int i = 0; i < 400; ++i) ASSERT_TRUE(db.Put(std::to_string(i % 200), value(i)).ok());
  const ChangePosition position = *db.LatestChangePosition();
  ASSERT_TRUE(db.Delete("0").ok() && db.CompactRange().ok());
  for (int i = 1; i < 200; ++i) ASSERT_EQ(*db.Get(std::to_string(i)), value(200 + i));
  EXPECT_EQ(FirstAfter(db, position), "delete 0;");
  EXPECT_TRUE(db.Verify({.depth = VerifyDepth::kTree})->problems.empty());
  EXPECT_FALSE(Db::OpenInMemory(options)->Get("1")->has_value()) << "each database is separate";
  EXPECT_TRUE(db.Close().ok());
  EXPECT_EQ(fs.StopRecording().size(), 0u);
}

}  // namespace
}  // namespace beachdb::test
