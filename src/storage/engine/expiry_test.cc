// Tests puts with a TTL. An expired value must disappear for all readers at once, and compactions
// must remove it.
#include <atomic>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "base/epoch.h"
#include "beachdb/db.h"

namespace beachdb::expiry_test {
namespace {

class ExpiryTest : public testing::Test {
 protected:
  ExpiryTest()
      : directory_(testing::TempDir() + "beachdb_expiry_" +
                   testing::UnitTest::GetInstance()->current_test_info()->name()) {
    std::filesystem::remove_all(directory_);
    Reopen();
    EXPECT_TRUE(db_->SetClock([this] { return now_.load(); }).ok());
  }
  ~ExpiryTest() override {
    db_.reset();
    std::filesystem::remove_all(directory_);
  }
  void Reopen() {
    db_.reset();
    Options options;
    options.log = [](LogLevel, std::string_view) {};
    auto db = Db::Open(directory_, options);
    if (!db.ok()) throw std::runtime_error(db.error().ToString());
    db_.emplace(std::move(db).value());
  }
  static std::string EndOf(const Iterator& it) {
    return it.expires_at() == 0 ? "" : "@" + std::to_string(it.expires_at());
  }
  std::string Scan() {
    std::string keys;
    Iterator it = db_->NewIterator();
    for (it.SeekToFirst(); it.Valid(); it.Next()) {
      keys += std::string(it.key()) + "=" + std::string(it.value()) + EndOf(it) + " ";
    }
    std::string back;
    for (it.SeekToLast(); it.Valid(); it.Prev()) {
      back = std::string(it.key()) + "=" + std::string(it.value()) + EndOf(it) + " " + back;
    }
    EXPECT_EQ(keys, back);
    return keys;
  }
  std::uint64_t Entries() {
    std::uint64_t entries = 0;
    for (const auto& level : db_->GetStats().levels) entries += level.entries;
    return entries;
  }

