// Tests that tables shrink to their live data plus 15%, no matter how the values were removed, and
// even if there are no reads.
#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "beachdb/db.h"
#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::dead_space_test {
namespace {

constexpr WriteOptions kBuffered{.durability = Durability::kBuffered};

// A database that runs in simulated time, together with a model of its expected contents.
struct ModelledDb {
  struct Value {
    std::string bytes;
    std::uint64_t expires_at = 0;
  };
  using Model = std::map<std::string, Value>;

  explicit ModelledDb(std::uint64_t seed) : world(fs, seed, SimWorld::Threads::kInline) { Open(); }

  static void Succeed(const Status& status) { ASSERT_TRUE(status.ok()) << status.ToString(); }
  static std::string Key(std::uint64_t i) { return fmt::format("key{:05}", i); }
  void Open() {
    db.reset();
    db.emplace(*Db::Open("/db", {.write_buffer = 512u << 10,
                                 .table_size = 128u << 10,
                                 .compression = Compression::kNone,
                                 .bottom_compression = Compression::kNone,
                                 .log = [](LogLevel, std::string_view) {},
                                 .environment = &world}));
    Succeed(db->SetClock([this] {
      ++clock_reads;
      return now;
    }));
  }
  void Put(std::uint64_t i, std::size_t size, std::uint64_t expires_at = 0) {
    const Value& value =
        model[Key(i)] = {std::string(size, static_cast<char>(++writes)), expires_at};
    Succeed(db->PutExpiring(Key(i), value.bytes, expires_at, kBuffered));
  }
  void Delete(std::uint64_t i) {
    model.erase(Key(i));
    Succeed(db->Delete(Key(i), kBuffered));
  }
  // Writes 1000 keys and compacts them. Every tenth value is large.
  void Fill(std::uint64_t large_expire_at = 0) {
    for (std::uint64_t i = 0; i < 1000; ++i) {
      Put(i, i % 10 == 0 ? 8000 : 10, i % 10 == 0 ? large_expire_at : 0);
    }
    Succeed(db->CompactRange());
  }
  void Wait(int seconds) {
    for (; seconds > 0; --seconds) {
      world.Pause();
      world.clock().SleepNanos(1'000'000'000);
    }
  }
  bool IsLive(const Value& value) const { return value.expires_at == 0 || value.expires_at > now; }
  std::uint64_t TableBytes() const {
    std::uint64_t bytes = db->GetValueStats().bytes;
    for (const TableStats& table : db->GetStats().tables) bytes += table.bytes;
    return bytes;
  }
  std::uint64_t BytesWritten() const {
    const ValueStats values = db->GetValueStats();
    std::uint64_t bytes = values.bytes_separated + values.bytes_copied;
    for (const LevelStats& level : db->GetStats().levels) bytes += level.bytes_written;
    return bytes;
  }
  void ExpectCompact() const {
    std::uint64_t live = 0;
    for (const auto& [key, value] : model) live += IsLive(value) ? value.bytes.size() + 30 : 0;
    // Compactions and the garbage collection each leave up to half of `table_size`.
    constexpr std::uint64_t kNotWorthwhile = 128u << 10;
    // Each file has a header and a footer, and each separated value has a reference and a block.
    std::uint64_t framing = 600 * db->GetStats().tables.size();
    for (const ValueTableStats& table : db->GetValueStats().tables)
      framing += 600 + 64 * table.live_values;
    EXPECT_LE(TableBytes(), live + std::max(live * 15 / 100, kNotWorthwhile) + framing);
  }
  void ExpectContents(const Model& expected, const Snapshot* snapshot = nullptr) {
    Iterator it = db->NewIterator({.snapshot = snapshot});
    it.SeekToFirst();
    for (const auto& [key, value] : expected) {
      if (!IsLive(value)) continue;
      ASSERT_TRUE(it.Valid() && it.key() == key && it.value() == value.bytes) << key;
      it.Next();
    }
    EXPECT_FALSE(it.Valid());
  }

  std::uint64_t now = 100;
  std::uint64_t clock_reads = 0;
  std::uint64_t writes = 0;
  Model model;
  SimDisk disk;
  FaultFileSystem fs{disk};
  SimWorld world;
  std::optional<Db> db;
};

void RunRandomDeaths(std::uint64_t seed) {
  constexpr std::uint64_t kKeys = 600;
  Random random(seed);
  ModelledDb m(seed);
  const std::uint64_t large_one_in = 1 + random.Uniform(20);
  const auto size = [&] { return random.Uniform(random.OneIn(large_one_in) ? 16'000 : 300); };
  for (int round = 0; round < 3; ++round) {
    for (std::uint64_t i = 0; i < kKeys; ++i) {
      if (round == 0 || random.OneIn(3)) m.Put(i, size(), random.OneIn(4) ? m.now + 50 : 0);
    }
    if (random.OneIn(2)) m.Succeed(m.db->CompactRange());
    std::optional<Snapshot> snapshot;
    if (random.OneIn(2)) snapshot.emplace(m.db->GetSnapshot());
    const ModelledDb::Model before = m.model;
    const std::uint64_t dies_one_in = 1 + random.Uniform(5);
    for (std::uint64_t i = 0; i < kKeys; ++i) {
      if (!random.OneIn(dies_one_in)) continue;
      const std::uint64_t way = random.Uniform(10);
      if (way < 4) {
        m.Delete(i);
      } else if (way < 9) {
        m.Put(i, way < 7 ? 3 : size(), way == 6 ? m.now + 50 : 0);
      } else {
        m.model.erase(m.model.lower_bound(m.Key(i)), m.model.lower_bound(m.Key(i + 3)));
        m.Succeed(m.db->DeleteRange(m.Key(i), m.Key(i + 3), kBuffered));
      }
    }
    if (snapshot.has_value()) {
      m.Wait(20);
      m.ExpectContents(before, &*snapshot);
      snapshot.reset();
    }
    if (random.OneIn(3)) m.Open();
    if (random.OneIn(2)) m.Wait(20);
    m.now += random.OneIn(2) ? 100 : 0;
    m.Wait(30);
    m.ExpectCompact();
    const std::uint64_t written = m.BytesWritten();
    m.Wait(30);
    EXPECT_EQ(m.BytesWritten(), written) << "rewriting must come to an end";
    m.ExpectContents(m.model);
  }
}

TEST(DeadSpaceTest, TablesShrinkToTheLiveBytesHoweverValuesDie) {
  CampaignSeeds seeds(6);
  while (const auto seed = seeds.Next()) {
    SCOPED_TRACE(fmt::format("BEACHDB_SEED={}", *seed));
    RunRandomDeaths(*seed);
    if (HasFailure()) break;
  }
}

TEST(DeadSpaceTest, LargeValuesAreReclaimedBetweenFrequentWrites) {
  ModelledDb m(1);
  m.Fill(/*large_expire_at=*/200);
  for (std::uint64_t i = 0; i < 500; i += 10) m.Delete(i);
  m.now = 200;
  for (int second = 0; second < 6; ++second) {
    m.Put(1, 10);
    m.Wait(1);
  }
  m.ExpectCompact();
}

TEST(DeadSpaceTest, AFewDeletesRewriteNothing) {
  ModelledDb m(1);
  m.Fill();
  const std::uint64_t written = m.BytesWritten();
  m.Delete(1);
  m.Delete(10);
  m.Wait(30);
  EXPECT_EQ(m.BytesWritten(), written);
}

TEST(DeadSpaceTest, PausesBetweenSmallOverwritesRewriteNothing) {
  ModelledDb m(1);
  for (std::uint64_t i = 0; i < 3000; ++i) m.Put(i, 100);
  m.Succeed(m.db->CompactRange());
  const std::uint64_t written = m.BytesWritten();
  for (std::uint64_t i = 0; i < 1000; ++i) {
    m.Put(3 * i, 100);
    if (i % 100 == 0) m.Wait(2);
  }
  EXPECT_EQ(m.BytesWritten(), written);
}

TEST(DeadSpaceTest, ExpiredValuesLeaveAFullDiskWithoutAReader) {
  ModelledDb m(1);
  m.Fill(/*large_expire_at=*/200);
  m.Wait(20);
  m.fs.LimitSpace(0);
  m.now = 200;
  m.Wait(20);
  m.ExpectCompact();
  m.Put(1, 10);
}

TEST(DeadSpaceTest, TheClockIsNotPolledIfNothingExpires) {
  ModelledDb m(1);
  m.Fill();
  m.Wait(20);
  const std::uint64_t reads = m.clock_reads;
  m.Wait(100);
  EXPECT_EQ(m.clock_reads, reads);
}

}  // namespace
}  // namespace beachdb::dead_space_test
