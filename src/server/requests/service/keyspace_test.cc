// Tests of the mapping from clients' keys to the engine's keys, and of KeyIterator.
#include "service/keyspace.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/strings.h"
#include "service/limits/work.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"

namespace beachdb::service::keyspace_test {
namespace {

using Keys = std::vector<std::string>;

constexpr int kTestedDatabases[] = {0, 1, 2, kDatabases - 1};
// Stands for the keys that are reserved for the cluster.
constexpr std::string_view kClusterKey =
    "\xff\xff"
    "cluster";

// Returns keys in ascending order, including those at the edges of the reserved prefix.
Keys EdgeKeys() {
  return {"",
          std::string(1, '\0'),
          "a",
          "a\xff",
          "b",
          "\xff",
          "\xff\xfe\xff",
          "\xff\xff",
          "\xff\xff"
          "d\x01",
          "\xff\xff\xff"};
}

// Returns the edge keys that are valid in the database and are inside the range.
Keys ExpectedKeys(int database, const KeyRange& range) {
  Keys keys = EdgeKeys();
  std::erase_if(keys, [&](const std::string& key) {
    return !CheckKey(database, key).ok() || key < range.from ||
           (!range.to.empty() && key >= range.to);
  });
  return keys;
}

TEST(KeyspaceTest, KeysAreStoredInTheDocumentedFormat) {
  EXPECT_EQ(StoredKey(0, "key"), "key");
  EXPECT_EQ(StoredKey(0, ""), std::string("\xff\xff"
                                          "d\0",
                                          4));
  EXPECT_EQ(StoredKey(1, ""),
            "\xff\xff"
            "d\x01");
  EXPECT_EQ(StoredKey(15, "key"),
            "\xff\xff"
            "d\x0f"
            "key");
}

TEST(KeyspaceTest, ClientKeyReversesStoredKey) {
  for (int database = 0; database < kDatabases; ++database) {
    for (const std::string& key : ExpectedKeys(database, {}))
      EXPECT_EQ(ClientKey(StoredKey(database, key)), key) << "database " << database;
  }
}

TEST(KeyspaceTest, RejectsKeysThatAreTooLongOrReserved) {
  EXPECT_TRUE(CheckKey(0, std::string(kMaxKeySize, 'k')).ok());
  EXPECT_FALSE(CheckKey(0, std::string(kMaxKeySize + 1, 'k')).ok());
  EXPECT_TRUE(CheckKey(1, std::string(kMaxKeySize - 4, 'k')).ok());
  EXPECT_FALSE(CheckKey(1, std::string(kMaxKeySize - 3, 'k')).ok());
  EXPECT_TRUE(CheckKey(0, "\xff\xfe").ok());
  EXPECT_FALSE(CheckKey(0, "\xff\xff").ok());
  EXPECT_TRUE(CheckKey(1, "\xff\xff").ok());
}

TEST(KeyspaceTest, TheRangeOfAPrefixHoldsExactlyTheKeysWithThatPrefix) {
  for (const std::string& prefix : EdgeKeys()) {
    Keys expected = EdgeKeys();
    std::erase_if(expected, [&](const std::string& key) { return !key.starts_with(prefix); });
    EXPECT_EQ(ExpectedKeys(1, KeyRange::OfPrefix(prefix)), expected) << EscapeBytes(prefix);
  }
}

TEST(KeyspaceTest, AnEmptyUpperBoundMeansUnbounded) {
  EXPECT_TRUE((KeyRange{"a", ""}.Contains({"b", "c"})));
  EXPECT_TRUE((KeyRange{"a", "c"}.Contains({"a", "c"})));
  EXPECT_FALSE((KeyRange{"a", "c"}.Contains({"b", ""})));
  EXPECT_FALSE((KeyRange{"b", ""}.Contains({"a", "c"})));
  KeyRange range{"b", ""};
  range.NarrowTo({"a", "d"});
  EXPECT_EQ(range.from + range.to, "bd");
  range.NarrowTo({"c", ""});
  EXPECT_EQ(range.from + range.to, "cd");
}

// Provides an engine with all edge keys in several databases. Each value is the database's number.
class KeyIteratorTest : public testing::Test {
 protected:
  void SetUp() override {
    Result<Db> opened =
        Db::Open("/db", {.log = [](LogLevel, std::string_view) {}, .environment = &world_});
    ASSERT_TRUE(opened.ok());
    db.emplace(std::move(*opened));
    ASSERT_TRUE(db->Put(kClusterKey, "reserved").ok());
    for (const int database : kTestedDatabases) {
      for (const std::string& key : ExpectedKeys(database, {}))
        ASSERT_TRUE(db->Put(StoredKey(database, key), std::to_string(database)).ok());
    }
  }

  Keys Scan(int database, const KeyRange& range, ScanOrder order) {
    Keys keys;
    KeyIterator it(*db, db->GetSnapshot(), database, range, order, types::ScanValues::kRead, work);
    for (; it.Valid(); it.Next()) {
      EXPECT_EQ(it.at().value(), std::to_string(database));
      keys.emplace_back(it.key());
    }
    EXPECT_TRUE(it.status().ok());
    return keys;
  }

 private:
  SimDisk disk_;
  SimWorld world_{disk_, 1, SimWorld::Threads::kInline};

 protected:
  std::optional<Db> db;  // declared after the simulation, which must outlive it
  std::uint64_t work = 0;
};

TEST_F(KeyIteratorTest, VisitsExactlyTheKeysOfItsRangeAndDatabaseInBothOrders) {
  for (const int database : kTestedDatabases) {
    for (const std::string& from : EdgeKeys()) {
      for (const std::string& to : EdgeKeys()) {
        SCOPED_TRACE("database " + std::to_string(database) + ", from '" + EscapeBytes(from) +
                     "' to '" + EscapeBytes(to) + "'");
        for (const KeyRange& stored : StoredRanges(database, {from, to}))
          EXPECT_LT(stored.from, stored.to);
        Keys expected = ExpectedKeys(database, {from, to});
        EXPECT_EQ(Scan(database, {from, to}, ScanOrder::kForward), expected);
        std::reverse(expected.begin(), expected.end());
        EXPECT_EQ(Scan(database, {from, to}, ScanOrder::kReverse), expected);
      }
    }
  }
}

TEST_F(KeyIteratorTest, SeeksForwardFromTheEmptyKeyAndCountsItsWork) {
  for (const int database : kTestedDatabases) {
    KeyIterator it(*db, db->GetSnapshot(), database, {"", "c"}, ScanOrder::kForward,
                   types::ScanValues::kRead, work);
    ASSERT_TRUE(it.Valid());
    EXPECT_EQ(it.key(), "");
    const std::uint64_t work_before = work;
    it.Seek("aa");
    ASSERT_TRUE(it.Valid());
    EXPECT_EQ(it.key(), "a\xff");
    EXPECT_GT(work, work_before + kEntryWork);
    it.Seek("bb");
    EXPECT_FALSE(it.Valid());
  }
}

}  // namespace
}  // namespace beachdb::service::keyspace_test
