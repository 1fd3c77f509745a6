// Applies one log to several replicas (LogOwner::kCaller), which flush, compact, close and crash at
// different times. Each entry must have the same outcome on every replica: either written, or
// rejected by its preconditions. The same holds when an entry is replayed after a crash.
#include <atomic>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "beachdb/db.h"
#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::replica_test {
namespace {

constexpr char kDirectory[] = "/db";

struct Entry {
  std::string batch;
  std::uint64_t second = 0;  // the TTL clock when the entry is applied
  bool written = false;      // the outcome on the first replica
};

void Must(const Status& status) { ASSERT_TRUE(status.ok()) << status.ToString(); }

class Replica {
 public:
  // All replicas share `log`. Its element 0 is unused, because indexes start at 1.
  Replica(std::vector<Entry>& log, std::uint64_t seed)
      : log_(log), random_(seed), world_(faults_, seed, SimWorld::Threads::kInline) {
    Open();
  }
  ~Replica() {
    if (db_) static_cast<void>(db_->Close());
  }

  Db& db() { return *db_; }
  void SetSecond(std::uint64_t second) { second_ = second; }

  // Applies one log entry. Returns true if it was written, and false if it was rejected.
  bool Apply(std::uint64_t index) {
    second_ = log_[index].second;
    auto batch = WriteBatch::FromBytes(log_[index].batch);
    if (!batch.ok()) throw std::runtime_error(batch.error().ToString());
    const Status status = db_->Write(*batch, {.applied_index = index});
    if (!status.ok()) {
      EXPECT_EQ(status.error().code(), Code::kConflict) << status.ToString();
    }
    return status.ok();
  }

  // Adds an entry to the log and applies it, with the same result as Apply.
  bool Append(const BatchBuilder& batch, std::uint64_t second) {
    log_.push_back({std::string(batch.batch().bytes()), second});
    log_.back().written = Apply(log_.size() - 1);
    return log_.back().written;
  }

  // Randomly flushes, compacts, reopens or crashes the replica.
  void Live(std::uint64_t applied) {
    if (random_.OneIn(5)) Must(db_->Flush());
    if (random_.OneIn(8)) Must(db_->CompactRange());
    if (random_.OneIn(8)) {
      const std::string from(1, static_cast<char>('a' + random_.Uniform(12)));
      Must(db_->CompactRange(from, from + "~"));
    }
    if (random_.OneIn(4)) Rest();
    if (random_.OneIn(30)) {
      Must(db_->Close());
      Reopen(applied);
    }
    if (random_.OneIn(20)) Crash(applied);
  }
  // Runs all pending background work.
  void Rest() { world_.RunTasks(); }
  // Lets a second pass without a write.
  void Idle() {
    world_.Pause();
    world_.clock().SleepNanos(1'000'000'000);
  }
  // Simulates a power cut, reopens the database, and replays the entries up to `applied`.
  void Crash(std::uint64_t applied) {
    faults_.Inject({.ops = {FileOp::kWrite}, .name = "MANIFEST"});  // keeps Close from flushing
    static_cast<void>(db_->Close());
    db_.reset();
    faults_.Heal();
    disk_.CutPower({DataFate::kLost, NameFate::kLost}, random_.Next());
    Reopen(applied);
  }

  // Returns all visible keys and values with their expiry times, as one string.
  std::string State() const {
    std::string state;
    Iterator it = db_->NewIterator();
    for (it.SeekToFirst(); it.Valid(); it.Next()) {
      state.append(it.key()).append("=").append(it.value());
      state += "@" + std::to_string(it.expires_at()) + " ";
    }
    return it.status().ok() ? state : it.status().ToString();
  }

 private:
  void Open() {
    auto db = Db::Open(kDirectory, {.memory_budget = 4u << 20,
                                    .write_buffer = 64u << 10,
                                    .log_owner = LogOwner::kCaller,
                                    .log = [](LogLevel, std::string_view) {},
                                    .environment = &world_});
    if (!db.ok()) throw std::runtime_error(db.error().ToString());
    db_.emplace(std::move(db).value());
    Must(db_->SetClock([this] { return second_.load(); }));
  }
  // Opens the database and replays the missing entries up to `applied`.
  void Reopen(std::uint64_t applied) {
    db_.reset();
    second_ = 0;
    Open();
    for (std::uint64_t i = db_->DurableIndex() + 1; i <= applied; ++i) {
      ASSERT_EQ(Apply(i), log_[i].written) << "entry " << i << ", applied again after an opening";
    }
  }

  std::vector<Entry>& log_;
  Random random_;
  std::atomic<std::uint64_t> second_{0};
  SimDisk disk_;
  FaultFileSystem faults_{disk_};
  SimWorld world_;
  std::optional<Db> db_;
};

// Generates log entries as a leader would, with preconditions based on reads of its own database.
class Leader {
 public:
  Leader(Db& db, std::uint64_t seed) : db_(db), random_(seed) {}

