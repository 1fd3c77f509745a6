// Tests that deletions always lead out of a full disk (docs/operations/troubleshooting.md), and
// that the reserve for them has the documented size. Files take whole blocks of 4 KiB, as on a real
// disk.
#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/check.h"
#include "base/random.h"
#include "base/try.h"
#include "beachdb/db.h"
#include "beachdb/keyspace.h"
#include "beachdb/table_file.h"
#include "beachdb/transaction.h"
#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::concurrency::deletions_on_full_disk_test {
namespace {

constexpr WriteOptions kUnsynced{.durability = Durability::kBuffered};
constexpr std::uint64_t kSecondNanos = 1'000'000'000;
constexpr std::uint64_t kKiB = 1024;
constexpr std::uint64_t kMiB = 1024 * kKiB;

std::string Key(std::uint64_t number) { return fmt::format("key{:08}", number); }

// Holds a database on a simulated disk. All functions except Run must be called from inside Run.
struct Volume {
  explicit Volume(std::uint64_t seed) : world(fs, seed, SimWorld::Threads::kInterleaved) {
    fs.SetBlockSize(4 * kKiB);
    options.environment = &world;
  }

  void Run(const std::function<void()>& story) {
    world.Run([&] {
      Open();
      story();
      fs.Heal();
      db.reset();
    });
  }
  void Reopen() {
    EXPECT_EQ(db->Close().ToString(), "ok");
    Open();
  }
  void CrashAndReopen() {
    fs.Freeze();
    static_cast<void>(db->Close());  // It fails unless all memtables were flushed before the crash.
    db.reset();
    const std::uint64_t free_bytes = FreeBytes();
    fs.Heal();
    fs.LimitSpace(free_bytes);
    Open();
  }
  void Wait(std::uint64_t nanos) { world.clock().SleepNanos(nanos); }

  // Adds the keys [0, keys) with a bulk load.
  Status Load(std::uint64_t keys, std::size_t value_bytes) {
    ASSIGN_OR_RETURN(BulkLoad load, db->NewBulkLoad());
    const std::string value(value_bytes, 'v');
    for (std::uint64_t i = 0; i < keys; ++i) RETURN_IF_ERROR(load.Add(Key(i), value));
    return load.Commit();
  }
  Status Write(std::uint64_t keys, std::size_t value_bytes) {
    const std::string value(value_bytes, 'v');
    for (std::uint64_t i = 0; i < keys;) {
      WriteBatch batch;
      for (; i < keys && batch.bytes().size() < 16 * kKiB; ++i) {
        RETURN_IF_ERROR(batch.Put(Key(i), value));
      }
      RETURN_IF_ERROR(db->Write(batch, kUnsynced));
    }
    return OkStatus();
  }

  std::uint64_t FreeBytes() { return *fs.FreeSpace("/db"); }
  std::uint64_t ReserveBytes() {
    return disk.Has("/db/RESERVE") ? *disk.FileSize("/db/RESERVE") : 0;
  }
  // Returns the sizes of the tables and value tables in ascending order.
  std::vector<std::uint64_t> TableSizes() {
    std::vector<std::uint64_t> sizes;
    const auto names = disk.List("/db");
    for (const std::string& name : *names) {
      const auto size = disk.FileSize("/db/" + name);
      if (name.ends_with(".sst") && size.ok()) sizes.push_back(*size);
    }
    std::sort(sizes.begin(), sizes.end());
    return sizes;
  }
  std::uint64_t TableBytes() {
    std::uint64_t bytes = 0;
    for (const std::uint64_t size : TableSizes()) bytes += size;
    return bytes;
  }
  // Checks that the tables shrink to `bytes` without further calls, and that writes then resume.
  void ExpectRecovery(std::uint64_t bytes) {
    for (int second = 0; second < 60 && TableBytes() > bytes; ++second) Wait(kSecondNanos);
    EXPECT_LE(TableBytes(), bytes);
    Wait(kSecondNanos);
    EXPECT_EQ(db->Put("new", std::string(50 * kKiB, 'n')).ToString(), "ok");
  }

  void Open() {
    Result<Db> opened = Db::Open("/db", options);
    CHECK(opened.ok());
    db.emplace(*std::move(opened));
  }

