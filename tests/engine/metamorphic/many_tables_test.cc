// Tests range deletes in a tree of many small tables. Random histories create dozens of tables in
// several levels, whose boundaries split the deleted ranges. They also use snapshots of all ages,
// bulk loads, ingestion, TTLs, partial compactions and reopening. All results are compared with a
// model.
//
//   BEACHDB_SEED=n tests_engine_metamorphic --gtest_filter='*ManyTables*'       runs one history
//   BEACHDB_SECONDS=600 tests_engine_metamorphic --gtest_filter='*ManyTables*'  runs for 600
//   seconds
#include <algorithm>
#include <array>
#include <cstdint>
#include <iostream>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "beachdb/bulk_load.h"
#include "beachdb/db.h"
#include "beachdb/table_file.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::many_tables_test {
namespace {

constexpr WriteOptions kBuffered{.durability = Durability::kBuffered};

struct Record {
  std::uint32_t tag = 0;   // determines the value
  std::uint32_t ends = 0;  // expiry time in seconds; 0 if the record does not expire
};
using Contents = std::map<std::string, Record>;

class ManyTables {
 public:
  explicit ManyTables(std::uint64_t seed)
      : random_(seed),
        interleaved_(!random_.OneIn(2)),
        world_(disk_, seed,
               interleaved_ ? SimWorld::Threads::kInterleaved : SimWorld::Threads::kInline),
        keys_(500 + random_.Uniform(6000)),
        value_size_(200 + random_.Uniform(1500)),
        wide_in_(1 + random_.Uniform(8)),
        ends_in_(random_.OneIn(2) ? 2 : 1000),
        has_large_values_(seed % 2 == 0) {}

  void Run(int steps) {
    world_.Run([&] {
      Open();
      for (int step = 0; step < steps && !testing::Test::HasFailure(); ++step) {
        SCOPED_TRACE(fmt::format("step {}", step));
        Step();
        if (random_.OneIn(4)) world_.RunTasks();
        if (step % 16 == 15) Rest();
      }
      if (!testing::Test::HasFailure()) Finish();
      snapshots_.clear();
      db_.reset();
    });
  }

 private:
  struct Held {
    Snapshot snapshot;
    Contents contents;
  };

  // ---- writes -----------------------------------------------------------------------------------

  void Open() {
    Options options;
    options.memory_budget = 8u << 20;
    options.write_buffer = options.table_size = 64u << 10;
    options.compression = options.bottom_compression = Compression::kNone;
    options.compaction_threads = static_cast<int>(1 + random_.Uniform(3));
    options.direct_writes = options.direct_reads = false;
    options.environment = &world_;
    options.log = [](LogLevel, std::string_view) {};
    auto opened = Db::Open("/db", options);
    ASSERT_TRUE(opened.ok()) << opened.error().ToString();
    db_.emplace(*std::move(opened));
    Expect(db_->SetClock([this] { return now_; }));
  }
  static void Expect(const Status& status) { ASSERT_TRUE(status.ok()) << status.ToString(); }

  std::string Key(std::uint64_t i) const { return fmt::format("key{:06}", i % keys_); }
  // Returns a range bound, which is either key `i` or its immediate successor.
  std::string Bound(std::uint64_t i) {
    std::string key = fmt::format("key{:06}", i);
    if (random_.OneIn(3)) key.push_back('\0');
    return key;
  }
  std::string Value(std::uint32_t tag) const {
    const std::uint64_t padding = has_large_values_ && tag % 8 == 0 ? 2048 : 0;
    return fmt::format("{:08x}", tag) + std::string(padding + tag * 7919 % value_size_, 'v');
  }

  void Put(WriteBatch& batch, const std::string& key) {
    Record record{.tag = ++tags_};
    if (random_.OneIn(ends_in_)) {
      record.ends = static_cast<std::uint32_t>(now_ + 1 + random_.Uniform(30));
      Expect(batch.PutExpiring(key, Value(record.tag), record.ends));
    } else {
      Expect(batch.Put(key, Value(record.tag)));
    }
    model_[key] = record;
  }

  // Writes a batch of consecutive or random keys.
  void WriteSome() {
    WriteBatch batch;
    const bool dense = random_.OneIn(2);
    const std::uint64_t first = random_.Uniform(keys_);
    const bool deletes = random_.OneIn(4);
    for (std::uint64_t i = 0, count = 1 + random_.Uniform(80); i < count; ++i) {
      const std::string key = Key(dense ? first + i : random_.Uniform(keys_));
      if (deletes || random_.OneIn(8)) {
        Expect(batch.Delete(key));
        model_.erase(key);
      } else {
        Put(batch, key);
      }
    }
    Expect(db_->Write(batch, kBuffered));
  }

  void DeleteRanges() {
    WriteBatch batch;
    const std::uint64_t count = random_.OneIn(8) ? 100 : 1 + random_.Uniform(3);
    for (std::uint64_t i = 0; i < count; ++i) {
      const std::uint64_t width = random_.OneIn(wide_in_) ? keys_ : 20;
      const std::uint64_t first = random_.Uniform(keys_);
      const std::string begin = Bound(first);
      const std::string end = Bound(first + random_.Uniform(count > 3 ? 5 : width));
      if (begin >= end) continue;
      Expect(batch.DeleteRange(begin, end));
      model_.erase(model_.lower_bound(begin), model_.lower_bound(end));
    }
    if (batch.count() > 0) Expect(db_->Write(batch, kBuffered));
  }

