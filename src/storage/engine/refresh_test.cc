// Tests Db::Refresh: against a model, for its cost, after failures, and beside real threads.
// tests/engine/concurrency has the interleavings of single calls. BEACHDB_SEED selects the run.
#include <atomic>
#include <cstdint>
#include <deque>
#include <filesystem>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "beachdb/db.h"
#include "engine/db_test_util.h"
#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"
#include "tests/support/test_world.h"
#include "tests/support/told_file_system.h"
#include "tests/support/written_in_order.h"

namespace beachdb::refresh_test {
namespace {

using Contents = std::map<std::string, std::string>;
constexpr std::uint64_t kSecond = 1'000'000'000;  // simulated nanoseconds
constexpr WriteOptions kBuffered = {.durability = Durability::kBuffered};

Options Small(Environment* environment = nullptr) {
  return {.memory_budget = 4u << 20,
          .write_buffer = 64u << 10,
          .table_size = 64u << 10,
          .log = [](LogLevel, std::string_view) {},
          .environment = environment};
}

template <typename T>
T Must(Result<T> result) {
  if (!result.ok()) throw std::runtime_error(result.error().ToString());
  return std::move(result).value();
}
void Must(const Status& status) {
  if (!status.ok()) throw std::runtime_error(status.ToString());
}

Contents ContentsOf(Iterator it) {
  Contents contents;
  for (it.SeekToFirst(); it.Valid(); it.Next()) contents.emplace(it.key(), it.value());
  Must(it.status());
  return contents;
}

// A writer and a reader on one simulated disk. Each has its own clock and its own faults.
class RefreshTest : public testing::Test {
 protected:
  void OpenWriter(LogOwner log_owner = LogOwner::kDatabase) {
    Options options = Small(&writer_world_);
    options.log_owner = log_owner;
    writer_.emplace(Must(Db::Open("/db", options)));
  }
  void OpenReader() { reader_.emplace(Must(Db::OpenReadOnly("/db", Small(&reader_world_)))); }
  // Stops the writer without changing its manifest, so that the next writer must replay the WAL.
  void CrashWriter() {
    writer_faults_.Inject({.ops = {FileOp::kWrite}, .name = "MANIFEST"});
    static_cast<void>(writer_->Close());  // fails if there is anything to flush
    writer_.reset();
    writer_faults_.Heal();
  }
  void PutInOrder(std::uint64_t count, const WriteOptions& options = kBuffered) {
    for (; count > 0; --count, ++written_) {
      Must(writer_->Put(KeyInOrder(written_), ValueInOrder(written_), options));
    }
  }
  // Refreshes the reader until it trusts its listing of the directory.
  void Settle() {
    Must(reader_->Refresh());
    reader_world_.clock().SleepNanos(kSecond);
    Must(reader_->Refresh());
  }
  // Returns the path of the oldest WAL file.
  std::string LogPath() {
    for (const std::string& name : Must(disk_.List("/db"))) {
      if (name.ends_with(".wal")) return "/db/" + name;
    }
    throw std::runtime_error("there is no WAL file");
  }

  SimDisk disk_;
  FaultFileSystem writer_faults_{disk_};
  FaultFileSystem reader_faults_{disk_};
  std::uint64_t calls_ = 0;
  ToldFileSystem reader_files_{reader_faults_, [this] { ++calls_; }};
  SimWorld writer_world_{writer_faults_, 1, SimWorld::Threads::kInline};
  SimWorld reader_world_{reader_files_, 2, SimWorld::Threads::kInline};
  std::optional<Db> writer_;
  std::optional<Db> reader_;
  std::uint64_t written_ = 0;
};

class RefreshModelTest : public RefreshTest {
 protected:
  // A state that the reader has had, with everything that must keep showing it.
  struct Kept {
    Contents contents;
    Snapshot snapshot;
    Iterator iterator;
    std::string key;
    std::optional<PinnedValue> pinned;
  };

