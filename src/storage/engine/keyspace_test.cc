// Tests keyspaces against a model of the stored keys. BEACHDB_SEED selects the run.
#include "beachdb/keyspace.h"

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "beachdb/db.h"
#include "tests/support/test_world.h"

namespace beachdb::keyspace_test {
namespace {

using Contents = std::map<std::string, std::string>;

template <typename T>
T Must(Result<T> result) {
  if (!result.ok()) throw std::runtime_error(result.error().ToString());
  return std::move(result).value();
}
void Must(const Status& status) {
  if (!status.ok()) throw std::runtime_error(status.ToString());
}

Contents ContentsOf(Iterator& it) {
  Contents forward;
  Contents backward;
  for (it.SeekToFirst(); it.Valid(); it.Next()) forward.emplace(it.key(), it.value());
  Must(it.status());
  for (it.SeekToLast(); it.Valid(); it.Prev()) backward.emplace(it.key(), it.value());
  Must(it.status());
  EXPECT_EQ(forward, backward);
  return forward;
}

class KeyspaceTest : public testing::Test {
 protected:
  Keyspace Named(std::string_view name) { return Must(db_.GetKeyspace(name)); }

  Db db_ = Must(Db::OpenInMemory({.write_buffer = 64u << 10}));
};

// abstract-level 3.1 gives its sublevels the same prefixes, and refuses the same names.
TEST_F(KeyspaceTest, NamesAndPrefixesAreThoseOfSublevels) {
  EXPECT_EQ(Named("users").Key("ada"), "!users!ada");
  EXPECT_EQ(Named("users").limit(), "!users\"");
  EXPECT_EQ(Must(Named("a").GetKeyspace("b")).prefix(), "!a!!b!");
  EXPECT_EQ(Named("!!a!").prefix(), "!a!");
  EXPECT_EQ(Named("").prefix(), "!!");
  for (int byte = 0; byte < 256; ++byte) {
    const auto keyspace = db_.GetKeyspace(std::string{'a', static_cast<char>(byte), 'b'});
    ASSERT_EQ(keyspace.ok(), byte > 34 && byte < 127) << byte;
    EXPECT_TRUE(keyspace.ok() || keyspace.error().code() == Code::kInvalidArgument);
  }
}

TEST_F(KeyspaceTest, ThePrefixCountsTowardsTheKeySize) {
  const Keyspace a = Named("a");
  const std::string longest(kMaxKeySize - 3, 'k');
  Must(a.Put(longest, "1"));
  EXPECT_EQ(Must(a.Get(longest)), "1");
  EXPECT_EQ(a.Put(longest + "k", "1").error().code(), Code::kInvalidArgument);
  EXPECT_NE(a.Put(longest + "k", "1").ToString().find("keyspace prefix"), std::string::npos);
  EXPECT_NE(a.Get(longest + "k").error().ToString().find("keyspace prefix"), std::string::npos);
  EXPECT_EQ(a.GetKeyspace(longest).error().code(), Code::kInvalidArgument);
  EXPECT_EQ(a.DeleteRange("b", "b").error().code(), Code::kInvalidArgument);
}

TEST_F(KeyspaceTest, ItFollowsAMovedDbAndOutlivesIt) {
  const Keyspace a = Named("a");
  {
    Db moved = std::move(db_);
    Must(a.Put("k", "1"));
    db_ = Must(Db::OpenInMemory());
    const Keyspace other = Named("a");
    std::swap(db_, moved);
    EXPECT_EQ(Must(a.Get("k")), "1");
    EXPECT_EQ(Must(other.Get("k")), std::nullopt);
    db_ = std::move(moved);
  }
  EXPECT_EQ(a.Put("k", "2").error().code(), Code::kShutDown);
  EXPECT_EQ(a.NewIterator().status().error().code(), Code::kShutDown);
  EXPECT_EQ(a.GetKeyspace("b").error().code(), Code::kShutDown);
  const Keyspace b = Named("b");
  Must(db_.Close());
  EXPECT_EQ(b.Get("k").error().code(), Code::kShutDown);
  EXPECT_EQ(db_.GetKeyspace("b").error().code(), Code::kShutDown);
}

TEST_F(KeyspaceTest, ClearWritesOneOperationAndTheEstimateCoversOneKeyspace) {
  const Keyspace small = Named("a");
  const Keyspace large = Named("aa");
  for (int i = 0; i < 1100; ++i) Must((i < 100 ? small : large).Put(std::to_string(i), "value"));
  Must(db_.CompactRange());
  EXPECT_NEAR(static_cast<double>(Must(small.EstimateRange()).keys), 100, 10);
  EXPECT_NEAR(static_cast<double>(Must(large.EstimateRange()).keys), 1000, 100);
  const std::uint64_t seqno = db_.GetStats().last_seqno;
  Must(large.Clear());
  EXPECT_EQ(db_.GetStats().last_seqno, seqno + 1);
  Iterator all = db_.NewIterator();
  EXPECT_EQ(ContentsOf(all).size(), 100u);
}

TEST_F(KeyspaceTest, ValuesExpire) {
  std::atomic<std::uint64_t> now_ms = 1000;  // The flush thread also reads the clock.
  Must(db_.SetClockMs([&] { return now_ms.load(); }));
  const Keyspace a = Named("a");
  Must(a.PutExpiring("seconds", "1", 3));
  Must(a.PutExpiringMs("milliseconds", "2", 1500));
  now_ms = 2000;
  EXPECT_EQ(Must(a.MultiGet({"seconds", "milliseconds"})),
            (std::vector<std::optional<std::string>>{"1", std::nullopt}));
  Must(db_.Close());
}

TEST_F(KeyspaceTest, AScanInATransactionConflictsOnlyWithItsKeyspace) {
  const Keyspace scanned = Named("a");
  const Keyspace other = Named("b");
  for (const Keyspace* written : {&other, &scanned}) {
    Transaction transaction = db_.BeginTransaction();
    Iterator it = scanned.NewIteratorIn(transaction);
    EXPECT_TRUE(ContentsOf(it).empty());
    Must(transaction.Put(other.Key("count"), "0"));
    Must(written->Put("phantom", "1"));
    EXPECT_EQ(transaction.Commit().ok(), written == &other);
  }
}

class KeyspaceModelTest : public KeyspaceTest {
 protected:
  KeyspaceModelTest() {
    for (const char* name : {"a", "aa", "a#", "~", ""}) keyspaces_.push_back(Named(name));
    keyspaces_.push_back(Must(Named("a").GetKeyspace("a")));
  }