  // Deletes a range and writes new records into it. The tables that they fill split the range
  // tombstone into pieces.
  void Refill() {
    const std::uint64_t count = 100 + random_.Uniform(300);
    const std::uint64_t first = random_.Uniform(keys_ - count);
    WriteBatch batch;
    Expect(batch.DeleteRange(Key(first), Key(first + count)));
    model_.erase(model_.lower_bound(Key(first)), model_.lower_bound(Key(first + count)));
    for (std::uint64_t i = 0; i < count; ++i) Put(batch, Key(first + i));
    Expect(db_->Write(batch, kBuffered));
  }

  // Deletes the first or last key of some tables, and compacts each table without its neighbours.
  // Random keys would rarely hit a table boundary.
  void DeleteAtAnEdge() {
    if (random_.OneIn(2)) Expect(db_->CompactRange());
    const std::vector<TableStats> tables = db_->GetStats().tables;
    for (int i = 0; i < 3 && !tables.empty(); ++i) {
      const TableStats& table = tables[random_.Uniform(tables.size())];
      const std::string& key = random_.OneIn(2) ? table.smallest_key : table.largest_key;
      Expect(db_->Delete(key, kBuffered));
      model_.erase(key);
      Expect(db_->CompactRange(key, key));
    }
  }

  // Adds sorted records with a bulk load or by ingesting a table file.
  void LoadSorted() {
    const std::uint64_t first = random_.Uniform(keys_);
    const std::uint64_t stride = 1 + random_.Uniform(3);
    Contents loaded;
    for (std::uint64_t i = 0, count = 1 + random_.Uniform(300); i < count; ++i) {
      if (first + i * stride < keys_) loaded[Key(first + i * stride)] = {.tag = ++tags_};
    }
    if (random_.OneIn(2)) {
      auto load = db_->NewBulkLoad();
      ASSERT_TRUE(load.ok());
      for (const auto& [key, record] : loaded) Expect(load->Add(key, Value(record.tag)));
      Expect(load->Commit());
    } else {
      const std::string path = fmt::format("/table{}", ++tags_);
      auto table = TableFileBuilder::Create(
          path,
          {.compression = Compression::kNone, .direct_writes = false, .environment = &world_});
      ASSERT_TRUE(table.ok()) << table.error().ToString();
      for (const auto& [key, record] : loaded) Expect(table->Add(key, Value(record.tag)));
      Expect(table->Finish());
      Expect(db_->Ingest(std::vector<std::string>{path}, IngestMode::kMove));
    }
    for (const auto& [key, record] : loaded) model_[key] = record;
  }

  // ---- everything else --------------------------------------------------------------------------

  void Step() {
    const std::uint64_t dice = random_.Uniform(100);
    if (dice < 42) return WriteSome();
    if (dice < 44) return Refill();
    if (dice < 50) return DeleteAtAnEdge();
    if (dice < 62) return DeleteRanges();
    if (dice < 66) return LoadSorted();
    if (dice < 72) {
      if (snapshots_.size() < 5) snapshots_.push_back({db_->GetSnapshot(), model_});
      return;
    }
    if (dice < 78) return Release();
    if (dice < 80) return Expect(db_->Flush());
    if (dice < 82) return snapshots_.empty() ? DeleteWide() : Expect(db_->Flush());
    if (dice < 87) return CompactPart();
    if (dice < 90) {
      now_ += random_.Uniform(12);
      return;
    }
    if (dice < 91 && snapshots_.empty()) {
      Expect(db_->Close());
      db_.reset();
      return Open();
    }
    if (dice < 98 && !snapshots_.empty()) {
      const Held& held = snapshots_[random_.Uniform(snapshots_.size())];
      return Compare(&held.snapshot, held.contents);
    }
    Compare(nullptr, model_);
  }

  void Release() {
    if (snapshots_.empty()) return;
    const std::uint64_t which = random_.Uniform(snapshots_.size());
    snapshots_.erase(snapshots_.begin() + static_cast<std::ptrdiff_t>(which));
  }

  void CompactPart() {
    std::string from = Key(random_.Uniform(keys_));
    std::string to = Key(random_.Uniform(keys_));
    if (to < from) std::swap(from, to);
    Expect(random_.OneIn(4) ? db_->CompactRange() : db_->CompactRange(from, to));
  }

