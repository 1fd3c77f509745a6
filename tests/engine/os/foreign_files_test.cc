// Tests that a database directory or backup repository may contain other programs' files, under any
// name. BeachDB must leave them unchanged and keep working. It must still delete its own files that
// a crash left behind.
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "beachdb/backup.h"
#include "beachdb/db.h"
#include "beachdb/table_file.h"
#include "tests/engine/os/own_folder.h"

namespace beachdb::foreign_files_test {
namespace {

namespace fs = std::filesystem;

std::string Contents(const fs::path& path) {
  std::ifstream in(path, std::ios::binary);
  std::ostringstream text;
  text << in.rdbuf();
  return text.str();
}

class ForeignFilesTest : public OwnFolder {
 protected:
  static constexpr const char* kDb = "data";

  void Put(const std::string& name, const std::string& contents) {
    std::ofstream(fs::path(kDb) / name, std::ios::binary) << contents;
    foreign_[name] = contents;
  }
  void PutAll(const std::vector<std::string>& names) {
    for (const std::string& name : names) Put(name, "the only copy of " + name);
  }
  void ExpectUntouched() const {
    for (const auto& [name, contents] : foreign_) {
      EXPECT_TRUE(fs::exists(fs::path(kDb) / name)) << name << " is gone";
      EXPECT_EQ(Contents(fs::path(kDb) / name), contents) << name;
    }
  }
  // Opens the database, writes enough to recycle WAL files and compact tables, and closes it. Each
  // open also replaces the MANIFEST.
  static void Live(const std::string& mark, const std::string& directory = kDb) {
    auto db = Db::Open(directory, SmallOptions());
    ASSERT_TRUE(db.ok()) << db.error().ToString();
    for (int i = 0; i < 400; ++i) {
      const Status put = db->Put(mark + std::to_string(i), std::string(500, 'v'),
                                 {.durability = Durability::kBuffered});
      ASSERT_TRUE(put.ok()) << put.ToString();
    }
    ASSERT_TRUE(db->CompactRange().ok());
    ASSERT_TRUE(db->Put(mark, "synced").ok());
    EXPECT_THAT(db->Verify()->problems, testing::IsEmpty());
    ASSERT_TRUE(db->Close().ok());
  }
  static void ExpectHolds(const std::vector<std::string>& marks) {
    const auto db = Db::Open(kDb, SmallOptions());
    ASSERT_TRUE(db.ok()) << db.error().ToString();
    for (const std::string& mark : marks) EXPECT_EQ(db->Get(mark)->value_or("(gone)"), "synced");
  }
  // Returns the highest file number that the database currently uses.
  int HighestNumber() const {
    int highest = 0;
    for (const auto& entry : fs::directory_iterator(kDb)) {
      const std::string name = entry.path().filename();
      if (foreign_.contains(name)) continue;
      const std::size_t digits = name.find_first_of("0123456789");
      if (digits != std::string::npos) highest = std::max(highest, std::atoi(&name[digits]));
    }
    return highest;
  }
  static std::string Numbered(const char* form, int number) {
    char name[64];
    std::snprintf(name, sizeof name, form, number);
    return name;
  }

