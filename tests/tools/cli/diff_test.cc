// Tests `beach diff`, which prints the differences between two databases.
#include <cstdint>
#include <filesystem>
#include <map>
#include <random>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include "base/strings.h"
#include "beachdb/db.h"
#include "tests/tools/cli/program.h"

namespace beachdb::diff_test {
namespace {

using ::testing::HasSubstr;
using Json = nlohmann::json;
using Records = std::map<std::string, std::string>;

class DiffTest : public ::testing::Test {
 protected:
  // Expects the given exit code, and nothing on stderr.
  std::string Diff(int exit_code, std::vector<std::string> arguments = {}) const {
    arguments.insert(arguments.begin(), {"diff", first_, second_});
    const ProgramResult result = RunProgram("beach", arguments);
    EXPECT_EQ(result.exit_code, exit_code) << result.err;
    EXPECT_EQ(result.err, "");
    return result.out;
  }
  static Db Open(const std::string& path) {
    auto db = Db::Open(path, {.log = [](LogLevel, std::string_view) {}});
    EXPECT_TRUE(db.ok());
    return *std::move(db);
  }
  static void Store(const std::string& path, const Records& records) {
    Db db = Open(path);
    WriteBatch batch;
    for (const auto& [key, value] : records) EXPECT_TRUE(batch.Put(key, value).ok());
    EXPECT_TRUE(db.Write(batch).ok());
    EXPECT_TRUE(db.Close().ok());
  }
  void StoreBoth() const {
    Store(first_, {{"a", "1"}, {"b", "2"}, {"c", "3"}, {"d", "4"}});
    Store(second_, {{"b", "2"}, {"c", "III"}, {"d", "4"}, {"e", "5"}});
  }

  const TestFolder folder_;
  const std::string first_ = folder_.Path("first");
  const std::string second_ = folder_.Path("second");
};

TEST_F(DiffTest, EachFormatSaysWhoHasTheRecord) {
  StoreBoth();
  EXPECT_EQ(Diff(1), "- a  1\n- c  3\n+ c  III\n+ e  5\n");
  EXPECT_EQ(Diff(1, {"--format", "tsv"}), "-\ta\t1\n-\tc\t3\n+\tc\tIII\n+\te\t5\n");
  EXPECT_EQ(Diff(1, {"--format", "hex", "--to", "b"}), "-\t61\t31\n");
  EXPECT_EQ(Diff(1, {"--format", "csv", "--to", "b"}), "diff,key,value\n-,a,1\n");
  const std::string json = Diff(1, {"--json", "--from", "d"});
  EXPECT_EQ(Json::parse(json), Json({{"diff", "+"}, {"key", "e"}, {"value", "5"}}));
  EXPECT_EQ(Diff(1, {"--format", "jsonl", "--from", "d"}), json);
}

TEST_F(DiffTest, BoundsAndALimitLeaveOutTheRest) {
  StoreBoth();
  EXPECT_EQ(Diff(1, {"--limit", "2"}), "- a  1\n- c  3\n+ c  III\n");
  EXPECT_EQ(Diff(1, {"--prefix", "e"}), "+ e  5\n");
  EXPECT_EQ(Diff(0, {"--from", "d", "--to", "e"}), "");
  EXPECT_EQ(Diff(1, {"--count"}),
            "1 key only in the first, 1 key only in the second, 1 key with another value\n");
  EXPECT_EQ(Json::parse(Diff(0, {"--count", "--json", "--prefix", "b"})),
            Json({{"only_first", 0}, {"only_second", 0}, {"other_values", 0}}));
}

TEST_F(DiffTest, RandomDatabasesDifferAsTheirRecordsDo) {
  const std::uint32_t seed = std::random_device()();
  SCOPED_TRACE("seed " + std::to_string(seed));
  std::mt19937 random(seed);
  Records first;
  Records second;
  for (int i = 0; i < 2000; ++i) {
    std::string key;
    do
      key.push_back(
          static_cast<char>("\0\x01"
                            "a\xff"[random() % 4]));
    while (random() % 4 != 0);
    if (random() % 8 != 0) first[key] = std::to_string(random() % 2);
    if (random() % 8 != 0) second[key] = std::to_string(random() % 2);
  }
  Store(first_, first);
  Store(second_, second);
  std::map<std::string, std::string> lines;  // by key
  for (const auto& [key, value] : first) {
    const auto other = second.find(key);
    if (other == second.end() || other->second != value) {
      lines[key] = "-\t" + HexEncode(key) + "\t" + HexEncode(value) + "\n";
    }
  }
  for (const auto& [key, value] : second) {
    const auto other = first.find(key);
    if (other == first.end() || other->second != value) {
      lines[key] += "+\t" + HexEncode(key) + "\t" + HexEncode(value) + "\n";
    }
  }
  std::string want;
  for (const auto& [key, line] : lines) want += line;
  EXPECT_EQ(Diff(1, {"--format", "hex"}), want);
}

TEST_F(DiffTest, ARunningWriterIsComparedWithItsCheckpoint) {
  Db writer = Open(first_);
  ASSERT_TRUE(writer.Put("conch", "spiral").ok());
  ASSERT_TRUE(writer.Checkpoint(second_).ok());
  EXPECT_EQ(Diff(0), "");
  ASSERT_TRUE(writer.Put("whelk", "grey").ok());
  EXPECT_EQ(Diff(1), "- whelk  grey\n");
  ASSERT_TRUE(writer.Close().ok());
}

TEST_F(DiffTest, WhatHasEndedIsNotThereAndWhenItEndsIsNotCompared) {
  constexpr std::uint64_t kFarAway = 1ull << 40;
  Db first = Open(first_);
  ASSERT_TRUE(first.PutExpiring("gone", "v", 1).ok());
  ASSERT_TRUE(first.PutExpiring("lasts", "v", kFarAway).ok());
  ASSERT_TRUE(first.Close().ok());
  Store(second_, {{"lasts", "v"}});
  EXPECT_EQ(Diff(0), "");
}

TEST_F(DiffTest, DamageIsNoDifference) {
  StoreBoth();
  for (const auto& entry : std::filesystem::directory_iterator(second_)) {
    if (entry.path().extension() != ".sst") continue;
    std::string bytes = ReadWholeFile(entry.path());
    bytes[70] ^= 1;  // Corrupt the first block, which follows the 64-byte header.
    folder_.Write("second/" + entry.path().filename().string(), bytes);
  }
  const ProgramResult result = RunProgram("beach", {"diff", first_, second_});
  EXPECT_EQ(result.exit_code, 3) << result.err;
  EXPECT_EQ(result.out, "");
}

TEST_F(DiffTest, BothDatabasesMustBeThere) {
  Store(first_, {{"a", "1"}});
  const ProgramResult missing = RunProgram("beach", {"diff", first_, second_});
  EXPECT_EQ(missing.exit_code, 2);
  EXPECT_THAT(missing.err, HasSubstr("second"));
  EXPECT_FALSE(std::filesystem::exists(second_));
  EXPECT_EQ(RunProgram("beach", {"diff", first_}).exit_code, 2);
}

}  // namespace
}  // namespace beachdb::diff_test
