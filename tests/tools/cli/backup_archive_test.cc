// Tests `beach backup` on an archive in a directory: its output, JSON, exit codes and bad input.
#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include "archive/names.h"
#include "archive/restore/model_test_util.h"
#include "archive/restore/restore_target.h"
#include "base/utc_time.h"
#include "objects/open_store.h"
#include "sim/fault_environment.h"
#include "tests/support/test_world.h"
#include "tests/tools/cli/program.h"

namespace beachdb::backup_archive_test {
namespace {

using testing::HasSubstr;
using Words = std::vector<std::string>;

class BeachArchiveTest : public testing::Test {
 protected:
  // Runs `beach backup COMMAND ARCHIVE WORDS...`.
  ProgramResult Backup(const std::string& command, Words words = {}) const {
    words.insert(words.begin(), {"backup", command, place});
    return RunProgram("beach", words);
  }
  nlohmann::json JsonOf(const std::string& command, Words words = {}) const {
    words.emplace_back("--json");
    return nlohmann::json::parse(Backup(command, words).out);
  }
  void ExpectRefusal(int code, const std::string& text, const std::string& command,
                     const Words& words) const {
    const ProgramResult result = Backup(command, words);
    EXPECT_EQ(result.exit_code, code) << result.err;
    EXPECT_THAT(result.err, HasSubstr(text));
    EXPECT_EQ(result.out, "");
  }
  bool TargetHolds(const archive::ModelState& state) const {
    return archive::StateOfDatabase(SystemEnvironment(), target) == state;
  }

