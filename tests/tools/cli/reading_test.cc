// Tests that the read-only commands take no lock and change no file, even with a concurrent writer,
// and that they report that writer's state correctly.
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include "base/failpoint.h"
#include "beachdb/db.h"
#include "tests/tools/cli/program.h"

namespace beachdb::reading_test {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;
using ::testing::Not;
using Json = nlohmann::json;
using Strings = std::vector<std::string>;

class ReadingTest : public ::testing::Test {
 protected:
  ProgramResult Beach(Strings arguments) const {
    arguments.insert(arguments.begin(), {"--db", db_});
    return RunProgram("beach", arguments);
  }
  // Describes the directory and its files, with the metadata that any write or creation would
  // change.
  std::map<std::string, std::string> State() const {
    std::map<std::string, std::string> files;
    Strings paths = {db_};
    for (const auto& entry : fs::directory_iterator(db_)) paths.push_back(entry.path());
    for (const std::string& path : paths) {
      struct stat info {};
      EXPECT_EQ(::stat(path.c_str(), &info), 0);
      files[path] =
          fmt::format("inode {} mode {:o} size {} changed {}.{:09}", info.st_ino, info.st_mode,
                      info.st_size, info.st_ctim.tv_sec, info.st_ctim.tv_nsec);
    }
    return files;
  }

  const TestFolder folder_;
  const std::string db_ = folder_.Path("db");
};

const std::vector<Strings> kLooking = {{"get", "key1100"},
                                       {"scan", "--limit", "3"},
                                       {"count"},
                                       {"export", "--format", "batches"},
                                       {"explain", "get", "key1100"},
                                       {"explain", "scan"},
                                       {"history", "key1100"},
                                       {"stats"},
                                       {"stats", "--json"},
                                       {"tree"},
                                       {"events"},
                                       {"why", "000001.sst"},
                                       {"verify"},
                                       {"verify", "--deep"}};

TEST_F(ReadingTest, LookingChangesNoFileNotEvenBehindACrash) {
  std::string lines;
  for (int i = 1000; i < 3000; ++i) lines += "key" + std::to_string(i) + "\tv\n";
  LoadAndKill(db_, lines);
  const auto before = State();
  const mode_t umask = ::umask(0077);  // Any file that is created from now on would be private.
  for (const Strings& command : kLooking) {
    const ProgramResult result = Beach(command);
    EXPECT_EQ(result.exit_code, command[0] == "why" ? 1 : 0) << command[0] << ": " << result.err;
    EXPECT_EQ(State(), before) << command[0];
  }
  EXPECT_EQ(RunProgram("beach", {"diff", db_, db_}).exit_code, 0);
  EXPECT_EQ(State(), before) << "diff";
  ::umask(umask);
  EXPECT_EQ(Beach({"scan", "--format", "tsv"}).out, lines) << "what is in logs is read, too";
}

TEST_F(ReadingTest, OneDamagedTableDoesNotHideTheOthers) {
  ASSERT_EQ(Beach({"put", "conch", "spiral"}).exit_code, 0);
  ASSERT_EQ(Beach({"put", "whelk", "left-handed"}).exit_code, 0);
  std::string newest;
  for (const auto& entry : fs::directory_iterator(db_)) {
    if (entry.path().extension() == ".sst") newest = std::max(newest, entry.path().string());
  }
  std::string bytes = ReadWholeFile(newest);
  bytes[bytes.size() - 20] ^= 1;  // Corrupt the footer.
  folder_.Write(newest.substr(folder_.Path("").size()), bytes);
  EXPECT_EQ(Beach({"get", "conch"}).out, "spiral\n");
  EXPECT_EQ(Beach({"get", "whelk"}).exit_code, 3);
  const ProgramResult verified = Beach({"verify"});
  EXPECT_EQ(verified.exit_code, 1) << verified.err;
  EXPECT_THAT(verified.out, HasSubstr("damaged: " + newest));
}

TEST_F(ReadingTest, ADatabaseThatLostCurrentIsDamagedNotMissing) {
  ASSERT_EQ(Beach({"put", "conch", "spiral"}).exit_code, 0);
  fs::remove(db_ + "/CURRENT");
  for (const Strings& command : kLooking) {
    const ProgramResult result = Beach(command);
    EXPECT_EQ(result.exit_code, 3) << command[0];
    EXPECT_THAT(result.err, HasSubstr("CURRENT is missing, but ")) << command[0];
    EXPECT_THAT(result.err, HasSubstr("beach salvage")) << command[0];
  }
  const auto reader = Db::OpenReadOnly(db_);
  ASSERT_FALSE(reader.ok());
  EXPECT_EQ(reader.error().code(), Code::kCorruption);
  fs::remove_all(db_);
  fs::create_directory(db_);
  EXPECT_THAT(Beach({"verify"}).err, HasSubstr("holds no database"));
}

class BesideAWriterTest : public ReadingTest {
 protected:
  BesideAWriterTest() {
    Options options;
    options.log = [](LogLevel, std::string_view) {};
    auto opened = Db::Open(db_, options);
    EXPECT_TRUE(opened.ok());
    writer_.emplace(*std::move(opened));
  }
  ~BesideAWriterTest() override { DisarmFailpoints(); }
  Json Stats() const {
    const ProgramResult result = Beach({"stats", "--json"});
    EXPECT_EQ(result.exit_code, 0) << result.err;
    return Json::parse(result.out);
  }

