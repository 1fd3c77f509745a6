// A simulated database for tests of value tables, together with its expected contents. Background
// work runs only while a call waits for it, or when the test asks for it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include <gtest/gtest.h>

#include "beachdb/bulk_load.h"
#include "beachdb/db.h"
#include "format/file_names.h"
#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"
#include "tests/support/scan.h"
#include "tests/support/value_work.h"

namespace beachdb {

struct ValueDb {
  static constexpr char kDirectory[] = "/db";
  static constexpr std::size_t kLarge = 3000;  // a tiny value table holds one such value
  static constexpr WriteOptions kBuffered{.durability = Durability::kBuffered};

  ValueDb() { Open(); }

  static void Succeed(const Status& status) { ASSERT_TRUE(status.ok()) << status.ToString(); }
  static std::string Key(int i) { return "key" + std::to_string(1000 + i); }
  std::string NewValue(std::size_t size) {
    std::string value = std::to_string(++writes);
    value.resize(size, 'v');
    return value;
  }

  void Open() {
    db.reset();
    db.emplace(*Db::Open(kDirectory, options));
    Succeed(db->SetClock([this] { return now; }));
  }
  void Put(int i, std::size_t size = kLarge, std::uint64_t expires_at = 0) {
    Succeed(db->PutExpiring(Key(i), model[Key(i)] = NewValue(size), expires_at, kBuffered));
  }
  void Delete(int i) {
    model.erase(Key(i));
    Succeed(db->Delete(Key(i), kBuffered));
  }
  void DeleteRange(int begin, int end) {
    model.erase(model.lower_bound(Key(begin)), model.lower_bound(Key(end)));
    Succeed(db->DeleteRange(Key(begin), Key(end), kBuffered));
  }
  // Puts the keys [begin, end), and flushes them.
  void Fill(int begin, int end) {
    for (int i = begin; i < end; ++i) Put(i);
    Succeed(db->Flush());
  }
  // Loads the keys [begin, end). Their values stay in the levels until they are compacted.
  void Load(int begin, int end) {
    auto load = db->NewBulkLoad();
    for (int i = begin; i < end; ++i) Succeed(load->Add(Key(i), model[Key(i)] = NewValue(kLarge)));
    Succeed(load->Commit());
  }
  void Wait(int seconds) {
    for (; seconds > 0; --seconds) {
      world.Pause();
      world.clock().SleepNanos(1'000'000'000);
    }
  }
  // Calls `action` in the middle of the next job that reads this table. The read succeeds.
  void WhenRead(std::uint64_t table, std::function<void()> action) {
    fs.Inject({.ops = {FileOp::kRead},
               .name = TableName(table),
               .times = 1,
               .partial_bytes = SIZE_MAX,
               .short_read = true,
               .then = [action = std::move(action)](const FileCall&) { action(); }});
  }

  ValueStats values() const { return db->GetValueStats(); }
  // Checks the contents and all references, and that the directory has no other tables.
  void ExpectIntact() {
    world.RunTasks();
    EXPECT_EQ(CompareAll(*db, model).substr(0, 200), "");
    EXPECT_EQ(FirstProblem(*db), "");
    std::set<std::uint64_t> files;
    const auto names = disk.List(kDirectory);
    for (const std::string& name : *names) {
      const auto file = ParseFileName(name);
      if (file && file->type == FileType::kTable) files.insert(file->number);
    }
    EXPECT_TRUE(files == LiveTables(*db)) << "a table is missing, or was not removed";
  }

  SimDisk disk;
  FaultFileSystem fs{disk};
  SimWorld world{fs, 1, SimWorld::Threads::kInline};
  Options options{.memory_budget = 8u << 20,
                  .write_buffer = 256u << 10,
                  .compaction_threads = 2,
                  .table_size = 64u << 10,
                  .compression = Compression::kNone,
                  .bottom_compression = Compression::kNone,
                  .log = [](LogLevel, std::string_view) {},
                  .environment = &world};
  std::uint64_t now = 100;  // in seconds
  std::uint64_t writes = 0;
  KeyValues model;
  std::optional<Db> db;
};

}  // namespace beachdb
