// Tests the iterator's fast path, in which one run advances without the merge (see db_iterator.h).
// General scans are compared with a model in tests/engine/model.
#include <iterator>
#include <map>
#include <optional>
#include <string>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "engine/db_test_util.h"

namespace beachdb::db_iterator_test {
namespace {

using Model = std::map<std::string, std::string>;

class DbIteratorTest : public test::DbTest {
 protected:
  static constexpr int kKeys = 600;  // enough to fill several blocks
  static constexpr WriteOptions kBuffered{.durability = Durability::kBuffered};

  static std::string KeyOf(int i) { return fmt::format("key{:06}", i); }

  // Writes all keys into one run, some with several versions and some deleted, and adds a few keys
  // to the memtable. Returns the expected contents of the database at the end.
  static Model Fill(Db& db, std::optional<Snapshot>& before) {
    Model model;
    const auto put = [&](int i, const std::string& value) {
      EXPECT_TRUE(db.Put(KeyOf(i), value, kBuffered).ok());
      model[KeyOf(i)] = value;
    };
    for (int i = 0; i < kKeys; ++i) put(i, fmt::format("{:0>60}", i));
    before.emplace(db.GetSnapshot());
    for (int i = 0; i < kKeys; i += 7) put(i, "again");
    for (int i = 0; i < kKeys; i += 11) {
      EXPECT_TRUE(db.Delete(KeyOf(i), kBuffered).ok());
      model.erase(KeyOf(i));
    }
    EXPECT_TRUE(db.Flush().ok());
    for (int i = 5; i < kKeys; i += 150) put(i, "from memory");
    return model;
  }
  static void ExpectWalk(Iterator& it, const Model& model) {
    auto want = model.begin();
    for (it.SeekToFirst(); it.Valid(); it.Next(), ++want) {
      ASSERT_NE(want, model.end()) << it.key();
      ASSERT_EQ(it.key(), want->first);
      ASSERT_EQ(it.value(), want->second) << it.key();
    }
    EXPECT_TRUE(it.status().ok());
    EXPECT_EQ(want, model.end());
  }
};

TEST_F(DbIteratorTest, OlderVersionsDeletionsAndLaterWritesAreSteppedOver) {
  Db db = Open();
  std::optional<Snapshot> before;
  const Model now = Fill(db, before);
  Iterator it = db.NewIterator();
  IteratorOptions at;
  at.snapshot = &*before;
  Iterator earlier = db.NewIterator(at);
  for (int i = 0; i < kKeys; i += 13) ASSERT_TRUE(db.Put(KeyOf(i) + "x", "later", kBuffered).ok());
  ExpectWalk(it, now);

  Model then;
  for (int i = 0; i < kKeys; ++i) then[KeyOf(i)] = fmt::format("{:0>60}", i);
  ExpectWalk(earlier, then);
}

TEST_F(DbIteratorTest, AnUpperBoundEndsTheWalkWhereverItLies) {
  Db db = Open();
  std::optional<Snapshot> before;
  const Model model = Fill(db, before);
  for (int end = 0; end <= kKeys; ++end) {
    const std::string upper = KeyOf(end);
    IteratorOptions options;
    options.upper = upper;
    Iterator it = db.NewIterator(options);
    ExpectWalk(it, Model(model.begin(), model.lower_bound(upper)));
  }
}

TEST_F(DbIteratorTest, TurningRoundAnywhereComesBackToTheSameKey) {
  Db db = Open();
  std::optional<Snapshot> before;
  const Model model = Fill(db, before);
  Iterator it = db.NewIterator();
  it.SeekToFirst();
  for (auto want = model.begin(); std::next(want) != model.end(); ++want) {
    ASSERT_EQ(it.key(), want->first);
    it.Next();
    it.Prev();
    ASSERT_TRUE(it.Valid());
    ASSERT_EQ(it.key(), want->first);
    ASSERT_EQ(it.value(), want->second);
    it.Next();
    ASSERT_TRUE(it.Valid());
  }
}

// Follows an index entry to its record by seeking to part of the current key, from "(005)035" to
// "035". The index is in the newer run, so it moves and overwrites its key before the other run
// looks for the target.
TEST_F(DbIteratorTest, ATargetMayBeAPartOfTheCurrentKey) {
  Db db = Open();
  constexpr int kRecords = 300;
  for (int i = 0; i < kRecords; ++i) {
    ASSERT_TRUE(db.Put(fmt::format("{:03}", i), "record", kBuffered).ok());
  }
  ASSERT_TRUE(db.CompactRange().ok());
  const auto link = [](int i) { return fmt::format("({:03}){:03}", i, i * 7 % kRecords); };
  for (int i = 0; i < kRecords; ++i) ASSERT_TRUE(db.Put(link(i), "link", kBuffered).ok());
  ASSERT_TRUE(db.Flush().ok());

  Iterator it = db.NewIterator();
  for (int i = 0; i < kRecords; ++i) {
    for (const bool forward : {true, false}) {
      it.Seek(link(i));
      ASSERT_TRUE(it.Valid() && it.key() == link(i));
      if (forward) {
        it.Seek(it.key().substr(5));
      } else {
        it.SeekForPrev(it.key().substr(5));
      }
      ASSERT_TRUE(it.Valid());
      ASSERT_EQ(it.key(), fmt::format("{:03}", i * 7 % kRecords))
          << (forward ? "Seek" : "SeekForPrev");
    }
  }
}

// Like the previous test, but the target is the index entry's value, which is in an uncached block.
TEST_F(DbIteratorTest, ATargetMayBeTheCurrentValue) {
  Db db = Open();
  constexpr int kRecords = 300;
  for (int i = 0; i < kRecords; ++i) {
    ASSERT_TRUE(db.Put(fmt::format("{:03}", i), "record", kBuffered).ok());
  }
  ASSERT_TRUE(db.CompactRange().ok());
  const auto link = [](int i) { return fmt::format("({:0>100})", i); };  // fills several blocks
  const auto record = [](int i) { return fmt::format("{:03}", i * 7 % kRecords); };
  for (int i = 0; i < kRecords; ++i) ASSERT_TRUE(db.Put(link(i), record(i), kBuffered).ok());
  ASSERT_TRUE(db.Flush().ok());

  IteratorOptions options;
  options.fill_cache = false;
  Iterator it = db.NewIterator(options);
  for (int i = 0; i < kRecords; ++i) {
    for (const bool forward : {true, false}) {
      it.Seek(link(i));
      ASSERT_TRUE(it.Valid() && it.value() == record(i));
      if (forward) {
        it.Seek(it.value());
      } else {
        it.SeekForPrev(it.value());
      }
      ASSERT_TRUE(it.Valid());
      ASSERT_EQ(it.key(), record(i)) << (forward ? "Seek" : "SeekForPrev");
    }
  }
}

}  // namespace
}  // namespace beachdb::db_iterator_test
