// Tests the commands on a database whose TTLs refer to its application's own clock.
#include <cstdint>
#include <ctime>
#include <string>
#include <string_view>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "tests/tools/cli/program.h"

namespace beachdb::own_clock_test {
namespace {

using ::testing::HasSubstr;

// Stores one value that has expired at the time `now`, and one that has not.
void Store(const std::string& path, std::uint64_t now) {
  Db db = Db::Open(path, {.log = [](LogLevel, std::string_view) {}}).value();
  ASSERT_TRUE(db.SetClock([now] { return now; }).ok());
  ASSERT_TRUE(db.PutExpiring("lease", "held", now + 1).ok());
  ASSERT_TRUE(db.PutExpiring("token", "spent", now - 1).ok());
}

TEST(OwnClockTest, TheCommandsJudgeTtlsByTheLastTimeOfThatClock) {
  const TestFolder folder;
  const std::string path = folder.Path("db");
  const std::string saved = folder.Path("saved");
  Store(path, 1000);
  EXPECT_EQ(RunProgram("beach", {"--db", path, "scan"}).out, "lease  held\n");
  EXPECT_EQ(RunProgram("beach", {"salvage", path, saved}).exit_code, 0);
  for (const std::string& directory : {path, saved}) {
    EXPECT_EQ(RunProgram("beach", {"--db", directory, "compact"}).exit_code, 0);
    EXPECT_EQ(RunProgram("beach", {"--db", directory, "scan"}).out, "lease  held\n");
  }
  EXPECT_THAT(RunProgram("beach", {"--db", path, "put", "a", "b", "--expires-in", "30"}).err,
              HasSubstr("own clock"));
  EXPECT_EQ(RunProgram("beach", {"--db", saved, "delete", "lease"}).exit_code, 0);
  EXPECT_THAT(RunProgram("beach", {"diff", path, saved}).out, HasSubstr("lease"));
}

// The server sets such a clock, and its keys must expire for a reader after it has stopped.
TEST(OwnClockTest, AClockThatAgreedWithTheSystemClockKeepsRunningForReads) {
  const TestFolder folder;
  Store(folder.Path("db"), static_cast<std::uint64_t>(std::time(nullptr)) - 2);
  const ProgramResult scan = RunProgram("beach", {"--db", folder.Path("db"), "scan"});
  EXPECT_EQ(scan.exit_code, 0);
  EXPECT_EQ(scan.out, "");
}

}  // namespace
}  // namespace beachdb::own_clock_test
