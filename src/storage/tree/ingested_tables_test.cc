#include "tree/ingested_tables.h"

#include <cstddef>
#include <string>

#include <gtest/gtest.h>

#include "format/identity.h"
#include "format/text_line.h"
#include "tests/support/memory_file_system.h"

namespace beachdb::ingested_tables_test {
namespace {

constexpr const char* kPath = "/db/INGESTED";

class IngestedTablesTest : public testing::Test {
 protected:
  static FileIdentity Identity(std::uint64_t seed) { return {MakeDatabaseId(seed, seed), 1}; }

  MemoryFileSystem disk_;
  IngestedTables tables_{disk_, "/db"};
  const Logger silent_{[](LogLevel, std::string_view) {}};
};

TEST_F(IngestedTablesTest, TheLineMatchesTheFormatSpecification) {
  const auto database = ParseDatabaseId("5c3e6f0a-1b2c-4d5e-8f90-a1b2c3d4e5f6");
  ASSERT_TRUE(tables_.Note({{125, {*database, 1}}}).ok());
  EXPECT_EQ(disk_.Bytes(kPath), "table 000125 5c3e6f0a-1b2c-4d5e-8f90-a1b2c3d4e5f6 1 8279f64d\n");
}

TEST_F(IngestedTablesTest, WhatIsNotedIsRead) {
  EXPECT_TRUE(tables_.Read().empty());
  ASSERT_TRUE(tables_.Note({{7, Identity(1)}, {8, Identity(2)}}).ok());
  ASSERT_TRUE(tables_.Note({{9, Identity(3)}}).ok());
  const IngestedTables::Notes noted = {{7, Identity(1)}, {8, Identity(2)}, {9, Identity(3)}};
  EXPECT_EQ(tables_.Read(), noted);
  const IngestedTables::Notes live = {{8, Identity(2)}};
  tables_.Reset(live, silent_);
  EXPECT_EQ(tables_.Read(), live);
  tables_.Reset({}, silent_);
  EXPECT_FALSE(disk_.Has(kPath));
}

TEST_F(IngestedTablesTest, ATornOrDamagedLineTakesNoOtherWithIt) {
  ASSERT_TRUE(tables_.Note({{7, Identity(1)}, {8, Identity(2)}}).ok());
  const std::string whole = disk_.Bytes(kPath);
  for (std::size_t cut = 0; cut < whole.size(); ++cut) {
    disk_.Bytes(kPath) = whole.substr(0, cut);
    ASSERT_TRUE(tables_.Note({{9, Identity(3)}}).ok());
    const IngestedTables::Notes read = tables_.Read();
    EXPECT_TRUE(read.contains(9)) << "cut at " << cut;
    EXPECT_EQ(read.contains(7), cut >= whole.find('\n')) << "cut at " << cut;
  }
  for (std::size_t at = 0; at < whole.size() / 2; ++at) {
    std::string damaged = whole;
    damaged[at] = static_cast<char>(damaged[at] ^ 0x20);
    disk_.Bytes(kPath) = damaged;
    EXPECT_FALSE(tables_.Read().contains(7)) << "byte " << at;
  }
}

TEST_F(IngestedTablesTest, AForeignFileIsNotChanged) {
  ASSERT_TRUE(disk_.WriteFileSynced(kPath, "the only copy").ok());
  EXPECT_TRUE(tables_.Note({{7, Identity(1)}}).ok());
  EXPECT_TRUE(tables_.Read().empty());
  tables_.Reset({}, silent_);
  EXPECT_EQ(disk_.Bytes(kPath), "the only copy");
}

}  // namespace
}  // namespace beachdb::ingested_tables_test
