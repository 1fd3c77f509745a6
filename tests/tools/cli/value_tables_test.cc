// Tests that the commands of beach that describe files also describe value tables.
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include "beachdb/db.h"
#include "format/file_names.h"
#include "tests/tools/cli/program.h"

namespace beachdb::value_tables_test {
namespace {

using Json = nlohmann::json;
using testing::HasSubstr;

constexpr std::uint64_t kValueBytes = 4096;

// A writer has stored three large values, deleted one, and collected its value table.
class ValueTablesTest : public testing::Test {
 protected:
  void SetUp() override {
    auto db = Db::Open(path_, {.table_size = 64u << 10});
    ASSERT_TRUE(db.ok());
    writer_.emplace(*std::move(db));
    for (const char* key : {"a", "b", "c"})
      ASSERT_TRUE(writer_->Put(key, std::string(kValueBytes, *key)).ok());
    ASSERT_TRUE(writer_->Flush().ok());
    first_ = TableName(writer_->GetValueStats().tables.at(0).number);
    ASSERT_TRUE(writer_->Delete("b").ok() && writer_->CompactRange().ok());
    values_ = writer_->GetValueStats();
    ASSERT_EQ(values_.tables.size(), 1u);
    second_ = TableName(values_.tables[0].number);
    keys_ = writer_->GetStats().tables.at(0);
  }

  std::string Text(std::vector<std::string> arguments) const {
    arguments.insert(arguments.begin(), {"--db", path_});
    const ProgramResult result = RunProgram("beach", arguments);
    EXPECT_EQ(result.exit_code, 0) << result.err;
    return result.out;
  }
  Json AsJson(std::vector<std::string> arguments) const {
    arguments.emplace_back("--json");
    return Json::parse(Text(arguments));
  }

  const TestFolder folder_;
  const std::string path_ = folder_.Path("db");
  std::optional<Db> writer_;
  std::string first_, second_;  // the input and the output of the collection
  ValueStats values_;
  TableStats keys_;
};

TEST_F(ValueTablesTest, StatsAgreeWithTheWriter) {
  Json expected = Json::parse(values_.ToJson());
  expected.erase("bytes_separated");
  EXPECT_EQ(AsJson({"stats"})["values"], expected);
  EXPECT_THAT(Text({"stats"}), HasSubstr("values 8.0 KiB live, 0 B dead"));
  ASSERT_TRUE(writer_->Close().ok());
  EXPECT_EQ(AsJson({"stats"})["values"]["tables"], expected["tables"]);
  EXPECT_THAT(Text({"stats"}), HasSubstr("\nvalue tables: 1 of "));
}

TEST_F(ValueTablesTest, TheTreeShowsValueTablesAndWhatEachLevelRefersTo) {
  const Json tree = AsJson({"tree"});
  EXPECT_EQ(tree["value_tables"][0]["name"], second_);
  EXPECT_EQ(tree["value_tables"][0]["live_values"], 2);
  EXPECT_EQ(tree["levels"][keys_.level]["referenced_bytes"], 2 * kValueBytes);
  EXPECT_THAT(Text({"tree"}),
              testing::AllOf(HasSubstr("1 file in 1 level and 1 value table"),
                             HasSubstr("+ 8.0 KiB in values"), HasSubstr("2 values  0 dead"),
                             HasSubstr("collection")));
}

TEST_F(ValueTablesTest, WhyAndEventsFollowACollection) {
  const std::string event = first_ + " -> " + second_ + ": 3 values, 1 dropped as dead";
  EXPECT_THAT(Text({"events", "--kind", "collection"}), HasSubstr(event));
  EXPECT_THAT(Text({"why", first_}),
              testing::AllOf(HasSubstr("a collection has removed"), HasSubstr(event)));
  EXPECT_THAT(Text({"why", second_}),
              testing::AllOf(HasSubstr("alive as a value table; live: 2 values"),
                             HasSubstr("as a value table, from " + first_)));
  const Json why = AsJson({"why", second_});
  EXPECT_TRUE(why["alive"] == true && why["value_table"] == true && !why.contains("level")) << why;
  EXPECT_EQ(AsJson({"why", TableName(keys_.number)})["references"], 2);
}

TEST_F(ValueTablesTest, ReadsAreTracedToTheValue) {
  EXPECT_THAT(Text({"explain", "get", "a"}),
              testing::AllOf(HasSubstr("value tables, 1 file"), HasSubstr(second_)));
  EXPECT_EQ(AsJson({"history", "a"})["value_bytes"], kValueBytes);
  EXPECT_EQ(AsJson({"count"})["value_bytes"], 2 * kValueBytes);
}

TEST_F(ValueTablesTest, CompactCountsEveryTableFile) {
  ASSERT_TRUE(writer_->Close().ok());
  const Json sizes = AsJson({"compact"});
  EXPECT_EQ(sizes["files_before"], 2);
  EXPECT_EQ(sizes["bytes_before"], keys_.bytes + std::filesystem::file_size(path_ + "/" + second_));
}

}  // namespace
}  // namespace beachdb::value_tables_test