  std::string AnyKey() { return fmt::format("key{:03}", random_.Uniform(150)); }
  std::string AnyValue() {
    const std::uint64_t size = random_.Uniform(random_.OneIn(8) ? 24'000 : 100);
    return std::to_string(random_.Next()) + std::string(size, 'v');
  }

  void AddOperation(WriteBatch& batch) {
    const std::string key = AnyKey();
    if (random_.OneIn(25)) {
      const std::string end = key.substr(0, 5) + ":";
      Must(batch.DeleteRange(key, end));
      model_.erase(model_.lower_bound(key), model_.lower_bound(end));
    } else if (random_.OneIn(6)) {
      // A value that has already expired deletes its key too.
      Must(random_.OneIn(2) ? batch.Delete(key) : batch.PutExpiring(key, "expired", 1));
      model_.erase(key);
    } else {
      const std::string& value = model_[key] = AnyValue();
      Must(batch.PutExpiringMs(key, value, random_.OneIn(10) ? UINT64_MAX / 2 : 0));
    }
  }
  void WriteBatchOfModel() {
    WriteBatch batch;
    for (std::uint64_t left = random_.Uniform(4); left > 0; --left) AddOperation(batch);
    const Durability durability = random_.OneIn(4) ? Durability::kSync : Durability::kBuffered;
    Must(writer_->Write(batch, {.durability = durability, .applied_index = ++index_}));
  }
  void LoadTable() {
    BulkLoad load = Must(writer_->NewBulkLoad());
    const std::string key = AnyKey();
    Must(load.Add(key, model_[key] = AnyValue()));
    Must(load.Commit());
  }
  void Maintain() {
    switch (random_.Uniform(9)) {
      case 0:
        return Must(writer_->Flush());
      case 1:
        return Must(writer_->CompactRange());
      case 2:
        return LoadTable();
      case 3:
        writer_.reset();
        return OpenWriter();
      case 4:
        CrashWriter();
        return OpenWriter();
      case 5:
        return Must(writer_->SetChangeRetention(random_.OneIn(2) ? 1u << 20 : 0));
      case 6:
        return writer_world_.Pause();
      default:
        return writer_world_.RunTasks();
    }
  }

  void ExpectState(const Contents& want, const Snapshot* snapshot) {
    EXPECT_TRUE(ContentsOf(reader_->NewIterator({.snapshot = snapshot})) == want);
    for (int i = 0; i < 5; ++i) {
      const std::string key = AnyKey();
      const auto found = want.find(key);
      EXPECT_TRUE(Must(reader_->Get(key, {.snapshot = snapshot, .fill_cache = false})) ==
                  (found == want.end() ? std::nullopt : std::optional(found->second)))
          << key;
    }
  }
  void Keep() {
    const std::string key = AnyKey();
    kept_.push_back({model_, reader_->GetSnapshot(), reader_->NewIterator(), key,
                     Must(reader_->GetPinned(key))});
    if (kept_.size() <= 2) return;
    Kept& oldest = kept_.front();
    ExpectState(oldest.contents, &oldest.snapshot);
    EXPECT_TRUE(ContentsOf(std::move(oldest.iterator)) == oldest.contents);
    ASSERT_EQ(oldest.pinned.has_value(), oldest.contents.contains(oldest.key));
    EXPECT_TRUE(!oldest.pinned || oldest.pinned->view() == oldest.contents[oldest.key]);
    kept_.pop_front();
  }

  const std::uint64_t seed_ = SeedFromEnvironment(1);
  Random random_{seed_};
  Contents model_;
  std::uint64_t index_ = 0;
  std::deque<Kept> kept_;
};

TEST_F(RefreshModelTest, TheReaderAgreesWithTheWriterAndKeepsItsOldStates) {
  SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(seed_));
  OpenWriter();
  OpenReader();
  for (int round = 0; round < 400 && !HasFailure(); ++round) {
    SCOPED_TRACE(round);
    const Contents before = model_;
    for (std::uint64_t left = random_.Uniform(random_.OneIn(10) ? 60 : 6); left > 0; --left) {
      random_.OneIn(12) ? Maintain() : WriteBatchOfModel();
    }
    if (random_.OneIn(5)) ExpectState(before, nullptr);
    if (random_.OneIn(2)) reader_world_.clock().SleepNanos(kSecond);
    Must(reader_->Refresh());
    ExpectState(model_, nullptr);
    EXPECT_EQ(reader_->AppliedIndex(), index_);
    EXPECT_EQ(reader_->GetStats().last_seqno, writer_->GetStats().last_seqno);
    if (random_.OneIn(6)) Keep();
  }
  EXPECT_TRUE(Must(reader_->Verify({.depth = VerifyDepth::kTree})).problems.empty());