  const Keyspace& AnyKeyspace() { return keyspaces_[random_.Uniform(keyspaces_.size())]; }
  // Returns a short key, which may be empty, of the bytes that are closest to the bounds.
  std::string AnyKey() {
    constexpr std::string_view kBytes("\0!\"a\xff", 5);
    std::string key(random_.Uniform(4), '\0');
    for (char& c : key) c = kBytes[random_.Uniform(kBytes.size())];
    return key;
  }
  static bool IsWithin(const std::string& key, const ScanOptions& bounds) {
    return key >= bounds.lower && (bounds.upper.empty() || key < bounds.upper) &&
           key.starts_with(bounds.prefix);
  }
  Contents ModelOf(const Keyspace& keyspace, const ScanOptions& bounds = {}) const {
    Contents contents;
    for (const auto& [full, value] : model_) {
      if (!full.starts_with(keyspace.prefix())) continue;
      const std::string key = full.substr(keyspace.prefix().size());
      if (IsWithin(key, bounds)) contents.emplace(key, value);
    }
    return contents;
  }
  void Erase(const Keyspace& keyspace, const ScanOptions& bounds = {}) {
    for (const auto& entry : ModelOf(keyspace, bounds)) model_.erase(keyspace.Key(entry.first));
  }

  void WriteOne() {
    const Keyspace& keyspace = AnyKeyspace();
    const std::string key = AnyKey();
    const std::string full = keyspace.prefix() + key;
    const std::uint64_t choice = random_.Uniform(40);
    if (choice == 0) {
      Must(keyspace.Clear());
      Erase(keyspace);
    } else if (const std::string end = AnyKey(); choice == 1 && (end.empty() || key < end)) {
      Must(keyspace.DeleteRange(key, end));
      Erase(keyspace, {.lower = key, .upper = end});
    } else if (choice < 6) {
      Must(keyspace.Delete(key));
      model_.erase(full);
    } else if (choice < 10 && model_[full].size() < 10) {
      const std::int64_t sum = (model_[full].empty() ? 0 : std::stoll(model_[full])) + 1;
      EXPECT_EQ(Must(keyspace.Add(key, 1)), sum);
      model_[full] = std::to_string(sum);
    } else if (choice < 14) {
      EXPECT_EQ(Must(keyspace.Append(key, "7")), (model_[full] += "7").size());
    } else if (choice < 18) {
      // These keys of the database lie just outside the keyspace.
      const std::string outside = random_.OneIn(2) ? keyspace.limit() + key : "!a";
      Must(db_.Put(outside, model_[outside] = "1"));
    } else {
      Must(keyspace.Put(key, model_[full] = std::to_string(random_.Uniform(1000) + 1)));
    }
  }
  void WriteBatchAcross() {
    const std::string from = AnyKeyspace().Key(AnyKey());
    const std::string to = AnyKeyspace().Key(AnyKey());
    const bool absent = !model_.contains(to);
    EXPECT_EQ(BatchBuilder().RequireAbsent(to).Delete(from).Put(to, "5").WriteTo(db_).ok(), absent);
    if (!absent) return;
    model_.erase(from);
    model_[to] = "5";
  }
  void TransactAcross() {
    Transaction transaction = db_.BeginTransaction();
    if (random_.OneIn(4)) {
      const Keyspace& cleared = AnyKeyspace();
      Must(transaction.DeleteRange(cleared.prefix(), cleared.limit()));
      Erase(cleared);
    }
    for (int i = 0; i < 4; ++i) {
      const std::string full = AnyKeyspace().Key(AnyKey());
      Must(transaction.Put(full, model_[full] = "9"));
    }
    CheckScan(&transaction);
    Must(transaction.Commit());
  }

