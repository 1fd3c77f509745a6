// Tests Db::OpenReadOnly and Db::Refresh while a writer is using the same database. In a
// simulation, the writer performs each kind of work before each of the reader's file system calls
// in turn.
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"
#include "tests/support/told_file_system.h"
#include "tests/support/written_in_order.h"

namespace beachdb::beside_a_writer_test {
namespace {

Options Quiet() {
  Options options;
  options.memory_budget = 4u << 20;
  options.write_buffer = 64u << 10;
  options.table_size = 64u << 10;
  options.log = [](LogLevel, std::string_view) {};
  return options;
}

enum class Burst : std::uint8_t {
  kPuts,
  kSyncedPuts,
  kFlush,
  kFlushes,
  kSyncedFlushes,
  kCompaction,
  kReopening,
  kClosing,  // closes the database, which deletes its WAL files
  kFilling,  // fills two memtables without flushing, so that the new data spans two WAL files
  kSyncedFilling,
};

constexpr Burst kAllBursts[] = {Burst::kPuts,         Burst::kSyncedPuts,    Burst::kFlush,
                                Burst::kFlushes,      Burst::kSyncedFlushes, Burst::kCompaction,
                                Burst::kReopening,    Burst::kClosing,       Burst::kFilling,
                                Burst::kSyncedFilling};

bool OnlyAppends(Burst burst) {
  return burst == Burst::kPuts || burst == Burst::kSyncedPuts || burst == Burst::kFilling ||
         burst == Burst::kSyncedFilling;
}

class InterleavedTest : public testing::Test {
 protected:
  InterleavedTest() { BeginAnew(); }

  void OpenWriter() {
    Options options = Quiet();
    options.environment = &*world_;
    auto db = Db::Open("/db", options);
    if (!db.ok()) throw std::runtime_error(db.error().ToString());
    writer_ = std::make_unique<Db>(std::move(*db));
  }
  // Creates a new database with a short MANIFEST and a few keys in two levels and in the WAL.
  void BeginAnew() {
    writer_.reset();
    disk_.emplace();
    world_.emplace(*disk_, 1, SimWorld::Threads::kInline);
    written_ = 0;
    OpenWriter();
    Put(5, Durability::kSync);
    ASSERT_TRUE(writer_->CompactRange().ok());
    Put(5, Durability::kSync);
    ASSERT_TRUE(writer_->Flush().ok());
    // No later record marks these writes as durable. If the reader missed their WAL file, the
    // engine could not detect the loss, and only this test would.
    Put(5, Durability::kBuffered);
    world_->RunTasks();
  }
  void Put(std::uint64_t count, Durability durability) {
    for (std::uint64_t i = 0; i < count; ++i, ++written_) {
      ASSERT_TRUE(
          writer_->Put(KeyInOrder(written_), ValueInOrder(written_), {.durability = durability})
              .ok());
    }
  }
  // Writes `count` keys in one batch.
  void PutMany(std::uint64_t count) {
    WriteBatch batch;
    for (std::uint64_t i = 0; i < count; ++i, ++written_) {
      ASSERT_TRUE(batch.Put(KeyInOrder(written_), ValueInOrder(written_)).ok());
    }
    ASSERT_TRUE(writer_->Write(batch, {.durability = Durability::kBuffered}).ok());
  }
  void Write(Burst burst) {
    if (burst == Burst::kClosing) {
      writer_.reset();
      return;
    }
    if (burst == Burst::kFilling || burst == Burst::kSyncedFilling) {
      PutMany(700);
      Put(3, burst == Burst::kFilling ? Durability::kBuffered : Durability::kSync);
      EXPECT_GT(writer_->GetStats().memtables_waiting, 0u);
      return;
    }
    Put(3, burst == Burst::kSyncedPuts ? Durability::kSync : Durability::kBuffered);
    if (burst == Burst::kFlush || burst == Burst::kCompaction) {
      ASSERT_TRUE(writer_->Flush().ok());
    }
    if (burst == Burst::kFlushes || burst == Burst::kSyncedFlushes) {
      // Flush often enough that the original WAL file is recycled and holds new records.
      const Durability durability =
          burst == Burst::kFlushes ? Durability::kBuffered : Durability::kSync;
      for (int round = 0; round < 4; ++round) {
        Put(2, durability);
        ASSERT_TRUE(writer_->Flush().ok());
      }
      Put(2, durability);
    }
    if (burst == Burst::kCompaction) {
      // Write a key that overlaps the existing tables, so that the compaction rewrites them instead
      // of moving them.
      ASSERT_TRUE(writer_->Put(KeyInOrder(0), ValueInOrder(0)).ok());
      ASSERT_TRUE(writer_->CompactRange().ok());
    }
    if (burst == Burst::kReopening) {
      writer_.reset();
      OpenWriter();
      Put(2, Durability::kSync);
    }
    world_->RunTasks();
  }
  // Opens the database read-only, and lets the writer run `burst` before each file system call that
  // `disturb` selects. Returns the number of file system calls that the reader made.
  Result<std::uint64_t> Read(Burst burst, const std::function<bool(std::uint64_t)>& disturb) {
    std::uint64_t calls = 0;
    bool armed = true;
    ToldFileSystem files(*disk_, [&] {
      if (armed && disturb(calls++)) Write(burst);
    });
    SimWorld world(files, 2, SimWorld::Threads::kInline);
    Options options = Quiet();
    options.environment = &world;
    const std::uint64_t before = written_;
    auto reader = Db::OpenReadOnly("/db", options);
    armed = false;
    if (!reader.ok()) return reader.error();
    if (OnlyAppends(burst)) {
      EXPECT_EQ(files.manifests_read(), 3) << "a writer who only appends disturbs a reader";
    }
    const std::uint64_t shown = PrefixIn(*reader);
    EXPECT_GE(shown, before);
    EXPECT_LE(shown, written_);
    return calls;
  }