  WriteBatch Next(std::uint64_t now) {
    if (random_.OneIn(4)) {
      snapshots_.push_back(db_.GetSnapshot());
      if (snapshots_.size() > 4) snapshots_.pop_front();
    }
    BatchBuilder batch;
    if (random_.OneIn(2)) AddGuard(batch);
    for (std::uint64_t i = random_.Uniform(3) + 1; i > 0; --i) AddOperation(batch, now);
    Must(batch.status());
    return batch.batch();
  }

 private:
  std::string Key() { return std::string(1, static_cast<char>('a' + random_.Uniform(12))); }

  void AddGuard(BatchBuilder& batch) {
    const std::string key = Key();
    switch (random_.Uniform(4)) {
      case 0:
        batch.RequireAbsent(key);
        break;
      case 1:
        batch.RequireEqual(key, db_.Get(key)->value_or("none"));
        break;
      default:
        if (!snapshots_.empty()) {
          batch.RequireUnchanged(key, snapshots_[random_.Uniform(snapshots_.size())]);
        }
    }
  }
  void AddOperation(BatchBuilder& batch, std::uint64_t now) {
    const std::string key = Key();
    switch (random_.Uniform(8)) {
      case 0:
        batch.DeleteRange(key, key + "~");
        break;
      case 1:
      case 2:
        batch.Delete(key);
        break;
      case 3:
      case 4:
        batch.PutExpiring(key, std::to_string(++values_), now + random_.Uniform(12));
        break;
      default:
        batch.Put(key, std::to_string(++values_));
    }
  }