  void CheckSeeks(Iterator& it, const Contents& want) {
    const std::string target = AnyKey();
    it.Seek(target);
    const auto after = want.lower_bound(target);
    ASSERT_EQ(it.Valid(), after != want.end());
    if (it.Valid()) {
      it.SeekForPrev(it.key());
      EXPECT_TRUE(it.Valid() && it.key() == after->first);
    }
    it.SeekForPrev(target);
    auto before = want.upper_bound(target);
    ASSERT_EQ(it.Valid(), before != want.begin());
    EXPECT_TRUE(!it.Valid() || it.key() == (--before)->first);
  }
  void CheckScan(Transaction* transaction) {
    const Keyspace& keyspace = AnyKeyspace();
    const auto maybe = [&] { return random_.OneIn(3) ? AnyKey() : std::string(); };
    const std::string lower = maybe();
    const std::string upper = maybe();
    const std::string prefix = maybe();
    const ScanOptions bounds = {.lower = lower, .upper = upper, .prefix = prefix};
    Iterator it = transaction != nullptr ? keyspace.NewIteratorIn(*transaction, bounds)
                                         : keyspace.NewIterator(bounds);
    const Contents want = ModelOf(keyspace, bounds);
    EXPECT_EQ(ContentsOf(it), want);
    CheckSeeks(it, want);
  }
  void CheckGets() {
    const Keyspace& keyspace = AnyKeyspace();
    const std::string keys[] = {AnyKey(), AnyKey()};
    const auto values = Must(keyspace.MultiGet({keys[0], keys[1]}));
    for (std::size_t i = 0; i < values.size(); ++i) {
      const auto found = model_.find(keyspace.prefix() + keys[i]);
      const auto want = found == model_.end() ? std::nullopt : std::optional(found->second);
      EXPECT_EQ(values[i], want);
      EXPECT_EQ(Must(keyspace.Get(keys[i])), want);
      std::string copy;
      EXPECT_EQ(Must(keyspace.Get(keys[i], &copy)), want.has_value());
      const auto pinned = Must(keyspace.GetPinned(keys[i]));
      EXPECT_EQ(pinned ? pinned->view() : "", copy);
      EXPECT_EQ(copy, want.value_or(""));
    }
  }

  const std::uint64_t seed_ = SeedFromEnvironment(1);
  Random random_{seed_};
  std::vector<Keyspace> keyspaces_;
  Contents model_;  // the keys of the database, with their prefixes
};

TEST_F(KeyspaceModelTest, EveryCallAgreesWithTheModel) {
  SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(seed_));
  for (int round = 0; round < 1500 && !HasFailure(); ++round) {
    SCOPED_TRACE(round);
    WriteOne();
    if (random_.OneIn(8)) WriteBatchAcross();
    if (random_.OneIn(8)) TransactAcross();
    if (random_.OneIn(200)) Must(random_.OneIn(2) ? db_.Flush() : db_.CompactRange());
    CheckScan(nullptr);
    CheckGets();
  }
  Iterator all = db_.NewIterator();
  EXPECT_EQ(ContentsOf(all), model_);
}

}  // namespace
}  // namespace beachdb::keyspace_test