  std::map<std::string, std::string> foreign_;
};

TEST_F(ForeignFilesTest, TheyStayUnderEveryNameThatTheDatabaseGivesItsOwn) {
  fs::create_directory(kDb);
  PutAll({"notes.txt", "thesis.tmp", "settings.json.tmp", "CURRENT.tmp", "RESTORING.tmp", "LOCK",
          "RESERVE", "INGESTED", "EVENTS.log", "000003.sst", "000900.sst", "000901.wal",
          "MANIFEST-000002", "20251231235959.sst"});
  Live("first");
  ExpectUntouched();
  PutAll({"download.tmp", "000001.sst", "000950.sst", "000951.wal", "000002.wal", "MANIFEST-000001",
          "MANIFEST-000952", "CURRENT-000009.tmp"});
  Live("second");
  ExpectUntouched();
  EXPECT_LT(HighestNumber(), 100'000'000) << "a date must not push the numbers away";
  {
    const auto reader = Db::OpenReadOnly(kDb, SmallOptions());
    ASSERT_TRUE(reader.ok()) << reader.error().ToString();
    EXPECT_EQ(reader->Get("second")->value_or("(gone)"), "synced");
  }
  ExpectHolds({"first", "second"});
  ExpectUntouched();
}

TEST_F(ForeignFilesTest, NewFilesOfAnOpenDatabaseMakeWayForThem) {
  auto db = Db::Open(kDb, SmallOptions());
  ASSERT_TRUE(db.ok());
  const int next = HighestNumber() + 1;
  for (int number = next; number < next + 60; number += 3) {
    PutAll({Numbered("%06d.sst", number), Numbered("%06d.wal", number + 1),
            Numbered("MANIFEST-%06d", number + 2)});
  }
  for (int i = 0; i < 1000; ++i) {
    const Status put = db->Put("key" + std::to_string(i), std::string(500, 'v'));
    ASSERT_TRUE(put.ok()) << put.ToString();
  }
  ASSERT_TRUE(db->CompactRange().ok());
  ASSERT_TRUE(db->Close().ok());
  ExpectUntouched();
}

TEST_F(ForeignFilesTest, DirectoriesAndLinksUnderOurNamesStay) {
  Live("first");
  for (const char* name : {"000800.sst", "MANIFEST-000802", "CURRENT.tmp"}) {
    fs::create_directory(fs::path(kDb) / name);
    std::ofstream(fs::path(kDb) / name / "inside") << "text";
  }
  std::ofstream("treasure") << "the only copy";
  fs::create_symlink(fs::absolute("treasure"), fs::path(kDb) / "000803.sst");
  fs::create_symlink(fs::absolute("treasure"), fs::path(kDb) / "RESTORING.tmp");
  Live("second");
  for (const char* name : {"000800.sst", "MANIFEST-000802", "CURRENT.tmp"}) {
    EXPECT_TRUE(fs::exists(fs::path(kDb) / name / "inside")) << name;
  }
  EXPECT_TRUE(fs::is_symlink(fs::path(kDb) / "000803.sst"));
  EXPECT_TRUE(fs::is_symlink(fs::path(kDb) / "RESTORING.tmp"));
  EXPECT_EQ(Contents("treasure"), "the only copy");
  ExpectHolds({"first", "second"});
}

TEST_F(ForeignFilesTest, FilesOfAnotherDatabaseStay) {
  Live("first");
  Live("other", "other");
  int number = 700;
  for (const auto& entry : fs::directory_iterator("other")) {
    const std::string name = entry.path().filename();
    if (name.ends_with(".sst")) Put(Numbered("%06d.sst", number++), Contents(entry.path()));
    if (name.starts_with("MANIFEST")) {
      Put(Numbered("MANIFEST-%06d", number++), Contents(entry.path()));
    }
  }
  auto table = TableFileBuilder::Create("data/000790.sst");
  ASSERT_TRUE(table.ok());
  ASSERT_TRUE(table->Add("conch", "spiral").ok());
  ASSERT_TRUE(table->Finish().ok());
  foreign_["000790.sst"] = Contents("data/000790.sst");
  ASSERT_GE(foreign_.size(), 3u);
  Live("second");
  ExpectUntouched();
}

TEST_F(ForeignFilesTest, AForeignIdentityIsNotReplaced) {
  fs::create_directory(kDb);
  PutAll({"IDENTITY"});
  const auto db = Db::Open(kDb, SmallOptions());
  ASSERT_FALSE(db.ok());
  EXPECT_THAT(db.error().ToString(), testing::HasSubstr("move it away, or name another directory"));
  ExpectUntouched();
}

TEST_F(ForeignFilesTest, WhatACrashLeavesOfOurOwnGoes) {
  Live("first");
  const auto leave = [](const std::string& name, const std::string& contents) {
    std::ofstream(fs::path(kDb) / name, std::ios::binary) << contents;
  };
  leave("000800.sst", "");                       // created but not yet written
  leave("000801.sst", std::string(8192, '\0'));  // its blocks never reached the disk
  leave("MANIFEST-000802", "");
  leave("000001.wal", std::string(1 << 20, '\0'));  // preallocated only
  leave("CURRENT.tmp", "MANIFEST-0008");
  leave("RESTORING.tmp", "");
  Live("second");
  for (const char* name : {"000800.sst", "000801.sst", "MANIFEST-000802", "000001.wal",
                           "CURRENT.tmp", "RESTORING.tmp"}) {
    EXPECT_FALSE(fs::exists(fs::path(kDb) / name)) << name;
  }
  ExpectHolds({"first", "second"});
}

TEST_F(ForeignFilesTest, AnIngestedTableThatACrashHasLeftGoesAndOneThatSomebodyKeepsStays) {
  auto table = TableFileBuilder::Create("part.sst");
  ASSERT_TRUE(table.ok());
  ASSERT_TRUE(table->Add("conch", "spiral").ok());
  ASSERT_TRUE(table->Finish().ok());
  std::string taken;
  {
    auto db = Db::Open(kDb, SmallOptions());
    ASSERT_TRUE(db.ok());
    ASSERT_TRUE(db->Ingest(std::vector<std::string>{"part.sst"}).ok());
    for (const auto& entry : fs::directory_iterator(kDb)) {
      if (entry.path().extension() == ".sst") taken = entry.path();
    }
    ASSERT_FALSE(taken.empty());
    fs::copy(taken, "kept");
    // The compaction deletes the ingested table. Below, the test restores it as a crash could.
    ASSERT_TRUE(db->Put("conch", "new").ok());
    ASSERT_TRUE(db->CompactRange().ok());
    ASSERT_TRUE(db->Close().ok());
  }
  ASSERT_FALSE(fs::exists(taken));
  fs::copy("kept", taken);
  Put("000888.sst", Contents("kept"));
  Live("second");
  EXPECT_FALSE(fs::exists(taken)) << "noted in INGESTED";
  ExpectUntouched();
  EXPECT_TRUE(fs::exists(fs::path(kDb) / "INGESTED")) << "the name might still come back";
  Live("third");
  EXPECT_FALSE(fs::exists(fs::path(kDb) / "INGESTED")) << "nothing is left to note";
}

TEST_F(ForeignFilesTest, ARepositoryOfBackupsLeavesThemAlone) {
  Live("first");
  auto db = Db::Open(kDb, SmallOptions());
  ASSERT_TRUE(db.ok());
  ASSERT_TRUE(CreateBackup(*db, "backups").ok());
  const std::vector<std::string> names = {"backups/notes.tmp", "backups/files/notes.tmp",
                                          "backups/files/000007.sst", "backups/backups/notes.tmp",
                                          "backups/backups/000009.backup.tmp"};
  for (const std::string& name : names) std::ofstream(name) << "the only copy";
  ASSERT_TRUE(db->Put("more", "of it").ok());
  ASSERT_TRUE(CreateBackup(*db, "backups").ok());
  ASSERT_TRUE(PruneBackups("backups", 1).ok());
  for (const std::string& name : names) EXPECT_EQ(Contents(name), "the only copy") << name;
}

}  // namespace
}  // namespace beachdb::foreign_files_test