  SimDisk disk;
  FaultFileSystem fs{disk};
  SimWorld world;
  Options options{.write_buffer = 128 * kKiB,
                  .table_size = 64 * kKiB,
                  .compression = Compression::kNone,
                  .bottom_compression = Compression::kNone,
                  .log = [](LogLevel, std::string_view) {}};
  std::optional<Db> db;
};

// Deletes keys in a random mixture of ways, and knows which ones are left.
class Deleter {
 public:
  Deleter(Volume& volume, Random& random, std::uint64_t keys)
      : volume_(volume), random_(random), live_(keys, true), left_(keys) {
    for (std::uint64_t i = 0; i < keys; ++i) order_.push_back(i);
    const bool scattered = random.OneIn(2);
    for (std::uint64_t i = 1; scattered && i < keys; ++i) {
      std::swap(order_[i], order_[random.Uniform(i + 1)]);
    }
  }

  std::uint64_t left() const { return left_; }

  // Makes one deletion, and returns its result.
  Status DeleteSome() {
    WriteBatch batch;
    std::vector<std::uint64_t> keys;
    const std::uint64_t many = 1 + random_.Uniform(live_.size() / 40);
    const std::uint64_t kind = random_.Uniform(8);
    if (kind == 0) {
      const std::uint64_t begin = random_.Uniform(live_.size() - many);
      RETURN_IF_ERROR(batch.DeleteRange(Key(begin), Key(begin + many)));
      for (std::uint64_t i = begin; i < begin + many; ++i) keys.push_back(i);
    } else if (kind == 1) {
      for (std::uint64_t i = 0; i < many; ++i) {
        RETURN_IF_ERROR(batch.Delete(Key(random_.Uniform(live_.size())) + "absent"));
      }
    } else {
      for (std::uint64_t i = kind <= 3 ? many : 1; i > 0; --i) {
        keys.push_back(order_[next_++ % order_.size()]);
        RETURN_IF_ERROR(batch.Delete(Key(keys.back())));
      }
    }
    RETURN_IF_ERROR(volume_.db->Write(batch, random_.OneIn(2) ? WriteOptions() : kUnsynced));
    for (const std::uint64_t key : keys) {
      left_ -= live_[key] ? 1 : 0;
      live_[key] = false;
    }
    return OkStatus();
  }

  // Sometimes does what else may happen between two deletions.
  void Interrupt() {
    const std::uint64_t kind = random_.Uniform(60);
    if (kind == 0) volume_.Reopen();
    if (kind == 1) volume_.CrashAndReopen();
    if (kind == 2) volume_.Wait(2 * kSecondNanos);
    if (kind >= 3 && kind < 10) volume_.Wait(kSecondNanos / 5);
    if (kind >= 10 && kind < 15) {
      const Status put = volume_.db->Put("other", "value");
      EXPECT_TRUE(put.ok() || put.error().code() == Code::kNoSpace) << put.ToString();
    }
  }

  void ExpectTheLiveKeys() {
    std::vector<bool> found(live_.size());
    Iterator entry = volume_.db->NewIterator();
    for (entry.Seek("key"); entry.Valid() && entry.key().starts_with("key"); entry.Next()) {
      found[std::stoull(std::string(entry.key().substr(3)))] = true;
    }
    EXPECT_EQ(entry.status().ToString(), "ok");
    EXPECT_TRUE(found == live_);
  }