  // Deletes a wide range while no snapshot exists, and checks that the space is reclaimed without
  // further writes or a manual compaction. Tables inside the range may then hold only tombstones.
  void DeleteWide() {
    const std::uint64_t first = random_.Uniform(keys_ / 2);
    const std::string begin = Bound(first);
    const std::string end = Bound(first + keys_ / 4 + random_.Uniform(keys_));
    Expect(db_->DeleteRange(begin, end, kBuffered));
    model_.erase(model_.lower_bound(begin), model_.lower_bound(end));
    Expect(db_->Flush());
    Rest();
    for (const TableStats& table : db_->GetStats().tables) {
      if (table.smallest_key < begin || table.largest_key >= end) continue;
      EXPECT_EQ(table.entries, table.tombstones)
          << fmt::format("{} of level {}, {} bytes, lies in the deleted range [{}, {})",
                         table.number, table.level, table.bytes, begin, end);
    }
  }
  // Waits until all background work is finished.
  void Rest() { world_.Pause(); }

  bool IsThere(const Record& record) const { return record.ends == 0 || record.ends > now_; }

  // Compares a forward or backward scan of a random range, and some gets, with `contents`.
  void Compare(const Snapshot* snapshot, const Contents& contents) {
    ASSERT_EQ(db_->GetStats().background_error, "");
    IteratorOptions options;
    options.snapshot = snapshot;
    const std::string lower = random_.OneIn(2) ? Bound(random_.Uniform(keys_)) : "";
    const std::string upper = random_.OneIn(2) ? Bound(random_.Uniform(keys_)) : "";
    options.lower = lower;
    options.upper = upper;
    std::vector<std::pair<std::string, std::string>> want;
    for (const auto& [key, record] : contents) {
      const bool within = key >= lower && (upper.empty() || key < upper);
      if (within && IsThere(record)) want.emplace_back(key, Value(record.tag));
    }
    const bool forward = random_.OneIn(2);
    if (!forward) std::reverse(want.begin(), want.end());
    Iterator it = db_->NewIterator(options);
    std::size_t at = 0;
    for (forward ? it.SeekToFirst() : it.SeekToLast(); it.Valid();
         forward ? it.Next() : it.Prev()) {
      ASSERT_LT(at, want.size()) << "too much: " << it.key();
      ASSERT_EQ(it.key(), want[at].first);
      ASSERT_EQ(it.value(), want[at].second) << it.key();
      ++at;
    }
    ASSERT_TRUE(it.status().ok()) << it.status().ToString();
    ASSERT_EQ(at, want.size()) << "missing: " << want[at].first;
    for (int i = 0; i < 50; ++i) {
      const std::string key = Key(random_.Uniform(keys_));
      const auto found = contents.find(key);
      const bool there = found != contents.end() && IsThere(found->second);
      const auto value = db_->Get(key, {.snapshot = snapshot});
      ASSERT_TRUE(value.ok()) << value.error().ToString();
      ASSERT_EQ(*value, there ? std::optional(Value(found->second.tag)) : std::nullopt) << key;
    }
  }

  // Releases all snapshots, compacts, and checks that no deleted data or tombstone remains.
  void Finish() {
    for (const Held& held : snapshots_) Compare(&held.snapshot, held.contents);
    snapshots_.clear();
    if (random_.OneIn(2)) DeleteWide();
    Expect(db_->CompactRange());
    Compare(nullptr, model_);
    const auto verified = db_->Verify({.depth = VerifyDepth::kTree});
    ASSERT_TRUE(verified.ok());
    ASSERT_TRUE(verified->problems.empty()) << verified->problems.front();
    std::uint64_t entries = 0;
    for (const LevelStats& level : db_->GetStats().levels) {
      EXPECT_EQ(level.range_tombstones, 0u) << "level " << level.level;
      EXPECT_EQ(level.tombstones, 0u) << "level " << level.level;
      entries += level.entries;
    }
    const auto there = std::count_if(model_.begin(), model_.end(),
                                     [&](const auto& pair) { return IsThere(pair.second); });
    EXPECT_EQ(entries, static_cast<std::uint64_t>(there));
    EXPECT_EQ(db_->GetValueStats().dead_bytes, 0u);
    Expect(db_->Close());
  }

  Random random_;
  const bool interleaved_;
  SimDisk disk_;
  SimWorld world_;
  const std::uint64_t keys_;
  const std::uint64_t value_size_;
  const std::uint64_t wide_in_;  // one in this many range deletes may span all keys
  const std::uint64_t ends_in_;  // one in this many values has a TTL
  const bool has_large_values_;  // if true, one in eight values moves to a value table
  std::uint64_t now_ = 1000;
  std::uint32_t tags_ = 0;
  std::optional<Db> db_;
  Contents model_;
  std::vector<Held> snapshots_;
};

TEST(ManyTablesTest, DeletedRangesAreGoneForThoseWhoCameAfterAndNobodyElse) {
  CampaignSeeds seeds(8);
  while (const auto seed = seeds.Next()) {
    SCOPED_TRACE(fmt::format("BEACHDB_SEED={}", *seed));
    ManyTables(*seed).Run(CampaignSeeds::IsCampaign() ? 600 : 250);
    if (testing::Test::HasFailure()) break;
  }
  if (CampaignSeeds::IsCampaign()) {
    std::cout << "PROOF many_tables histories=" << seeds.given()
              << " failures=" << (testing::Test::HasFailure() ? 1 : 0) << '\n';
  }
}

}  // namespace
}  // namespace beachdb::many_tables_test