  // Once the old states are gone, only the live tables and the manifest stay open.
  kept_.clear();
  writer_.reset();
  Must(reader_->Refresh());
  reader_world_.RunTasks();
  EXPECT_EQ(reader_files_.open_files(),
            reader_->GetStats().tables.size() + reader_->GetValueStats().tables.size() + 1);
  EXPECT_EQ(reader_->GetStats().memtables_waiting, 0u);
}

TEST_F(RefreshTest, TheCostIsProportionalToTheChange) {
  OpenWriter();
  PutInOrder(3000);
  Must(writer_->Flush());
  PutInOrder(100);
  writer_world_.RunTasks();
  OpenReader();
  Settle();
  for (const Durability durability : {Durability::kBuffered, Durability::kSync}) {
    for (const std::uint64_t puts : {0u, 1u, 5u, 0u}) {
      PutInOrder(puts, {.durability = durability});
      calls_ = 0;
      const std::uint64_t bytes = reader_files_.bytes_read();
      Must(reader_->Refresh());
      EXPECT_LE(calls_, puts == 0 ? 9u : 13u) << puts << " puts";
      EXPECT_LE(reader_files_.bytes_read() - bytes, 8u << 10) << puts << " puts";
      EXPECT_EQ(reader_->GetStats().last_seqno, written_);
    }
  }
}

TEST_F(RefreshTest, OpenTablesAndCachedBlocksAreKept) {
  OpenWriter();
  PutInOrder(100);
  Must(writer_->CompactRange());
  OpenReader();
  for (int i = 0; i < 3; ++i) Must(reader_->Get(KeyInOrder(0)));
  PutInOrder(1);
  writer_.reset();
  OpenWriter();  // starts a new manifest
  Must(reader_->Refresh());
  calls_ = 0;
  EXPECT_EQ(Must(reader_->Get(KeyInOrder(0))), ValueInOrder(0));
  EXPECT_EQ(calls_, 0u);
}

TEST_F(RefreshTest, ANewLogIsFoundEvenIfTheDirectoryKeepsItsChangeTime) {
  OpenWriter();
  OpenReader();
  Must(reader_->Refresh());
  Must(reader_->Refresh());
  reader_files_.StopTime();
  PutInOrder(1);
  Must(reader_->Refresh());
  EXPECT_EQ(PrefixIn(*reader_), 1u);
}

TEST_F(RefreshTest, AnUnusedLogIsFoundAgainIfItIsReplacedUnderItsName) {
  OpenWriter();
  OpenReader();
  PutInOrder(1, {});
  const std::string log = LogPath();
  const std::string with_record = disk_.Contents(log);
  const auto replace_log = [&](std::string_view bytes) {
    Must(disk_.RemoveFile(log));
    Must(disk_.Open(log, OpenMode::kCreate, IoMode::kBuffered));
    if (!bytes.empty()) disk_.SetContents(log, bytes);
  };
  replace_log("");
  Must(reader_->Refresh());
  EXPECT_EQ(PrefixIn(*reader_), 0u);
  replace_log(with_record);
  Must(reader_->Refresh());
  EXPECT_EQ(PrefixIn(*reader_), 1u);
}

TEST_F(RefreshTest, AFailedRefreshLeavesTheOldStateAndCanBeRepeated) {
  OpenWriter();
  OpenReader();
  for (const bool restart : {false, true}) {
    for (std::uint64_t skip = 0;; ++skip) {
      SCOPED_TRACE(fmt::format("restart {}, failure at call {}", restart, skip));
      const std::uint64_t before = written_;
      PutInOrder(2);
      Must(writer_->CompactRange());
      if (restart) {
        writer_.reset();
        OpenWriter();
      }
      PutInOrder(2);
      reader_faults_.Inject({.ops = {}, .name = "", .skip = skip});
      const Status refreshed = reader_->Refresh();
      reader_faults_.Heal();
      EXPECT_EQ(PrefixIn(*reader_), refreshed.ok() ? written_ : before);
      Must(reader_->Refresh());
      ASSERT_EQ(PrefixIn(*reader_), written_);
      if (refreshed.ok()) break;
      skip += skip / 8;
    }
  }
  writer_.reset();
  Must(reader_->Refresh());
  reader_world_.RunTasks();
  EXPECT_EQ(reader_files_.open_files(), reader_->GetStats().tables.size() + 1);
}

// The failed sync leaves the files as they are while a sync is still running.
TEST_F(RefreshTest, ASyncedWriteThatTheReaderShowsSurvivesAPowerCut) {
  for (const bool opens_late : {false, true}) {
    SCOPED_TRACE(opens_late ? "open" : "refresh");
    OpenWriter();
    PutInOrder(1);
    if (!opens_late) OpenReader();
    // The write depends on the buffered writes in an older WAL file.
    const std::string first_log = LogPath();
    while (disk_.Contents(first_log).find(KeyInOrder(written_ - 1)) != std::string::npos) {
      PutInOrder(1);
    }
    writer_faults_.Inject({.ops = {FileOp::kSync}, .name = ".wal"});
    ASSERT_FALSE(writer_->Put(KeyInOrder(written_), ValueInOrder(written_)).ok());
    ++written_;
    opens_late ? OpenReader() : Must(reader_->Refresh());
    ASSERT_EQ(PrefixIn(*reader_), written_);
    reader_.reset();
    CrashWriter();
    disk_.CutPower({DataFate::kLost, NameFate::kPrefix}, 1);
    OpenWriter();
    EXPECT_EQ(PrefixIn(*writer_), written_);
    writer_.reset();
  }
}

TEST_F(RefreshTest, BufferedWritesCostTheReaderNoSync) {
  OpenWriter();
  PutInOrder(5);
  OpenReader();
  PutInOrder(5);
  Must(reader_->Refresh());
  EXPECT_EQ(PrefixIn(*reader_), written_);
  EXPECT_EQ(reader_faults_.Count(FileOp::kSync), 0u);
  PutInOrder(1, {.durability = Durability::kSync});
  Must(reader_->Refresh());
  Must(reader_->Refresh());
  EXPECT_EQ(reader_faults_.Count(FileOp::kSync), 1u);
}

TEST_F(RefreshTest, LostWritesDisappearAlthoughTheirSeqnosAreReused) {
  OpenWriter();
  Must(writer_->Put("kept", "1"));
  OpenReader();
  const std::string log = LogPath();
  const std::string without_lost = disk_.Contents(log);
  Must(writer_->Put("lost", "2", kBuffered));
  Must(reader_->Refresh());
  const Snapshot old_history = reader_->GetSnapshot();
  CrashWriter();
  disk_.SetContents(log, without_lost);
  OpenWriter();
  Must(writer_->Put("new", "3"));
  Must(reader_->Refresh());
  const Snapshot new_history = reader_->GetSnapshot();
  EXPECT_EQ(new_history.seqno(), old_history.seqno());
  EXPECT_EQ(ContentsOf(reader_->NewIterator({.snapshot = &old_history})),
            (Contents{{"kept", "1"}, {"lost", "2"}}));
  EXPECT_EQ(ContentsOf(reader_->NewIterator({.snapshot = &new_history})),
            (Contents{{"kept", "1"}, {"new", "3"}}));
}

TEST_F(RefreshTest, AFailedAppendDisappearsWhenItsLogIsReplaced) {
  OpenWriter();
  Must(writer_->Put("kept", "1"));
  OpenReader();
  writer_faults_.Inject(
      {.ops = {FileOp::kWrite}, .name = ".wal", .times = 1, .partial_bytes = 4096});
  ASSERT_FALSE(writer_->Put("failed", "2").ok());
  Must(reader_->Refresh());
  EXPECT_EQ(Must(reader_->Get("failed")), "2");
  Must(writer_->Put("new", "3"));
  Must(reader_->Refresh());
  EXPECT_EQ(ContentsOf(reader_->NewIterator()), (Contents{{"kept", "1"}, {"new", "3"}}));
}

TEST_F(RefreshTest, ADamagedRecordIsReportedAndNotSkipped) {
  OpenWriter();
  PutInOrder(2, {});
  OpenReader();
  PutInOrder(3, {});
  std::string bytes = disk_.Contents(LogPath());
  bytes[bytes.find(ValueInOrder(3))] ^= 1;
  disk_.SetContents(LogPath(), bytes);
  const Status refreshed = reader_->Refresh();
  ASSERT_FALSE(refreshed.ok());
  EXPECT_EQ(refreshed.error().code(), Code::kCorruption) << refreshed.ToString();
  EXPECT_EQ(PrefixIn(*reader_), 2u);
  Must(writer_->Flush());
  Must(reader_->Refresh());
  EXPECT_EQ(PrefixIn(*reader_), 5u);
}

TEST_F(RefreshTest, TheLogIsFollowedAgainAfterItsDamageHasPassed) {
  OpenWriter();
  PutInOrder(2, {});
  OpenReader();
  Settle();
  PutInOrder(3, {});
  const std::size_t at = disk_.Contents(LogPath()).find(ValueInOrder(3));
  const auto log = Must(disk_.Open(LogPath(), OpenMode::kReadWrite, IoMode::kBuffered));
  Must(log->WriteAt(at, std::string(1, '\0')));
  EXPECT_FALSE(reader_->Refresh().ok());
  Must(log->WriteAt(at, ValueInOrder(3)));
  Must(reader_->Refresh());
  PutInOrder(1, {});
  Must(reader_->Refresh());
  EXPECT_EQ(PrefixIn(*reader_), 6u);
}

TEST_F(RefreshTest, WithoutAWalItFollowsTheFlushes) {
  OpenWriter(LogOwner::kCaller);
  OpenReader();
  PutInOrder(1, {.applied_index = 7});
  Must(reader_->Refresh());
  EXPECT_EQ(PrefixIn(*reader_), 0u);
  Must(writer_->Flush());
  Must(reader_->Refresh());
  EXPECT_EQ(PrefixIn(*reader_), 1u);
  EXPECT_EQ(reader_->AppliedIndex(), 7u);
  EXPECT_EQ(reader_->DurableIndex(), 7u);
}

TEST_F(RefreshTest, APreconditionUsesTheStateOfItsSnapshot) {
  OpenWriter();
  Must(writer_->Put("conch", "1"));
  OpenReader();
  const Snapshot snapshot = reader_->GetSnapshot();
  Must(writer_->Delete("conch"));
  Must(writer_->CompactRange());
  Must(reader_->Refresh());
  const Status written =
      BatchBuilder().RequireUnchanged("conch", snapshot).Put("conch", "2").WriteTo(*writer_);
  ASSERT_FALSE(written.ok());
  EXPECT_EQ(written.error().code(), Code::kConflict);
}

TEST_F(RefreshTest, AWriterNeedsNoRefreshAndAClosedHandleRefusesIt) {
  OpenWriter();
  EXPECT_TRUE(writer_->Refresh().ok());
  OpenReader();
  Must(reader_->Close());
  EXPECT_EQ(reader_->Refresh().error().code(), Code::kShutDown);
}

class RefreshOnDiskTest : public test::DbTest {
 protected:
  void EmptyDirectory() const {
    for (const auto& entry : std::filesystem::directory_iterator(directory_)) {
      std::filesystem::remove_all(entry.path());
    }
  }
  static void ExpectReplaced(Db& reader) {
    const Status refreshed = reader.Refresh();
    EXPECT_EQ(CodeOf(refreshed), Code::kInvalidArgument);
    EXPECT_NE(refreshed.ToString().find("open the directory again"), std::string::npos);
    EXPECT_EQ(Must(reader.Get("conch")), "new");
  }
};

TEST_F(RefreshOnDiskTest, AnotherDatabaseOrAnOlderBackupInTheDirectoryIsRefused) {
  const std::string backups = directory_ + "-backups";
  std::filesystem::remove_all(backups);
  Must(Open().Put("conch", "old"));
  std::filesystem::copy(directory_, backups);
  Must(Open().Put("conch", "new"));
  Db reader = Must(Db::OpenReadOnly(directory_, Small()));
  EmptyDirectory();
  ExpectReplaced(reader);
  Must(Open().Put("conch", "other"));
  ExpectReplaced(reader);
  EmptyDirectory();
  std::filesystem::copy(backups, directory_);
  ExpectReplaced(reader);
  std::filesystem::remove_all(backups);
}

// Two threads refresh and scan one handle while a third writes, flushes and compacts.
TEST_F(RefreshOnDiskTest, BesideABusyWriterEveryRefreshShowsAllThatWasAcknowledged) {
  constexpr std::uint64_t kKeys = 6000;
  Db writer = Open(Small());
  Db reader = Must(Db::OpenReadOnly(directory_, Small()));
  std::atomic<std::uint64_t> acknowledged{0};
  const auto follow = [&] {
    for (std::uint64_t round = 0, before = 0; before < kKeys && !HasFailure(); ++round) {
      before = acknowledged;
      ASSERT_EQ(reader.Refresh().ToString(), "ok");
      if (round % 64 == 0) {
        ASSERT_GE(PrefixIn(reader), before);
      }
      if (before == 0) continue;
      const Snapshot snapshot = reader.GetSnapshot();
      ASSERT_EQ(Must(reader.Get(KeyInOrder(before - 1), {.snapshot = &snapshot})),
                ValueInOrder(before - 1));
    }
  };
  std::thread first(follow);
  std::thread second(follow);
  for (std::uint64_t i = 0; i < kKeys; ++i) {
    const Durability durability = i % 100 == 0 ? Durability::kSync : Durability::kBuffered;
    EXPECT_TRUE(writer.Put(KeyInOrder(i), ValueInOrder(i), {.durability = durability}).ok());
    acknowledged = i + 1;
    if (i % 2000 == 1000) {
      EXPECT_TRUE(writer.CompactRange().ok());
    }
  }
  first.join();
  second.join();
  EXPECT_EQ(PrefixIn(reader), kKeys);
}

}  // namespace
}  // namespace beachdb::refresh_test