 private:
  Volume& volume_;
  Random& random_;
  std::vector<bool> live_;
  std::uint64_t left_;
  std::vector<std::uint64_t> order_;
  std::size_t next_ = 0;
};

// Stores the keys [0, keys) in one of several ways, and lets another program fill the disk.
void StoreAndFill(Volume& volume, Random& random, std::uint64_t keys, std::size_t value_bytes) {
  const bool loaded = random.OneIn(2);
  ASSERT_TRUE((loaded ? volume.Load(keys, value_bytes) : volume.Write(keys, value_bytes)).ok());
  if (!loaded && !random.OneIn(4)) {
    ASSERT_TRUE(volume.db->CompactRange().ok());
  }
  if (random.OneIn(4)) {
    ASSERT_TRUE(volume.db->SetChangeRetention(kMiB).ok());
  }
  if (!random.OneIn(4)) volume.Reopen();
  volume.Wait(kSecondNanos);
  volume.fs.LimitSpace(0);
}

// If the reserve is twice as large as the largest table, all deletions must succeed and free their
// space. Otherwise they may be refused, but a range delete of all keys must then free the disk.
void DeleteOnAFullDisk(Volume& volume, std::uint64_t seed) {
  Random random(seed);
  constexpr std::size_t kValueBytes[] = {100, 1000, 6000};
  const std::size_t value_bytes = kValueBytes[seed % 3];
  const std::uint64_t keys = 2300 * kKiB / (value_bytes + 20);
  ASSERT_NO_FATAL_FAILURE(StoreAndFill(volume, random, keys, value_bytes));
  const std::uint64_t before = volume.TableBytes();
  const bool assured = volume.ReserveBytes() >= 2 * volume.TableSizes().back();

  Deleter deleter(volume, random, keys);
  Status deleted;
  while (deleted.ok() && deleter.left() > keys / 3) {
    deleted = deleter.DeleteSome();
    deleter.Interrupt();
  }
  ASSERT_TRUE(deleted.ok() || (!assured && deleted.error().code() == Code::kNoSpace))
      << deleted.ToString() << ", with " << deleter.left() << " of " << keys << " keys left";
  deleter.ExpectTheLiveKeys();
  if (!assured) {
    ASSERT_EQ(volume.db->DeleteRange("a", "z").ToString(), "ok");
  }
  volume.ExpectRecovery(before / 2);
}

TEST(DeletionsOnFullDiskTest, AnySequenceOfDeletionsFreesSpace) {
  CampaignSeeds seeds(12);
  while (const auto seed = seeds.Next()) {
    SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(*seed));
    Volume volume(*seed);
    if (*seed % 4 == 0) volume.options.table_size = 32 * kMiB;
    if (*seed % 5 == 0) volume.options.compaction_threads = 3;
    volume.Run([&] { DeleteOnAFullDisk(volume, *seed); });
  }
  std::printf("PROOF deletions_on_full_disk seeds=%lu\n", seeds.given());
}

// The pauses make each deletion a flush of its own, with a table, a manifest edit and events.
TEST(DeletionsOnFullDiskTest, SlowSingleDeletesDoNotUseUpTheReserve) {
  Volume volume(1);
  volume.options.table_size = 32 * kMiB;
  volume.Run([&] {
    ASSERT_TRUE(volume.Load(2200, 1000).ok());
    volume.fs.LimitSpace(0);
    for (std::uint64_t i = 0; i < 400; ++i) {
      ASSERT_EQ(volume.db->Delete(Key(i)).ToString(), "ok") << "deletion " << i;
      volume.Wait(kSecondNanos / 5);
    }
    EXPECT_LT(volume.db->GetStats().levels[0].files, 12u);
  });
}

TEST(DeletionsOnFullDiskTest, ARangeDeleteSucceedsAfterTombstonesHaveFilledTheReserve) {
  Volume volume(1);
  volume.options.table_size = 32 * kMiB;
  volume.Run([&] {
    constexpr std::uint64_t kKeys = 20'000;
    ASSERT_TRUE(volume.Load(kKeys, 100).ok());
    volume.fs.LimitSpace(0);
    Status deleted;
    for (std::uint64_t i = 0; i < kKeys && deleted.ok(); ++i) deleted = volume.db->Delete(Key(i));
    EXPECT_NE(deleted.ToString().find("delete a larger key range"), std::string::npos);
    volume.Reopen();
    ASSERT_EQ(volume.db->DeleteRange(Key(0), Key(kKeys)).ToString(), "ok");
    volume.ExpectRecovery(64 * kKiB);
  });
}