  // Opens a reader, runs `earlier`, and refreshes the reader. The writer runs `burst` before the
  // file system call `at` of the refresh. Returns the number of calls that the refresh made.
  std::uint64_t Refresh(Burst earlier, Burst burst, std::uint64_t at) {
    std::uint64_t calls = 0;
    bool armed = false;
    ToldFileSystem files(*disk_, [&] {
      if (armed && calls++ == at) Write(burst);
    });
    SimWorld world(files, 2, SimWorld::Threads::kInline);
    Options options = Quiet();
    options.environment = &world;
    auto reader = Db::OpenReadOnly("/db", options);
    if (!reader.ok()) throw std::runtime_error(reader.error().ToString());
    // After the second of these refreshes, the reader trusts its listing of the directory.
    EXPECT_TRUE(reader->Refresh().ok());
    world.clock().SleepNanos(1'000'000'000);
    EXPECT_TRUE(reader->Refresh().ok());
    Write(earlier);
    const std::uint64_t before = written_;
    armed = true;
    EXPECT_EQ(reader->Refresh().ToString(), "ok");
    armed = false;
    EXPECT_GE(PrefixIn(*reader), before);
    EXPECT_EQ(reader->Refresh().ToString(), "ok");
    EXPECT_EQ(PrefixIn(*reader), written_);
    return calls;
  }

  std::optional<SimDisk> disk_;
  std::optional<SimWorld> world_;
  std::unique_ptr<Db> writer_;
  std::uint64_t written_ = 0;
};

TEST_F(InterleavedTest, WhateverTheWriterDoesBeforeWhicheverCallTheReaderSeesAPrefix) {
  std::uint64_t openings = 0;
  for (const Burst burst : kAllBursts) {
    for (std::uint64_t at = 0;; ++at) {
      SCOPED_TRACE(fmt::format("burst {} before call {}", static_cast<int>(burst), at));
      ASSERT_LT(at, 300u) << "an opening takes ever more calls";
      BeginAnew();
      const auto calls = Read(burst, [at](std::uint64_t call) { return call == at; });
      ASSERT_TRUE(calls.ok()) << calls.error().ToString();
      ++openings;
      if (*calls <= at) break;
    }
  }
  EXPECT_GT(openings, 150u);
}

TEST_F(InterleavedTest, WhateverTheWriterDoesDuringARefreshTheReaderSeesAPrefix) {
  for (const Burst earlier : {Burst::kPuts, Burst::kSyncedPuts, Burst::kFlush}) {
    for (const Burst burst : kAllBursts) {
      for (std::uint64_t at = 0; !HasFailure(); ++at) {
        SCOPED_TRACE(fmt::format("burst {} before call {}, after burst {}", static_cast<int>(burst),
                                 at, static_cast<int>(earlier)));
        BeginAnew();
        if (Refresh(earlier, burst, at) <= at) break;
      }
    }
  }
}

TEST_F(InterleavedTest, AWriterThatOnlyAppendsMayDoSoBeforeEveryCall) {
  for (const Burst burst : {Burst::kPuts, Burst::kSyncedPuts}) {
    Put(5, Durability::kSync);
    const auto calls = Read(burst, [](std::uint64_t call) { return call < 200; });
    ASSERT_TRUE(calls.ok()) << calls.error().ToString();
  }
}

TEST_F(InterleavedTest, AReaderThatIsNeverLeftAloneGivesUpAndSaysWhy) {
  Put(5, Durability::kSync);
  const auto calls = Read(Burst::kCompaction, [](std::uint64_t /*call*/) { return true; });
  ASSERT_FALSE(calls.ok());
  EXPECT_EQ(calls.error().code(), Code::kBusy) << calls.error().ToString();
  EXPECT_NE(calls.error().message().find("try again when the writer is less busy"),
            std::string::npos)
      << calls.error().message();
}

}  // namespace
}  // namespace beachdb::beside_a_writer_test
