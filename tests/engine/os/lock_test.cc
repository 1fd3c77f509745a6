// Tests that a second process cannot open a database that is in use, even if the LOCK file has been
// deleted.
#include <unistd.h>

#include <filesystem>
#include <string>

#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "tests/support/child_process.h"
#include "tests/support/scratch.h"

namespace beachdb::lock_test {
namespace {

class LockTest : public testing::Test {
 protected:
  LockTest()
      : directory_(
            ScratchDirectory("beachdb_lock_" + std::to_string(::getpid()) + "_" +
                             testing::UnitTest::GetInstance()->current_test_info()->name())) {
    std::filesystem::remove_all(directory_);
  }
  ~LockTest() override { std::filesystem::remove_all(directory_); }

  static std::string Opening(const std::string& directory) {
    Options options;
    options.log = [](LogLevel, std::string_view) {};
    const auto db = Db::Open(directory, options);
    return db.ok() ? "opened" : db.error().ToString();
  }

  const std::string directory_;
};

TEST_F(LockTest, WhoRemovesTheLockFileIsRefusedAllTheSameAndToldByWhom) {
  auto db = Db::Open(directory_);
  ASSERT_TRUE(db.ok()) << db.error().ToString();
  ASSERT_TRUE(db->Put("conch", "spiral").ok());
  for (int time = 0; time < 2; ++time) {
    ASSERT_TRUE(std::filesystem::remove(directory_ + "/LOCK"));
    const std::string other = InChild([&] { return Opening(directory_); });
    EXPECT_NE(other.find("in use by pid " + std::to_string(::getpid())), std::string::npos)
        << other;
    EXPECT_NE(Opening(directory_).find("busy"), std::string::npos) << "in this process, too";
  }
  ASSERT_TRUE(db->Put("whelk", "grey").ok());
  ASSERT_TRUE(db->Close().ok());
  EXPECT_EQ(Opening(directory_), "opened");
}

TEST_F(LockTest, ACheckpointSharesAFileWithItsDatabaseButNoLock) {
  auto db = Db::Open(directory_);
  ASSERT_TRUE(db.ok()) << db.error().ToString();
  ASSERT_TRUE(db->Put("conch", "spiral").ok());
  const std::string copy = directory_ + "/checkpoint";
  ASSERT_TRUE(db->Checkpoint(copy).ok());
  EXPECT_EQ(Opening(copy), "opened");
}

TEST_F(LockTest, ADatabaseWhoseIdentityMayNotBeWrittenOpens) {
  ASSERT_EQ(Opening(directory_), "opened");
  std::filesystem::permissions(directory_ + "/IDENTITY", std::filesystem::perms::owner_read);
  EXPECT_EQ(Opening(directory_), "opened");
}

}  // namespace
}  // namespace beachdb::lock_test