  Db& db_;
  Random random_;
  std::deque<Snapshot> snapshots_;
  std::uint64_t values_ = 0;
};

std::string Compare(std::uint64_t seed) {
  std::vector<Entry> log(1);
  std::vector<std::string> states(1);
  {
    Replica first(log, seed);
    Leader leader(first.db(), seed + 1);
    Random random(seed + 2);
    for (std::uint64_t second = 100; log.size() <= 250; second += random.Uniform(3)) {
      first.SetSecond(second);
      log.push_back({std::string(leader.Next(second).bytes()), second});
      log.back().written = first.Apply(log.size() - 1);
      if (random.OneIn(7)) Must(first.db().Flush());
      if (random.OneIn(12)) Must(first.db().CompactRange());
      states.push_back(first.State());
    }
  }
  for (std::uint64_t replica = 1; replica <= 2; ++replica) {
    Replica other(log, seed + 1000 * replica);
    for (std::uint64_t i = 1; i < log.size(); ++i) {
      if (other.Apply(i) != log[i].written || other.State() != states[i]) {
        return "replica " + std::to_string(replica) + ", entry " + std::to_string(i) + ": was " +
               (log[i].written ? "written" : "refused") + " on the first, which holds " +
               states[i] + "; this one holds " + other.State();
      }
      other.Live(i);
      if (testing::Test::HasFailure()) return "replica " + std::to_string(replica);
    }
  }
  return {};
}

TEST(ReplicaTest, EveryEntryEndsAlikeWhateverCompactionsAndCrashesLieBetween) {
  CampaignSeeds seeds(4);
  while (const auto seed = seeds.Next()) {
    SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(*seed));
    ASSERT_EQ(Compare(*seed), "");
  }
}

// A compaction must not drop an expired value that an unflushed entry still saw as live. That entry
// may be replayed after a crash, at its original time.
TEST(ReplicaTest, WhatHadNotEndedForAnEntryIsThereWhenThatComesAgain) {
  std::vector<Entry> log(1);
  Replica replica(log, 1);
  ASSERT_TRUE(replica.Append(BatchBuilder().PutExpiring("lock", "mine", 110), 100));
  for (int run = 0; run < 20; ++run) {  // enough runs to trigger a compaction
    ASSERT_TRUE(replica.Append(BatchBuilder().Put("lock/filler", std::to_string(run)), 100));
    Must(replica.db().Flush());
  }
  ASSERT_FALSE(replica.Append(BatchBuilder().RequireAbsent("lock").Put("lock", "yours"), 100));
  ASSERT_TRUE(replica.Append(BatchBuilder().Put("other", "1"), 200));
  replica.Rest();
  replica.Crash(log.size() - 1);
  EXPECT_EQ(*replica.db().Get("lock"), std::nullopt);
}

// This is like the previous test, but the whole table has expired, which a read notices. The engine
// would normally delete such a table without reading it.
TEST(ReplicaTest, ATableThatHasEndedIsThereForTheEntriesThatComeAgain) {
  std::vector<Entry> log(1);
  Replica replica(log, 1);
  ASSERT_TRUE(replica.Append(BatchBuilder().PutExpiring("lock", "mine", 110), 100));
  Must(replica.db().Flush());
  ASSERT_FALSE(replica.Append(BatchBuilder().RequireAbsent("lock").Put("lock", "yours"), 100));
  ASSERT_TRUE(replica.Append(BatchBuilder().Put("other", "1"), 200));
  ASSERT_EQ(*replica.db().Get("lock"), std::nullopt);
  replica.Rest();
  EXPECT_EQ(replica.db().History("lock")->size(), 1u);
  replica.Crash(log.size() - 1);
  // Once no entry can be replayed any more, the expired value is dropped.
  Must(replica.db().CompactRange());
  EXPECT_EQ(replica.db().History("lock")->size(), 0u);
}

// A rejected entry changes neither a memtable nor the applied index, so no flush covers it.
TEST(ReplicaTest, ARejectedEntryIsRejectedAgainAfterItsKeyHasExpired) {
  std::vector<Entry> log(1);
  Replica replica(log, 1);
  ASSERT_TRUE(replica.Append(BatchBuilder().PutExpiring("lock", "mine", 110), 100));
  ASSERT_FALSE(replica.Append(BatchBuilder().RequireAbsent("lock").Put("lock", "yours"), 105));
  ASSERT_FALSE(replica.Append(BatchBuilder().RequireEqual("other", "1").Delete("other"), 200));
  Must(replica.db().CompactRange());
  replica.Crash(log.size() - 1);
  EXPECT_EQ(*replica.db().Get("lock"), std::nullopt);

  // A later entry releases the value, even if another rejected entry follows it.
  ASSERT_TRUE(replica.Append(BatchBuilder().Put("other", "2"), 201));
  ASSERT_FALSE(replica.Append(BatchBuilder().RequireAbsent("other").Delete("other"), 202));
  Must(replica.db().CompactRange());
  EXPECT_EQ(replica.db().History("lock")->size(), 0u);
}

// The application may have read the value, and therefore have written an empty batch.
TEST(ReplicaTest, ExpiredValuesAreRemovedOnlyAfterTheEmptyEntriesBeforeThemAreDurable) {
  std::vector<Entry> log(1);
  Replica replica(log, 1);
  Random random(1);
  for (int key = 0; key < 1000; ++key) {
    std::string value(1000, 0);
    for (char& byte : value) byte = static_cast<char>(random.Next());
    ASSERT_TRUE(replica.Append(BatchBuilder().PutExpiring(std::to_string(key), value, 110), 100));
  }
  Must(replica.db().CompactRange());
  ASSERT_TRUE(replica.Append(BatchBuilder(), 105));
  const std::uint64_t reader = log.size() - 1;
  for (std::uint64_t second = 200; !replica.db().History("0")->empty(); ++second) {
    ASSERT_LT(second, 260u) << "the expired values stay";
    ASSERT_TRUE(replica.Append(BatchBuilder(), second));
    replica.Idle();
  }
  EXPECT_GE(replica.db().DurableIndex(), reader);
}

// The checks of one second share a record, which must stay until the last of them is durable.
TEST(ReplicaTest, ARejectedEntryIsRejectedAgainAfterEarlierChecksAreFlushed) {
  for (const std::uint64_t earlier : {104u, 105u}) {
    SCOPED_TRACE(earlier);
    std::vector<Entry> log(1);
    Replica replica(log, 1);
    ASSERT_TRUE(replica.Append(BatchBuilder().PutExpiring("lock", "mine", 110), 100));
    ASSERT_TRUE(replica.Append(BatchBuilder().RequireAbsent("other").Put("other", "1"), earlier));
    ASSERT_FALSE(replica.Append(BatchBuilder().RequireAbsent("lock").Put("lock", "yours"), 105));
    ASSERT_FALSE(replica.Append(BatchBuilder().RequireAbsent("other").Delete("other"), 200));
    Must(replica.db().CompactRange());
    replica.Crash(log.size() - 1);
    EXPECT_EQ(*replica.db().Get("lock"), std::nullopt);
  }
}

}  // namespace
}  // namespace beachdb::replica_test
