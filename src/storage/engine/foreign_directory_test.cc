// Tests that the directory of another storage engine is recognized, and not called corrupt.
#include <map>
#include <string>

#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"

namespace beachdb::foreign_directory_test {
namespace {

class ForeignDirectoryTest : public testing::Test {
 protected:
  void Write(const std::string& name, const std::string& contents) {
    const auto file = disk_.Open(JoinPath("/db", name), OpenMode::kReplace, IoMode::kBuffered);
    ASSERT_TRUE(file.ok() && (*file)->WriteAt(0, contents).ok());
  }

  SimDisk disk_;
  SimWorld world_{disk_, 1, SimWorld::Threads::kInline};
  const Options options_{.log = [](LogLevel, std::string_view) {}, .environment = &world_};
};

TEST_F(ForeignDirectoryTest, LevelDbAndRocksDbAreNamedAndLeftAlone) {
  std::map<std::string, std::string> files = {
      {"CURRENT", "MANIFEST-000002\n"},
      {"MANIFEST-000002", "\x56\xf9\xb8\xf8\x1c leveldb.BytewiseComparator"},
      {"000003.log", "some records"}};
  ASSERT_TRUE(disk_.CreateDirectory("/db").ok());
  for (const bool is_rocksdb : {false, true}) {
    if (is_rocksdb) {
      files["IDENTITY"] = "0b2f3c1e-6a57-4c0f-9d3e-5f1a2b3c4d5e";
      files["000009.sst"] = "some blocks";
    }
    for (const auto& [name, contents] : files) Write(name, contents);
    for (const auto open : {&Db::Open, &Db::OpenReadOnly}) {
      const Result<Db> db = open("/db", options_);
      ASSERT_FALSE(db.ok());
      const std::string& message = db.error().message();
      EXPECT_EQ(db.error().code(), Code::kInvalidArgument) << message;
      EXPECT_NE(message.find("LevelDB or RocksDB"), std::string::npos) << message;
      EXPECT_NE(message.find("beach_import"), std::string::npos) << message;
    }
    for (const auto& [name, contents] : files)
      EXPECT_EQ(*disk_.ReadFile(JoinPath("/db", name), 100), contents);
  }
}

TEST_F(ForeignDirectoryTest, ADamagedDatabaseWithAHandwrittenCurrentIsStillCorrupt) {
  ASSERT_TRUE(Db::Open("/db", options_).ok());
  const std::string current = *disk_.ReadFile("/db/CURRENT", 100);
  Write("CURRENT", current.substr(0, current.find(' ')) + '\n');
  Write("IDENTITY", "damaged");
  const Result<Db> db = Db::Open("/db", options_);
  ASSERT_FALSE(db.ok());
  EXPECT_EQ(db.error().code(), Code::kCorruption) << db.error().message();
}

}  // namespace
}  // namespace beachdb::foreign_directory_test
