// Tests that checkpoints, backups and read-only openers keep the value tables that they need, while
// the database itself collects those tables.
#include <string>

#include <gtest/gtest.h>

#include "beachdb/backup.h"
#include "beachdb/db.h"
#include "tests/support/value_db.h"

namespace beachdb::value_copies_test {
namespace {

class ValueCopiesTest : public testing::Test, protected ValueDb {
 protected:
  // Leaves one value table that a collection has written, and one that a flush has written.
  ValueCopiesTest() {
    Fill(0, 4);
    Delete(1);
    Succeed(db->CompactRange());
    Fill(3, 6);
    copied_ = model;
  }
  void ReplaceAllValueTables() {
    const ValueStats before = values();
    for (const int i : {0, 4}) Put(i);
    Succeed(db->CompactRange());
    ExpectIntact();
    for (const ValueTableStats& table : before.tables) {
      EXPECT_FALSE(LiveTables(*db).contains(table.number));
    }
  }
  void ExpectCopy(const Result<Db>& copy) const {
    ASSERT_TRUE(copy.ok()) << copy.error().ToString();
    EXPECT_EQ(copy->GetValueStats().tables.size(), 2u);
    EXPECT_EQ(CompareAll(*copy, copied_).substr(0, 200), "");
    EXPECT_EQ(FirstProblem(*copy), "");
  }

  KeyValues copied_;
};

TEST_F(ValueCopiesTest, ACheckpointHasItsOwnValueTables) {
  Succeed(db->Checkpoint("/copy"));
  ReplaceAllValueTables();
  ExpectCopy(Db::Open("/copy", options));
}

TEST_F(ValueCopiesTest, ABackupSurvivesCollectionsAndThePruningOfOlderBackups) {
  const BackupOptions backup{.environment = &world};
  ASSERT_TRUE(CreateBackup(*db, "/backups", backup).ok());
  ASSERT_TRUE(CreateBackup(*db, "/backups", backup).ok());
  ReplaceAllValueTables();
  ASSERT_TRUE(CreateBackup(*db, "/backups", backup).ok());
  ASSERT_TRUE(PruneBackups("/backups", 2, backup).ok());
  EXPECT_TRUE(VerifyBackups("/backups", 0, backup)->problems.empty());
  Succeed(RestoreBackup("/backups", 2, "/restored", backup));
  ExpectCopy(Db::Open("/restored", options));
}

TEST_F(ValueCopiesTest, AReadOnlyOpenerHoldsValueTablesThatItHasNotReadYet) {
  const auto reader = Db::OpenReadOnly(kDirectory, options);
  ReplaceAllValueTables();
  ASSERT_TRUE(reader.ok()) << reader.error().ToString();
  EXPECT_EQ(CompareAll(*reader, copied_).substr(0, 200), "");
}

}  // namespace
}  // namespace beachdb::value_copies_test