  TestFolder folder;
  std::string place = folder.Path("archive");
  const std::string target = folder.Path("target");
  const std::unique_ptr<objects::ObjectStore> store =
      objects::OpenStore(place, SystemEnvironment()).value();
  const std::uint64_t seed = SeedFromEnvironment(1);
  const testing::ScopedTrace trace{__FILE__, __LINE__, "BEACHDB_SEED=" + std::to_string(seed)};
  TestWorld world{SystemEnvironment().file_system(), seed};
  archive::ModelLog model{
      world, *store, folder.Path("db"), {0xa1, 0}, archive::SourceKind::kCluster};
};

TEST_F(BeachArchiveTest, TheListNamesTheMomentBeforeAFlushAndThatMomentIsRestored) {
  model.Commit(10);
  const archive::ModelState before = model.state();
  const std::string time = TimeText(model.now_ms());
  model.FlushAll();
  model.Commit(1);
  model.Upload();
  const nlohmann::json listed = JsonOf("list")["logs"][0];
  EXPECT_EQ(listed["timeline"], "00000000000000a1");
  EXPECT_EQ(listed["ranges"][0]["to_ms"], model.now_ms());
  EXPECT_EQ(listed["events"][0]["kind"], "flushall");
  const std::string at = listed["events"][0]["before"];
  EXPECT_THAT(Backup("list").out, HasSubstr("--at " + at));

  const ProgramResult restored = Backup("restore", {target, "--at", at});
  EXPECT_EQ(restored.exit_code, 0) << restored.err;
  EXPECT_THAT(restored.out, HasSubstr("as of " + time));
  EXPECT_EQ(Backup("list", {"--at", time}).out, "--at " + at + "\n");
  EXPECT_TRUE(TargetHolds(before));
  ExpectRefusal(2, "already holds a database", "restore", {target});
  std::filesystem::remove_all(target);
  EXPECT_THAT(Backup("restore", {target, "--at", "now"}).out,
              HasSubstr("the archive ends at " + TimeText(model.now_ms())));
  EXPECT_TRUE(TargetHolds(model.state()));
}

TEST_F(BeachArchiveTest, TheListEndsARangeBeforeAMissingSegment) {
  model.Wait(5);
  model.CommitAndUpload(3);
  const std::uint64_t last_ms = model.now_ms();
  const std::string lost = archive::SegmentName(model.id(), model.position());
  model.Wait(5);
  model.CommitAndUpload(3);
  model.CommitAndUpload(3);
  ASSERT_TRUE(store->Delete(lost).ok());
  const ProgramResult listed = Backup("list");
  EXPECT_EQ(listed.exit_code, 1);
  EXPECT_THAT(listed.out, HasSubstr("damaged: " + lost));
  EXPECT_EQ(JsonOf("list")["logs"][0]["ranges"][0]["to_ms"], last_ms - 1);
}

TEST_F(BeachArchiveTest, TheListOmitsABaseThatLacksAPiece) {
  model.Wait(5);
  model.CommitAndUpload(3);
  EXPECT_FALSE(JsonOf("list")["logs"][0]["ranges"].empty());
  const std::string lost = store->List(archive::PiecesFolder(model.id()), "", 1).value().at(0).name;
  ASSERT_TRUE(store->Delete(lost).ok());
  const ProgramResult listed = Backup("list");
  EXPECT_EQ(listed.exit_code, 1);
  EXPECT_THAT(listed.out, HasSubstr("damaged: " + lost));
  EXPECT_TRUE(JsonOf("list")["logs"][0]["ranges"].empty());
}

TEST_F(BeachArchiveTest, ChangesAndHistoryLeadToTheMomentBeforeAFlush) {
  model.Commit(10);
  model.CommitLastingKey();
  const archive::ModelState before = model.state();
  const std::string from = TimeText(model.now_ms());
  model.FlushAll();
  model.Upload();
  const nlohmann::json found = JsonOf("changes", {"--from", from, "--match", "\\x6b*", "--list"});
  EXPECT_EQ(found["deleted"], found["changes"].size());
  EXPECT_GT(found["downloaded_bytes"], 0);
  const std::string undo = found["undo"];
  EXPECT_THAT(Backup("changes", {"--from", from, "--match", "\\x6b*"}).out, HasSubstr(undo));

  const std::string key = found["changes"].at(0)["key"];
  const nlohmann::json write = JsonOf("history", {key, "--limit", "1"})["writes"].at(0);
  EXPECT_EQ(write["action"], "deleted");
  EXPECT_EQ(write["before"], found["from"]);
  EXPECT_EQ(write["position"], found["to"]);
  EXPECT_EQ(Backup("restore", {target, "--at", write["before"]}).exit_code, 0);
  EXPECT_TRUE(TargetHolds(before));

  EXPECT_THAT(Backup("history", {key, "--database", "1"}).out, HasSubstr("no write of this key"));
  ExpectRefusal(2, "expected 0 to 15", "history", {key, "--database", "16"});
  ExpectRefusal(2, "--from is after --to", "changes", {"--from", "now", "--to", from});
  ExpectRefusal(2, "before the first base", "changes", {"--from", "@1"});
}

TEST_F(BeachArchiveTest, DamageIsNamedAndAFailedRestoreIsNotADatabase) {
  model.Commit(3);
  model.Upload();
  const std::string scratch = folder.Path("scratch");
  std::filesystem::create_directory(scratch);
  const nlohmann::json sound = JsonOf("verify", {"--temp-dir", scratch});
  EXPECT_EQ(sound["ok"], true) << sound;
  EXPECT_EQ(sound["restores"].size(), 1u);
  EXPECT_TRUE(std::filesystem::is_empty(scratch));

  const std::string name = SegmentName(model.id(), model.segments().back().after.position);
  std::filesystem::resize_file(place + "/" + name, archive::kSegmentHeaderBytes + 1);
  const ProgramResult damaged = Backup("verify", {"--latest", "--no-restore"});
  EXPECT_EQ(damaged.exit_code, 1);
  EXPECT_THAT(damaged.out, HasSubstr("damaged: " + name));
  EXPECT_THAT(damaged.out, HasSubstr("it affects restores from"));
  EXPECT_THAT(damaged.out, HasSubstr("backup base`"));
  ExpectRefusal(3, name, "restore", {target});
  EXPECT_THAT(RunProgram("beach", {"--db", target, "put", "a", "b"}).err, HasSubstr("RESTORING"));
  EXPECT_EQ(JsonOf("restore", {target, "--id", "1"})["commits"], 0);
}

TEST_F(BeachArchiveTest, AStateThatIsTooOldOrInTheFutureFailsTheCheck) {
  const auto problems_within = [&](const std::string& age) {
    return JsonOf("verify", {"--no-restore", "--max-age", age})["problems"];
  };
  model.Wait(SystemClock().WallMicros() / 1000 - 5'400'000 - model.now_ms());
  model.CommitAndUpload(1);
  EXPECT_EQ(problems_within("2h").size(), 0u);
  EXPECT_EQ(problems_within("60m")[0]["kind"], "outdated");
  model.Wait(86'400'000);
  model.CommitAndUpload(1);
  EXPECT_THAT(problems_within("2d").dump(), HasSubstr("check the clocks"));
  for (const char* age : {"10", "0s", "1.5h", "h", "1hh", "99999999999d"})
    ExpectRefusal(2, "such as 90s", "verify", {"--max-age", age});
}

TEST_F(BeachArchiveTest, AnEndInAGapNeedsForceAndAnEndedTimelineIsRemoved) {
  model.Gap();
  EXPECT_THAT(Backup("list").out, HasSubstr("to the next base"));
  ExpectRefusal(2, "the archive lacks the writes after", "restore", {target});
  EXPECT_THAT(Backup("restore", {target, "--force"}).err, HasSubstr("warning: the writes after"));
  ExpectRefusal(2, "no newer timeline", "prune", {"--timeline", "00000000000000a1"});
  const archive::ModelLog next(SystemEnvironment(), *store, folder.Path("next"), {0xb2, 0},
                               archive::SourceKind::kServer, model.now_ms() + 1);
  EXPECT_THAT(Backup("prune", {"--timeline", "00000000000000a1"}).out,
              HasSubstr("removed timeline 00000000000000a1"));
  EXPECT_EQ(JsonOf("list")["logs"].size(), 1u);
}

TEST_F(BeachArchiveTest, AGapWhoseEventIsMissingNeedsForceToo) {
  model.CommitAndUpload(3);
  model.Gap();
  ASSERT_GT(std::filesystem::remove_all(place + "/" + archive::EventsFolder({0xa1, 0})), 0u);
  ExpectRefusal(2, "the archive lacks the writes after", "restore", {target});
  EXPECT_THAT(Backup("restore", {target, "--force"}).err, HasSubstr("warning: the writes after"));
}

TEST_F(BeachArchiveTest, AnAbandonedTimelineBlocksNoRestoreAndCanBeRemoved) {
  const archive::ModelLog copy(SystemEnvironment(), *store, folder.Path("copy"), {0xb2, 0},
                               archive::SourceKind::kServer, model.now_ms() + 1);
  model.Wait(3'600'000);
  model.CommitAndUpload(3);
  EXPECT_THAT(Backup("restore", {target}).err, HasSubstr("--timeline 00000000000000b2"));
  EXPECT_TRUE(TargetHolds(model.state()));
  ExpectRefusal(2, "no newer timeline", "prune", {"--timeline", "00000000000000a1"});
  EXPECT_EQ(Backup("prune", {"--timeline", "00000000000000b2"}).exit_code, 0);
}

TEST_F(BeachArchiveTest, TheEndOfATimelineIsNotCalledTheEndOfTheArchive) {
  model.Commit(1);
  model.Upload();
  const archive::ModelLog next(SystemEnvironment(), *store, folder.Path("next"), {0xb2, 0},
                               archive::SourceKind::kServer, model.now_ms() + 2000);
  const std::string at = TimeText(model.now_ms() + 1000);
  EXPECT_THAT(Backup("restore", {target, "--at", at, "--timeline", "00000000000000a1"}).out,
              HasSubstr("this timeline ends at " + TimeText(model.now_ms())));
}

TEST_F(BeachArchiveTest, BadInputIsRefusedWithItsRemedy) {
  ExpectRefusal(2, "is not a time", "restore", {target, "--at", "yesterday"});
  ExpectRefusal(2, "in the future", "restore", {target, "--at", "2999-01-01 00:00:00"});
  ExpectRefusal(2, "before the first base", "restore", {target, "--at", "@1"});
  ExpectRefusal(2, "lacks some shards", "restore", {target, "--at", "00000000000000a1:2=5"});
  ExpectRefusal(2, "does not have the shards", "restore",
                {target, "--at", "00000000000000a1:2=5:3=5"});
  ExpectRefusal(2, "omit --timeline", "restore",
                {target, "--at", "00000000000000a1:5", "--timeline", "00000000000000ff"});
  ExpectRefusal(2, "no position fits", "list", {"--at", "@1"});
  ExpectRefusal(2, "16 hex digits", "restore", {target, "--timeline", "a1"});
  ExpectRefusal(2, "has no timeline", "list", {"--timeline", "00000000000000ff"});
  ExpectRefusal(2, "--keep or --timeline", "prune", {});
  ExpectRefusal(2, "archive-keep", "prune", {"--keep", "1"});
  EXPECT_FALSE(std::filesystem::exists(target));
  place = folder.Path("repository");
  ExpectRefusal(2, "does not exist", "restore", {target, "--at", "now"});
  std::filesystem::create_directory(place);
  ExpectRefusal(2, "wait for the first upload", "restore", {target, "--at", "now"});
  const std::string base = folder.Path("db-base-1");
  ASSERT_EQ(RunProgram("beach", {"--db", base, "backup", "create", place}).exit_code, 0);
  ExpectRefusal(2, "--at needs an archive", "restore", {target, "--at", "now"});
}

// The simulated disk cannot rename a file into another directory.
TEST_F(BeachArchiveTest, ATargetWithoutHardLinksWorks) {
  FaultEnvironment world;
  world.faults().Inject({.ops = {FileOp::kLink},
                         .name = "",
                         .code = Code::kNotSupported,
                         .then = [](const FileCall&) {}});
  archive::RestoreTarget restore(world.file_system(), target);
  ASSERT_TRUE(restore.Begin().ok());
  ASSERT_TRUE(Db::Open(restore.work())->Put("conch", "spiral").ok());
  ASSERT_TRUE(restore.Publish().ok());
  EXPECT_TRUE(TargetHolds({{"conch", "spiral"}}));
}

}  // namespace
}  // namespace beachdb::backup_archive_test