  std::optional<Db> writer_;
};

TEST_F(BesideAWriterTest, FiguresAreTheWritersOrAreNotThere) {
  ASSERT_TRUE(writer_->Put("conch", "spiral").ok());
  ASSERT_TRUE(writer_->Flush().ok());
  ASSERT_TRUE(writer_->Put("whelk", "left-handed").ok());
  const Json stats = Stats();
  const auto own = Json::parse(writer_->GetStats().ToJson());
  EXPECT_THAT(stats["writer"].get<std::string>(), HasSubstr("pid " + std::to_string(::getpid())));
  EXPECT_EQ(stats["background_error"], "");
  EXPECT_EQ(stats["last_seqno"], 2);
  EXPECT_EQ(stats["flushes"], 1);
  // The counters that only the writer knows must be absent.
  for (const char* name : {"puts", "gets", "wal_syncs", "memtable_bytes", "stalls", "iterators"}) {
    EXPECT_FALSE(stats.contains(name)) << name;
  }
  for (const auto& [name, value] : stats.items()) {
    if (!own.contains(name) || name == "levels") continue;
    EXPECT_EQ(value, own[name]) << name;
  }
  for (std::size_t level = 0; level < stats["levels"].size(); ++level) {
    for (const auto& [name, value] : stats["levels"][level].items()) {
      EXPECT_EQ(value, own["levels"][level][name]) << name << " of level " << level;
    }
  }
  const std::string text = Beach({"stats"}).out;
  EXPECT_THAT(text, HasSubstr("in use by pid "));
  EXPECT_THAT(text, Not(HasSubstr("operations")));
  ASSERT_TRUE(writer_->Close().ok());
  EXPECT_FALSE(Stats().contains("writer"));
}

TEST_F(BesideAWriterTest, AnAlarmOnItsErrorsRings) {
  ASSERT_TRUE(writer_->Put("conch", "spiral").ok());
  ASSERT_TRUE(ArmFailpoints("sst_create=error:enospc").ok());
  EXPECT_FALSE(writer_->Flush().ok());
  EXPECT_THAT(Stats()["background_error"].get<std::string>(), HasSubstr("no space"));
  EXPECT_THAT(Beach({"stats"}).out, HasSubstr("background error: "));
  EXPECT_THAT(Beach({"tree"}).out, HasSubstr("error: "));
  DisarmFailpoints();
  ASSERT_TRUE(writer_->Flush().ok());
  EXPECT_EQ(Stats()["background_error"], "");
}

TEST_F(BesideAWriterTest, AWriterIsWaitedForWhenThatIsAskedFor) {
  const ProgramResult busy = Beach({"put", "a", "1"});
  EXPECT_EQ(busy.exit_code, 5);
  EXPECT_THAT(busy.err, HasSubstr("; --wait 10 waits up to ten seconds"));
  std::thread closing([this] {
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
    EXPECT_TRUE(writer_->Close().ok());
  });
  EXPECT_EQ(Beach({"put", "a", "1", "--wait", "60"}).exit_code, 0);
  closing.join();
  EXPECT_EQ(Beach({"get", "a"}).out, "1\n");
}

}  // namespace
}  // namespace beachdb::reading_test
