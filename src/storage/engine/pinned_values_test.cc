#include <filesystem>
#include <optional>
#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "beachdb/db.h"

namespace beachdb::pinned_values_test {
namespace {

TEST(PinnedValuesTest, ADatabaseIsBusyWhileAValueOfItIsPinnedInMemoryOrInATable) {
  const std::string directory = testing::TempDir() + "beachdb_pinned_values";
  std::filesystem::remove_all(directory);
  auto opened = Db::Open(directory);
  ASSERT_TRUE(opened.ok()) << opened.error().ToString();
  Db db = *std::move(opened);
  ASSERT_TRUE(db.Put("conch", "spiral").ok());
  ASSERT_TRUE(db.Flush().ok());
  ASSERT_TRUE(db.Put("whelk", "grey").ok());
  for (const char* key : {"conch", "whelk"}) {
    SCOPED_TRACE(key);
    auto found = db.GetPinned(key);
    ASSERT_TRUE(found.ok() && found->has_value());
    const PinnedValue moved = std::move(**found);
    found->reset();
    EXPECT_EQ(db.Close().error().code(), Code::kBusy);
    EXPECT_FALSE(moved.view().empty());
  }
  EXPECT_TRUE(db.Close().ok());
  std::filesystem::remove_all(directory);
}

}  // namespace
}  // namespace beachdb::pinned_values_test
