// Tests backups and checkpoints of a database that has a change feed, and of one in memory.
#include <filesystem>
#include <string>

#include <gtest/gtest.h>

#include "beachdb/backup.h"
#include "beachdb/db.h"
#include "engine/db_test_util.h"
#include "engine/feed_test_util.h"

namespace beachdb::test {
namespace {

class CopiesTest : public DbTest {
 protected:
  // Writes a checkpoint and a restored backup of `db` to the directories in copies_.
  void MakeCopies(Db& db) {
    ASSERT_EQ(db.Checkpoint(copies_[0]).ToString(), "ok");
    const auto backup = CreateBackup(db, directory_ + "/backups");
    ASSERT_TRUE(backup.ok());
    ASSERT_TRUE(RestoreBackup(directory_ + "/backups", backup->id, copies_[1]).ok());
  }

  const std::string copies_[2] = {directory_ + "/checkpoint", directory_ + "/restored"};
};

TEST_F(CopiesTest, ARestoredBackupAndACheckpointHaveNoChangeFeed) {
  Db db = *Db::Open(directory_ + "/db", Quiet());
  ASSERT_TRUE(db.SetChangeRetention(1u << 20).ok());
  const ChangePosition start = *db.LatestChangePosition();
  ASSERT_TRUE(db.Put("a", "1").ok());
  MakeCopies(db);
  EXPECT_EQ(FirstAfter(db, start), "put a=1;");
  for (const std::string& path : copies_) {
    Db copy = *Db::Open(path, Quiet());
    EXPECT_TRUE(FirstAfter(copy, start).starts_with("not retained: the change feed is off"));
    ASSERT_TRUE(copy.SetChangeRetention(1u << 20).ok());
    EXPECT_TRUE(FirstAfter(copy, *db.LatestChangePosition()).starts_with("not retained"));
  }
}

TEST_F(CopiesTest, ADatabaseInMemoryUsesTheRealFileSystemForPaths) {
  std::filesystem::create_directories(directory_);
  const std::string table = directory_ + "/table";
  {
    Result<TableFileBuilder> builder = TableFileBuilder::Create(table);
    ASSERT_TRUE(builder->Add("ingested", "1").ok() && builder->Finish().ok());
  }
  Db db = *Db::OpenInMemory(Quiet());
  ASSERT_EQ(db.Ingest({table}, IngestMode::kMove).ToString(), "ok");
  EXPECT_FALSE(std::filesystem::exists(table));
  ASSERT_TRUE(db.Put("put", "2").ok());
  MakeCopies(db);
  for (const std::string& path : copies_) {
    const Db copy = *Db::Open(path, Quiet());
    EXPECT_EQ(*copy.Get("ingested"), "1") << path;
    EXPECT_EQ(*copy.Get("put"), "2") << path;
  }
}

}  // namespace
}  // namespace beachdb::test