// The batch needs more than the reserve, but less than the inputs of the compaction take.
TEST(DeletionsOnFullDiskTest, ADeletionWaitsForTheRemovalOfReplacedTables) {
  Volume volume(1);
  volume.options.table_size = 32 * kMiB;
  volume.Run([&] {
    ASSERT_TRUE(volume.Load(2200, 1000).ok());
    ASSERT_TRUE(volume.db->Put(Key(1), "").ok());
    volume.Reopen();
    volume.fs.BeforeChanges([&](const FileCall& call) {
      if (call.op == FileOp::kRemove && call.path.ends_with(".sst")) volume.Wait(kSecondNanos / 5);
    });
    ASSERT_TRUE(volume.db->CompactRange().ok());
    volume.fs.LimitSpace(0);
    BatchBuilder builder;
    for (std::uint64_t i = 0; i < 10'000; ++i) builder.Delete(Key(i));
    EXPECT_EQ(builder.WriteTo(*volume.db).ToString(), "ok");
  });
}

// Each removal must delete `key`, which has `value` and belongs to the keyspace "jobs".
struct Removal {
  const char* name;
  Status (*remove)(Db& db, const std::string& key, const std::string& value);
};

BatchBuilder DeleteIfEqual(const std::string& key, const std::string& value) {
  BatchBuilder builder;
  builder.RequireEqual(key, value).Delete(key);
  return builder;
}

// Checks that a full disk refuses the neighbours of `removal` in one call, and returns its result.
Status WriteAmongUpdates(Db& db, WriteRequest removal) {
  WriteRequest requests[] = {{.kind = RequestKind::kAdd, .key = "count", .delta = 1},
                             std::move(removal),
                             {.kind = RequestKind::kAppend, .key = "log", .suffix = "x"}};
  db.WriteMixed(requests);
  for (const std::size_t i : {0u, 2u}) {
    EXPECT_TRUE(!requests[i].result.ok() && requests[i].result.error().code() == Code::kNoSpace);
  }
  return requests[1].result;
}

Status TakeIn(Transaction& txn, const std::string& key) {
  RETURN_IF_ERROR(txn.Get(key));
  txn.NewIterator({.lower = key}).SeekToFirst();
  return txn.Delete(key);
}

constexpr std::string_view kJobs = "!jobs!";
using Text = const std::string&;
constexpr Removal kRemovals[] = {
    {"Delete", [](Db& db, Text key, Text) { return db.Delete(key); }},
    {"DeleteRange", [](Db& db, Text key, Text) { return db.DeleteRange(key, key + "z"); }},
    {"RequireEqual",
     [](Db& db, Text key, Text value) { return DeleteIfEqual(key, value).WriteTo(db); }},
    {"RequireAbsent",
     [](Db& db, Text key, Text) {
       return BatchBuilder().RequireAbsent("lock").DeleteRange(key, key + "z").WriteTo(db);
     }},
    {"RequireUnchanged",
     [](Db& db, Text key, Text) {
       return BatchBuilder().RequireUnchanged(key, db.GetSnapshot()).Delete(key).WriteTo(db);
     }},
    {"CountAsDeletion",
     [](Db& db, Text key, Text value) {
       WriteBatch batch = DeleteIfEqual(key, value).Put("head", key).batch();
       batch.CountAsDeletion();
       return db.Write(batch);
     }},
    {"WriteMany",
     [](Db& db, Text key, Text value) {
       const BatchBuilder builder = DeleteIfEqual(key, value);
       BatchWrite writes[] = {{.batch = &builder.batch()}, {.batch = &builder.batch()}};
       db.WriteMany(writes);
       EXPECT_TRUE(!writes[1].result.ok() && writes[1].result.error().code() == Code::kConflict);
       return writes[0].result;
     }},
    {"WriteMixed with a batch",
     [](Db& db, Text key, Text value) {
       return WriteAmongUpdates(db, {.batch = &DeleteIfEqual(key, value).batch()});
     }},
    {"WriteMixed with a commit",
     [](Db& db, Text key, Text) -> Status {
       Transaction txn = db.BeginTransaction();
       RETURN_IF_ERROR(TakeIn(txn, key));
       WriteRequest commit{.kind = RequestKind::kCommit, .transaction = &txn};
       db.WriteMixed({&commit, 1});
       return commit.result;
     }},
    {"Transact",
     [](Db& db, Text key, Text) {
       return db.Transact([&](Transaction& txn) { return TakeIn(txn, key); });
     }},
    {"Transaction::DeleteRange",
     [](Db& db, Text key, Text) {
       return db.Transact([&](Transaction& txn) { return txn.DeleteRange(key, key + "z"); });
     }},
    {"Transaction::Write",
     [](Db& db, Text key, Text) {
       return db.Transact(
           [&](Transaction& txn) { return txn.Write(BatchBuilder().Delete(key).batch()); });
     }},
    {"Keyspace::Delete",
     [](Db& db, Text key, Text) {
       return db.GetKeyspace("jobs")->Delete(key.substr(kJobs.size()));
     }},
    {"Keyspace::DeleteRange",
     [](Db& db, Text key, Text) {
       const std::string own = key.substr(kJobs.size());
       return db.GetKeyspace("jobs")->DeleteRange(own, own + "z");
     }},
    {"Keyspace::Clear", [](Db& db, Text, Text) { return db.GetKeyspace("jobs")->Clear(); }},
};

// The larger value exceeds the reserve, so a precondition must not carry it into the WAL.
TEST(DeletionsOnFullDiskTest, EveryCallThatOnlyRemovesDataSucceeds) {
  for (const std::size_t value_bytes : {std::size_t{100}, 600 * kKiB}) {
    SCOPED_TRACE(value_bytes);
    const std::string value(value_bytes, 'v');
    const auto job = [](const Removal& removal) {
      return std::string(kJobs) + Key(static_cast<std::uint64_t>(&removal - kRemovals));
    };
    Volume volume(1);
    volume.Run([&] {
      ASSERT_TRUE(volume.Load(2200, 1000).ok());
      for (const Removal& removal : kRemovals)
        ASSERT_TRUE(volume.db->Put(job(removal), value).ok());
      volume.Reopen();
      std::uint64_t added = 0;
      for (const Removal& removal : kRemovals) {
        SCOPED_TRACE(removal.name);
        volume.fs.LimitSpace(0);
        // The keys are new, because a compaction may free enough space to overwrite one for ever.
        while (volume.db->Put("more" + Key(added++), std::string(kKiB, 'm')).ok()) {
        }
        EXPECT_EQ(removal.remove(*volume.db, job(removal), value).ToString(), "ok");
        volume.CrashAndReopen();
        EXPECT_FALSE(volume.db->Get(job(removal))->has_value());
        volume.fs.Heal();
        ASSERT_EQ(volume.db->Put("more", "", kUnsynced).ToString(), "ok");
      }
    });
  }
}

TEST(DeletionsOnFullDiskTest, PreconditionsAreCheckedAndKeepTheirSeqnos) {
  Volume volume(1);
  volume.Run([&] {
    Db& db = *volume.db;
    const std::string value(1000, 'v');
    ASSERT_TRUE(volume.Load(2200, value.size()).ok());
    volume.fs.LimitSpace(0);
    const std::uint64_t seqno = db.GetStats().last_seqno;
    EXPECT_EQ(DeleteIfEqual(Key(0), value).Put("new", "").WriteTo(db).error().code(),
              Code::kNoSpace);
    EXPECT_EQ(DeleteIfEqual(Key(0), value + "v").WriteTo(db).error().code(), Code::kConflict);
    EXPECT_EQ(DeleteIfEqual(Key(0), value).WriteTo(db).ToString(), "ok");
    EXPECT_EQ(db.GetStats().last_seqno, seqno + 2);
    EXPECT_EQ(db.GetStats().puts, 1u);
  });
}

TEST(DeletionsOnFullDiskTest, NoPreconditionReliesOnABatchThatIsRefused) {
  Volume volume(1);
  volume.Run([&] {
    Db& db = *volume.db;
    const std::string value(1000, 'v');
    ASSERT_TRUE(volume.Load(2200, value.size()).ok());
    volume.fs.LimitSpace(0);
    // Batch i deletes Key(i). Only the first one adds data.
    BatchBuilder builders[7];
    builders[0].Put("copy", value);
    builders[1].RequireEqual("copy", value);
    builders[2].RequireAbsent(Key(1));
    builders[3].RequireEqual(Key(3), value);
    builders[4].RequireAbsent(Key(3));
    builders[6].RequireAbsent(Key(5));
    std::vector<BatchWrite> writes;
    for (BatchBuilder& builder : builders) {
      writes.push_back({.batch = &builder.Delete(Key(writes.size())).batch()});
    }
    writes[2].options.applied_index = 1;
    writes[5].options.applied_index = 2;
    db.WriteMany(writes);
    for (std::size_t i = 0; i < writes.size(); ++i) {
      const bool is_kept = i == 3 || i == 4;
      EXPECT_EQ(writes[i].result.ok(), is_kept) << i;
      EXPECT_EQ(db.Get(Key(i))->has_value(), !is_kept) << i;
    }
    EXPECT_EQ(db.AppliedIndex(), 0u);
  });
}

Status WriteAsDeletion(Db& db, const BatchBuilder& builder) {
  WriteBatch batch = builder.batch();
  batch.CountAsDeletion();
  return db.Write(batch, kUnsynced);
}

// Deletes everything from `begin` on, which takes two keys of the largest size.
BatchBuilder& DeleteFrom(BatchBuilder& builder, std::string_view begin) {
  const std::string last(kMaxKeySize, '\xff');
  return builder.DeleteRange(begin, last).Delete(last);
}

TEST(DeletionsOnFullDiskTest, ARangeWithoutAnEndFitsAndKeepsItsSeqnos) {
  Volume volume(1);
  volume.Run([&] {
    ASSERT_TRUE(volume.Load(2200, 1000).ok());
    const std::uint64_t seqno = volume.db->GetStats().last_seqno;
    volume.fs.LimitSpace(0);
    BatchBuilder builder;
    DeleteFrom(DeleteFrom(builder, Key(2199)), std::string(40, '\xff'));
    EXPECT_EQ(builder.WriteTo(*volume.db).ToString(), "ok");
    volume.CrashAndReopen();
    EXPECT_EQ(volume.db->GetStats().last_seqno, seqno + 4);
    EXPECT_TRUE(volume.db->Get(Key(2198))->has_value());
    EXPECT_FALSE(volume.db->Get(Key(2199))->has_value());
  });
}

TEST(DeletionsOnFullDiskTest, ARangeKeepsItsEndIfAStoredOrNewKeyNeedsIt) {
  const std::string high(40, '\xff');
  for (const bool stored : {false, true}) {
    Volume volume(1);
    volume.Run([&] {
      ASSERT_TRUE(volume.Load(2200, 1000).ok());
      ASSERT_TRUE(!stored || volume.db->Put(high, "").ok());
      volume.Reopen();
      volume.fs.LimitSpace(0);
      BatchBuilder builder;
      if (!stored) builder.Put(high, "");
      EXPECT_EQ(WriteAsDeletion(*volume.db, builder.DeleteRange("z", high + "z")).ToString(), "ok");
      EXPECT_FALSE(volume.db->Get(high)->has_value()) << stored;
    });
  }
}

// Takes the element `i` of a queue like the server, which keeps a copy until the next pop.
BatchBuilder PopWithReceipt(std::uint64_t i, std::size_t value_bytes) {
  BatchBuilder pop;
  pop.Delete(Key(i)).PutMarked("head", Key(i), 0).PutMarked("receipts", "\xc0" + Key(i), 0);
  pop.Put("receipt" + Key(i + 1), std::string(value_bytes, 'v')).Delete("receipt" + Key(i));
  return pop;
}

TEST(DeletionsOnFullDiskTest, PopsDrainAQueueAndFreeItsSpace) {
  for (const std::size_t value_bytes : {100u, 1000u, 6000u}) {
    SCOPED_TRACE(value_bytes);
    Volume volume(1);
    volume.Run([&] {
      const std::uint64_t keys = 2300 * kKiB / (value_bytes + 20);
      ASSERT_TRUE(volume.Load(keys, value_bytes).ok());
      volume.fs.LimitSpace(0);
      for (std::uint64_t i = 0; i < keys; ++i) {
        ASSERT_EQ(WriteAsDeletion(*volume.db, PopWithReceipt(i, value_bytes)).ToString(), "ok")
            << i;
        if (i == 20) volume.CrashAndReopen();
        if (i < 100) volume.Wait(kSecondNanos);
      }
      volume.ExpectRecovery(512 * kKiB);
    });
  }
}

// These batches have no tombstones, like those that remove a field from a packed hash.
TEST(DeletionsOnFullDiskTest, ValuesThatShrinkDoNotUseUpTheReserve) {
  Volume volume(1);
  volume.Run([&] {
    constexpr std::uint64_t kKeys = 2200;
    ASSERT_TRUE(volume.Load(kKeys, 1000).ok());
    volume.fs.LimitSpace(0);
    for (std::uint64_t i = 0; i < kKeys; ++i) {
      const auto shrink = BatchBuilder().Put(Key(i * 7 % kKeys), std::string(900, 'v'));
      ASSERT_EQ(WriteAsDeletion(*volume.db, shrink).ToString(), "ok") << i;
    }
  });
}

TEST(DeletionsOnFullDiskTest, PutsThatFreeNothingLeaveSpaceForPlainDeletions) {
  Volume volume(1);
  volume.Run([&] {
    ASSERT_TRUE(volume.Load(2200, 1000).ok());
    volume.fs.LimitSpace(0);
    Status written;
    std::uint64_t puts = 0;
    for (; written.ok(); ++puts)
      written =
          WriteAsDeletion(*volume.db, BatchBuilder().Put("z" + Key(puts), std::string(500, 'v')));
    EXPECT_GT(puts, 10u);
    EXPECT_EQ(written.error().code(), Code::kNoSpace);
    for (std::uint64_t i = 0; i < 2200; ++i)
      ASSERT_EQ(volume.db->Delete(Key(i)).ToString(), "ok") << i;
    volume.ExpectRecovery(512 * kKiB);
  });
}

TEST(DeletionsOnFullDiskTest, TheReserveGrowsWithLoadedAndIngestedTables) {
  Volume volume(1);
  volume.options.table_size = 32 * kMiB;
  volume.Run([&] {
    ASSERT_TRUE(volume.Load(800, 8000).ok());
    EXPECT_EQ(volume.ReserveBytes(), volume.TableBytes() / 16);
    auto file = TableFileBuilder::Create(
        "/file", {.compression = Compression::kNone, .environment = volume.options.environment});
    ASSERT_TRUE(file.ok() && file->Add("z", std::string(kMiB, 'v')).ok() && file->Finish().ok());
    ASSERT_EQ(volume.db->Ingest(std::vector<std::string>{"/file"}).ToString(), "ok");
    EXPECT_EQ(volume.ReserveBytes(), volume.TableBytes() / 16);
  });
}

TEST(DeletionsOnFullDiskTest, ALoadThatLeavesNoSpaceForItsReserveIsRefused) {
  Volume volume(1);
  volume.options.table_size = 32 * kMiB;
  volume.Run([&] {
    volume.fs.LimitSpace(8 * kMiB + 384 * kKiB);
    const Status loaded = volume.Load(128, 64 * kKiB);
    ASSERT_FALSE(loaded.ok());
    EXPECT_EQ(loaded.error().code(), Code::kNoSpace);
    EXPECT_EQ(volume.TableBytes(), 0u);
  });
}

TEST(DeletionsOnFullDiskTest, ALoadNeverTakesTheReleasedReserve) {
  for (const bool begins_before : {false, true}) {
    Volume volume(1);
    volume.Run([&] {
      ASSERT_TRUE(volume.Load(2200, 1000).ok());
      auto load = volume.db->NewBulkLoad();
      ASSERT_TRUE(!begins_before || load->Add("n", "").ok());
      volume.fs.LimitSpace(0);
      ASSERT_TRUE(volume.db->Delete(Key(0)).ok());
      volume.Wait(kSecondNanos);
      const std::uint64_t before = volume.TableBytes();
      for (std::uint64_t i = 0; load->Add("n" + Key(i), std::string(1000, 'v')).ok();) ++i;
      volume.Wait(kSecondNanos);
      EXPECT_EQ(volume.TableBytes(), before);
      EXPECT_EQ(volume.db->Delete(Key(1)).ToString(), "ok");
    });
  }
}

TEST(DeletionsOnFullDiskTest, ALoadRestoresTheReserveOnceSpaceIsFree) {
  Volume volume(1);
  volume.Run([&] {
    ASSERT_TRUE(volume.Load(2200, 1000).ok());
    volume.fs.LimitSpace(0);
    ASSERT_TRUE(volume.db->Delete(Key(0)).ok());
    volume.fs.AddSpace(kMiB);
    EXPECT_EQ(volume.Load(100, 1000).ToString(), "ok");
  });
}

// The spare WAL files and most of the reserve only prepare for more writes.
TEST(DeletionsOnFullDiskTest, ACompactionUsesTheSpaceThatIsKeptForLaterWrites) {
  Volume volume(1);
  volume.options.write_buffer = 2 * kMiB;
  volume.options.table_size = kMiB;
  volume.Run([&] {
    for (int round = 0; round < 2; ++round) ASSERT_TRUE(volume.Write(1000, 1000).ok());
    ASSERT_TRUE(volume.db->Flush().ok());
    volume.fs.LimitSpace(0);
    EXPECT_EQ(volume.db->CompactRange().ToString(), "ok");
    EXPECT_GE(volume.ReserveBytes(), 256 * kKiB);
  });
}

}  // namespace
}  // namespace beachdb::concurrency::deletions_on_full_disk_test
