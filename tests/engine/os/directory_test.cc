// Tests that a database, a backup and a table file builder keep using the directory in which they
// started. This must hold if the directory is renamed, a symbolic link in its path changes, or the
// working directory changes.
#include <filesystem>
#include <fstream>
#include <functional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "beachdb/backup.h"
#include "beachdb/db.h"
#include "beachdb/table_file.h"
#include "tests/engine/os/own_folder.h"

namespace beachdb::directory_test {
namespace {

namespace fs = std::filesystem;

constexpr int kKeys = 400;

class DirectoryTest : public OwnFolder {
 protected:
  static std::string Key(int i) { return "key" + std::to_string(1000 + i); }

  static Db Open(const std::string& directory) {
    auto db = Db::Open(directory, SmallOptions());
    if (!db.ok()) throw std::runtime_error(db.error().ToString());
    return std::move(*db);
  }
  // Writes enough to cause several flushes, and to create, recycle and delete files.
  static void Write(Db& db, char value) {
    for (int i = 0; i < kKeys; ++i) {
      const Status put =
          db.Put(Key(i), std::string(500, value), {.durability = Durability::kBuffered});
      ASSERT_TRUE(put.ok()) << put.ToString();
    }
    const Status compacted = db.CompactRange();
    ASSERT_TRUE(compacted.ok()) << compacted.ToString();
  }
  static void ExpectHolds(const std::string& directory, char value) {
    SCOPED_TRACE(directory);
    const auto db = Db::Open(directory, SmallOptions());
    ASSERT_TRUE(db.ok()) << db.error().ToString();
    for (int i = 0; i < kKeys; ++i) ASSERT_EQ(db->Get(Key(i))->value(), std::string(500, value));
    EXPECT_THAT(db->Verify()->problems, testing::IsEmpty());
  }
};

// Uses two databases. While the first is open, its path is changed to refer to the second.
class NameChangeTest : public DirectoryTest {
 protected:
  // Opens the database at `first`, runs `change`, and writes more. `first_after` and `second_after`
  // are the paths of the two databases after the change.
  void Expect(const std::string& first, const std::function<void()>& change,
              const std::string& first_after, const std::string& second_after) {
    Db db = Open(first);
    Write(db, 'a');
    change();
    Write(db, 'b');
    ASSERT_TRUE(db.Put("synced", "yes").ok());
    EXPECT_THAT(db.Verify()->problems, testing::IsEmpty());
    ASSERT_TRUE(db.Close().ok());
    ExpectHolds(second_after, 's');
    ExpectHolds(first_after, 'b');
  }
  static void MakeSecond(const std::string& directory) {
    Db second = Open(directory);
    Write(second, 's');
    ASSERT_TRUE(second.Close().ok());
  }
};

TEST_F(NameChangeTest, TheWorkingDirectoryChanges) {
  fs::create_directories("anna");
  fs::create_directories("bruno");
  MakeSecond("bruno/shells");
  fs::current_path("anna");
  Expect(
      "shells", [&] { fs::current_path(folder() / "bruno"); }, folder() / "anna/shells", "shells");
}

TEST_F(NameChangeTest, TheDirectoryIsRenamedAndAnotherOneGetsItsName) {
  const std::string name = folder() / "shells";
  Expect(
      name,
      [&] {
        fs::rename("shells", "shells.old");
        MakeSecond("shells");
      },
      "shells.old", "shells");
}

TEST_F(NameChangeTest, ADirectoryAboveItIsRenamed) {
  fs::create_directories("year/month");
  Expect(
      "year/month/shells",
      [&] {
        fs::rename("year", "last");
        MakeSecond("year/month/shells");
      },
      "last/month/shells", "year/month/shells");
}

TEST_F(NameChangeTest, ALinkOnTheWayLeadsElsewhere) {
  fs::create_directories("v1");
  fs::create_directories("v2");
  MakeSecond("v2/shells");
  fs::create_directory_symlink("v1", "current");
  Expect(
      "current/shells",
      [&] {
        fs::remove("current");
        fs::create_directory_symlink("v2", "current");
      },
      "v1/shells", "v2/shells");
}

TEST_F(DirectoryTest, AReaderStaysToo) {
  {
    Db db = Open("shells");
    Write(db, 'a');
    ASSERT_TRUE(db.Put("only in the log", "value").ok());
    const auto reader = Db::OpenReadOnly("shells", SmallOptions());
    ASSERT_TRUE(reader.ok()) << reader.error().ToString();
    fs::create_directory("elsewhere");
    fs::current_path("elsewhere");
    for (int i = 0; i < kKeys; ++i) ASSERT_EQ(reader->Get(Key(i))->value(), std::string(500, 'a'));
    EXPECT_EQ(reader->Get("only in the log")->value(), "value");
    EXPECT_THAT(reader->Verify()->problems, testing::IsEmpty());
  }
  EXPECT_TRUE(fs::is_empty(".")) << "nothing is written elsewhere";
}

TEST_F(DirectoryTest, PathsOfACallAreThoseOfItsMoment) {
  Db db = Open("shells");
  Write(db, 'a');
  fs::create_directory("elsewhere");
  fs::current_path("elsewhere");
  // Use the same relative name that the database was opened with. It now refers to a new directory.
  ASSERT_TRUE(db.Checkpoint("shells").ok());
  auto table = TableFileBuilder::Create("shells.sst");
  ASSERT_TRUE(table.ok());
  ASSERT_TRUE(table->Add("conch", "spiral").ok());
  ASSERT_TRUE(table->Finish().ok());
  ASSERT_TRUE(db.Ingest(std::vector<std::string>{"shells.sst"}, IngestMode::kMove).ok());
  EXPECT_FALSE(fs::exists("shells.sst"));
  EXPECT_EQ(db.Get("conch")->value(), "spiral");
  ASSERT_TRUE(db.Close().ok());
  ExpectHolds("shells", 'a');
  ExpectHolds("../shells", 'a');
}

TEST_F(DirectoryTest, ABackupAndARestoreEndWhereTheyBegan) {
  Db db = Open("shells");
  Write(db, 'a');
  fs::create_directory("elsewhere");
  bool moved = false;
  const BackupOptions leaves{.progress = [&](const BackupProgress&) {
    if (!std::exchange(moved, true)) fs::current_path(folder() / "elsewhere");
  }};
  const auto made = CreateBackup(db, "backups", leaves);
  ASSERT_TRUE(made.ok()) << made.error().ToString();
  EXPECT_TRUE(std::exchange(moved, false));
  fs::current_path(folder());
  const Status restored = RestoreBackup("backups", 0, "restored", leaves);
  ASSERT_TRUE(restored.ok()) << restored.ToString();
  EXPECT_TRUE(moved);
  EXPECT_TRUE(fs::is_empty(folder() / "elsewhere"));
  ExpectHolds(folder() / "restored", 'a');
}

TEST_F(DirectoryTest, ATableFileThatIsGivenUpRemovesNobodyElses) {
  fs::create_directory("elsewhere");
  std::ofstream("elsewhere/part.sst") << "the only copy";
  {
    auto table = TableFileBuilder::Create("part.sst");
    ASSERT_TRUE(table.ok());
    ASSERT_TRUE(table->Add("conch", "spiral").ok());
    fs::current_path("elsewhere");
  }
  EXPECT_TRUE(fs::exists("part.sst"));
  EXPECT_FALSE(fs::exists("../part.sst"));
}

TEST_F(DirectoryTest, ARefusedCheckpointLeavesNoFolder) {
  Db db = Open("shells");
  ASSERT_TRUE(db.Put("conch", "spiral").ok());
  // Choose a target on a different file system, where a checkpoint cannot create hard links.
  std::error_code ignored;
  const fs::path other =
      fs::exists("/dev/shm", ignored) && folder().string().starts_with("/dev/shm")
          ? fs::path(testing::TempDir())
          : fs::path("/dev/shm");
  const fs::path target = other / ("beachdb_refused_" + std::to_string(::getpid())) / "deep" / "er";
  const Status refused = db.Checkpoint(target);
  if (refused.ok()) {
    fs::remove_all(target.parent_path().parent_path());
    GTEST_SKIP() << "there is no second file system here";
  }
  EXPECT_THAT(refused.ToString(), testing::HasSubstr("make a backup instead"));
  EXPECT_FALSE(fs::exists(target.parent_path().parent_path()));
  ASSERT_TRUE(CreateBackup(db, target).ok()) << "which goes anywhere";
  fs::remove_all(target.parent_path().parent_path());
}

TEST_F(DirectoryTest, APathThatIsNoDirectoryIsCalledWhatItIs) {
  std::ofstream("file") << "text";
  fs::create_symlink("nowhere", "link");
  const auto said = [](const std::string& path) {
    const auto db = Db::Open(path, SmallOptions());
    return db.ok() ? std::string("it opens") : db.error().ToString();
  };
  EXPECT_THAT(said("file"), testing::HasSubstr("file: expected a directory, found a file"));
  EXPECT_THAT(said("file/below"), testing::HasSubstr("file: expected a directory, found a file"));
  EXPECT_THAT(said("link"), testing::HasSubstr("found a symbolic link to nothing"));
}

}  // namespace
}  // namespace beachdb::directory_test