  const std::string directory_;
  std::atomic<std::uint64_t> now_{100};
  std::optional<Db> db_;
};

TEST_F(ExpiryTest, ALookupAtAGivenTimeReportsWhenAStoredValueHasExpired) {
  ASSERT_TRUE(db_->SetClockMs([] { return std::uint64_t{7'000}; }).ok());
  for (const char* key : {"a", "b"}) ASSERT_TRUE(db_->PutExpiringMs(key, "1", 7'250).ok());
  ASSERT_TRUE(db_->DeleteRange("b", "c").ok());
  for (int place = 0; place < 2; ++place) {
    for (const std::size_t count : {1, 3}) {
      KeyLookup lookups[] = {{"a"}, {"b"}, {"c"}};
      db_->LookupKeys({lookups, count}, {}, UINT64_MAX, 8'000);
      EXPECT_FALSE(lookups[0].value);
      EXPECT_EQ(lookups[0].expires_at_ms, 7'250u);
      EXPECT_EQ(lookups[1].expires_at_ms + lookups[2].expires_at_ms, 0u);
    }
    ASSERT_TRUE(db_->Flush().ok());
  }
}

TEST_F(ExpiryTest, AnEndInMillisecondsIsKeptToTheMillisecondWhereverItLies) {
  now_ = 7'000;
  ASSERT_TRUE(db_->SetClockMs([this] { return now_.load(); }).ok());
  ASSERT_TRUE(db_->PutExpiringMs("a", "1", 7'250).ok());
  ASSERT_TRUE(db_->PutExpiring("b", "2", 8).ok());
  ASSERT_TRUE(db_->PutExpiring("c", "3", UINT64_MAX - 1).ok());
  now_ = 7'249;
  for (int place = 0; place < 2; ++place) {
    KeyLookup lookups[] = {{"a"}, {"b"}, {"c"}};
    db_->LookupMany(lookups);
    EXPECT_EQ(lookups[0].expires_at_ms, 7'250u);
    EXPECT_EQ(lookups[1].expires_at_ms, 8'000u);
    EXPECT_EQ(lookups[2].expires_at_ms, UINT64_MAX);
    EXPECT_EQ(Scan(), "a=1@8 b=2@8 c=3@18446744073709551614 ");
    ASSERT_TRUE(db_->CompactRange().ok());
  }
  now_ = 7'250;
  EXPECT_EQ(*db_->Get("a"), std::nullopt);
  EXPECT_EQ(*db_->Get("b"), "2");
  now_ = 8'000;
  ASSERT_TRUE(db_->CompactRange().ok());
  EXPECT_TRUE(db_->History("a")->empty());
  EXPECT_TRUE(db_->Verify()->problems.empty());
}

TEST_F(ExpiryTest, AValueIsThereUntilItsSecondAndNotFromThenOn) {
  ASSERT_TRUE(db_->Put("tide", "high").ok());
  ASSERT_TRUE(db_->PutExpiring("tide", "low", 110).ok());
  ASSERT_TRUE(db_->Put("rock", "still").ok());
  for (const bool flushed : {false, true}) {
    if (flushed) {
      ASSERT_TRUE(db_->Flush().ok());
    }
    now_ = 109;
    EXPECT_EQ(*db_->Get("tide"), "low");
    EXPECT_EQ(db_->GetPinned("tide")->value().view(), "low");
    EXPECT_EQ(Scan(), "rock=still tide=low@110 ");
    const Snapshot snapshot = db_->GetSnapshot();
    now_ = 110;
    EXPECT_EQ(*db_->Get("tide"), std::nullopt) << "nor the older value";
    EXPECT_EQ(*db_->Get("tide", {.snapshot = &snapshot}), std::nullopt) << "time has no snapshots";
    EXPECT_EQ(Scan(), "rock=still ");
    EXPECT_EQ(db_->Explain("tide")->answer, Finding::kExpired);
    const auto versions = db_->History("tide");
    EXPECT_EQ(versions->front().kind, VersionKind::kPutExpiring);
    EXPECT_EQ(versions->front().expires_at, 110u);
    EXPECT_EQ(versions->front().value_bytes, 3u);
  }
}

TEST_F(ExpiryTest, CompactionRemovesWhatHasEndedAndWhatItHid) {
  ASSERT_TRUE(db_->Put("tide", "high").ok());
  ASSERT_TRUE(db_->CompactRange().ok());
  ASSERT_TRUE(db_->PutExpiring("tide", "low", 110).ok());
  ASSERT_TRUE(db_->PutExpiring("moon", "new", 200).ok());
  ASSERT_TRUE(db_->CompactRange().ok());
  EXPECT_EQ(Entries(), 2u) << "the older value has gone, and neither end has come";
  now_ = 110;
  ASSERT_TRUE(db_->Put("rock", "still").ok());
  ASSERT_TRUE(db_->Put("tidf", "").ok());
  ASSERT_TRUE(db_->Put("a", "").ok());
  ASSERT_TRUE(db_->CompactRange().ok());
  EXPECT_EQ(db_->History("tide")->size(), 0u);
  EXPECT_EQ(*db_->Get("moon"), "new");
}

TEST_F(ExpiryTest, UntilAClockIsUsedNothingIsRemoved) {
  ASSERT_TRUE(db_->PutExpiring("tide", "low", 110).ok());
  Reopen();  // the system time is far past 110, but the clock set below is not
  ASSERT_TRUE(db_->Put("rock", "still").ok());
  ASSERT_TRUE(db_->Put("zebra", "").ok());
  ASSERT_TRUE(db_->Put("a", "").ok());
  ASSERT_TRUE(db_->CompactRange().ok());
  ASSERT_TRUE(db_->SetClock([] { return std::uint64_t{100}; }).ok());
  EXPECT_EQ(*db_->Get("tide"), "low");
}

TEST_F(ExpiryTest, WithoutAClockOfItsOwnTheWallClockDecides) {
  ASSERT_TRUE(db_->SetClock({}).ok());
  ASSERT_TRUE(db_->PutExpiring("past", "", 1'000'000'000).ok());
  ASSERT_TRUE(db_->PutExpiring("future", "far", 100'000'000'000).ok());
  EXPECT_EQ(*db_->Get("past"), std::nullopt);
  EXPECT_EQ(*db_->Get("future"), "far");
}

// A loop that copies records passes the result of Iterator::expires_at, which may be 0, to
// PutExpiring.
TEST_F(ExpiryTest, AnEndAtZeroIsNoneAsTheIteratorSaysIt) {
  ASSERT_TRUE(db_->PutExpiring("a", "1", 0).ok());
  WriteBatch batch;
  ASSERT_TRUE(batch.PutExpiring("b", "2", 0).ok());
  ASSERT_TRUE(db_->Write(batch).ok());
  EXPECT_EQ(Scan(), "a=1 b=2 ");
}

TEST_F(ExpiryTest, AClockThatThrowsEndsNothing) {
  ASSERT_TRUE(db_->PutExpiring("tide", "low", 110).ok());
  ASSERT_TRUE(db_->SetClock([]() -> std::uint64_t { throw std::runtime_error("no time"); }).ok());
  EXPECT_EQ(*db_->Get("tide"), "low");
  ASSERT_TRUE(db_->CompactRange().ok());
  EXPECT_EQ(*db_->Get("tide"), "low");
}

TEST_F(ExpiryTest, AnIteratorGoesByOneMoment) {
  ASSERT_TRUE(db_->PutExpiring("a", "1", 110).ok());
  ASSERT_TRUE(db_->PutExpiring("b", "2", 110).ok());
  Iterator it = db_->NewIterator();
  it.SeekToFirst();
  now_ = 200;
  it.Next();
  ASSERT_TRUE(it.Valid());
  EXPECT_EQ(it.key(), "b");
}

// A clock that returns 0 must not be mistaken for a clock that has not been read yet.
TEST_F(ExpiryTest, AnIteratorKeepsTheFirstSecondOfAClockThatBeginsAtZero) {
  now_ = 0;
  ASSERT_TRUE(db_->PutExpiring("a", "1", 1).ok());
  Iterator it = db_->NewIterator();
  now_ = 5;
  it.Seek("a");
  EXPECT_TRUE(it.Valid());
  it.SeekToLast();
  EXPECT_TRUE(it.Valid());
}

TEST_F(ExpiryTest, WhatHasEndedIsAbsentToPreconditions) {
  ASSERT_TRUE(db_->PutExpiring("lock", "mine", 110).ok());
  WriteBatch take;
  ASSERT_TRUE(take.RequireAbsent("lock").ok());
  ASSERT_TRUE(take.PutExpiring("lock", "yours", 150).ok());
  EXPECT_FALSE(db_->Write(take).ok());
  now_ = 110;
  EXPECT_TRUE(db_->Write(take).ok());
  EXPECT_EQ(*db_->Get("lock"), "yours");
}

// A user-supplied clock may be slow. Calling it under an epoch guard would delay freeing memory.
TEST_F(ExpiryTest, TheCallersClockIsAskedUnderNoGuard) {
  std::atomic<bool> guarded{false};  // atomic because the flush thread also reads the clock
  ASSERT_TRUE(db_->SetClock([&] {
                   if (UnderEpochGuard()) guarded = true;
                   return std::uint64_t{100};
                 })
                  .ok());
  ASSERT_TRUE(db_->PutExpiring("tide", "low", 110).ok());
  ASSERT_TRUE(db_->PutExpiring("wave", "high", 90).ok());
  for (const char* where : {"memtable", "table"}) {
    SCOPED_TRACE(where);
    EXPECT_EQ(*db_->Get("tide"), "low");
    EXPECT_EQ(*db_->Get("wave"), std::nullopt);
    const auto pinned = db_->GetPinned("tide");
    ASSERT_TRUE(pinned.ok() && pinned->has_value());
    EXPECT_EQ(pinned->value().view(), "low");
    const std::vector<std::string_view> keys = {"wave", "tide", "none"};
    const auto values = db_->MultiGet(keys);
    ASSERT_TRUE(values.ok());
    EXPECT_EQ((*values)[0], std::nullopt);
    EXPECT_EQ((*values)[1], "low");
    ASSERT_TRUE(db_->Flush().ok());
  }
  EXPECT_FALSE(guarded);
  ASSERT_TRUE(db_->SetClock({}).ok());
}

TEST_F(ExpiryTest, ACompactionDropsAMarkedPutOnlyAfterItsTtl) {
  now_ = 1;
  ASSERT_TRUE(BatchBuilder()
                  .PutMarked("brief", "1", 7'250)
                  .PutMarked("lasting", "22", 0)
                  .WriteTo(*db_)
                  .ok());
  EXPECT_EQ(db_->History("brief")->at(0).ToJson(),
            R"({"seqno":1,"kind":"put_marked","value_bytes":1,"expires_at":8,"place":"memory"})");
  EXPECT_EQ(db_->History("lasting")->at(0).ToJson(),
            R"({"seqno":2,"kind":"put_marked","value_bytes":2,"place":"memory"})");
  ASSERT_TRUE(db_->Flush().ok());
  now_ = 8;
  ASSERT_TRUE(db_->CompactRange().ok());
  EXPECT_TRUE(db_->History("brief")->empty());
  KeyLookup lookups[] = {{"lasting"}};
  db_->LookupMany(lookups);
  EXPECT_TRUE(lookups[0].marked());
  EXPECT_EQ(lookups[0].expires_at_ms, 0u);
}

}  // namespace
}  // namespace beachdb::expiry_test
