// Tests Db::WriteMany, Db::LookupMany and Db::NewMemoryOnlyIterator.
#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

#include "engine/db_test_util.h"
#include "sim/fault_environment.h"

namespace beachdb::many_at_once_test {
namespace {

constexpr WriteOptions kBuffered{.durability = Durability::kBuffered};

class ManyAtOnceTest : public test::DbTest {
 protected:
  Db OpenWithFaults() {
    Options options = Quiet();
    options.environment = &world_;
    return Open(options);
  }
  // Creates a table that has one block for each of the keys "a" to "z".
  void LeaveATable() {
    Options options = Quiet();
    options.direct_writes = false;
    Db db = Open(options);
    for (char c = 'a'; c <= 'z'; ++c) {
      ASSERT_TRUE(db.Put({&c, 1}, std::string(5000, c), kBuffered).ok());
    }
  }

  // Scans `it` from one end, and returns the keys that it shows before it becomes invalid.
  static std::string KeysOf(Iterator& it, ScanOrder order) {
    const bool forward = order == ScanOrder::kForward;
    std::string keys;
    for (forward ? it.SeekToFirst() : it.SeekToLast(); it.Valid();
         forward ? it.Next() : it.Prev()) {
      keys += it.key();
    }
    return keys;
  }

  FaultEnvironment world_;
};

TEST_F(ManyAtOnceTest, EachBatchSeesThoseBeforeItAndAllShareOneSync) {
  Db db = Open();
  const WriteBatch take = BatchBuilder().RequireAbsent("lock").Put("lock", "a").batch();
  const WriteBatch pass = BatchBuilder().RequireEqual("lock", "a").Put("lock", "b").batch();
  const WriteBatch empty;
  BatchWrite writes[] = {{&take},
                         {&take},
                         {&empty},
                         {nullptr},
                         {&pass, {.applied_index = 7}},
                         {&empty, {.applied_index = 7}}};
  db.WriteMany(writes);
  EXPECT_TRUE(writes[0].result.ok() && writes[2].result.ok() && writes[4].result.ok());
  EXPECT_EQ(CodeOf(writes[1].result), Code::kConflict);
  EXPECT_EQ(CodeOf(writes[3].result), Code::kInvalidArgument);
  EXPECT_EQ(CodeOf(writes[5].result), Code::kInvalidArgument);
  EXPECT_EQ(*db.Get("lock"), "b");
  EXPECT_EQ(db.AppliedIndex(), 7u);
  EXPECT_EQ(db.GetStats().wal_syncs, 1u);

  const WriteBatch put = BatchBuilder().Put("conch", "spiral").batch();
  BatchWrite unsynced[] = {{&take}, {&put, kBuffered}};
  db.WriteMany(unsynced);
  EXPECT_EQ(db.GetStats().wal_syncs, 1u) << "the only one that asked for a sync was refused";
  ASSERT_TRUE(db.Close().ok());
  db.WriteMany(unsynced);
  EXPECT_EQ(CodeOf(unsynced[1].result), Code::kShutDown);
}

TEST_F(ManyAtOnceTest, NoOtherWriterComesBetweenTheBatchesOfACall) {
  Db db = Open();
  const WriteBatch take = BatchBuilder().RequireAbsent("lock").Put("lock", "").batch();
  const WriteBatch release = BatchBuilder().Delete("lock").batch();
  std::vector<std::jthread> threads;
  for (int t = 0; t < 4; ++t) {
    threads.emplace_back([&] {
      for (int i = 0; i < 500; ++i) {
        BatchWrite writes[] = {{&take, i % 50 == 0 ? WriteOptions() : kBuffered},
                               {&release, kBuffered}};
        db.WriteMany(writes);
        ASSERT_TRUE(writes[0].result.ok() && writes[1].result.ok());
      }
    });
  }
}

TEST_F(ManyAtOnceTest, WhatMayHaveReachedTheLogIsNotCalledRefusedForSpace) {
  Db db = OpenWithFaults();
  const WriteBatch put = BatchBuilder().Put("conch", "spiral").batch();
  ASSERT_TRUE(db.Write(put).ok());
  world_.faults().Inject({.ops = {FileOp::kWrite}, .name = ".wal", .code = Code::kNoSpace});
  BatchWrite writes[] = {{&put}, {&put}};
  db.WriteMany(writes);
  EXPECT_EQ(CodeOf(writes[0].result), Code::kIoError);
  world_.faults().Heal();
}

TEST_F(ManyAtOnceTest, AFailureBeforeTheLogAppendIsReportedAsBusy) {
  Db db = OpenWithFaults();
  const WriteBatch put = BatchBuilder().Put("conch", std::string(1u << 20, 'x')).batch();
  for (const char* name : {"RESERVE", ".wal"}) {
    SCOPED_TRACE(name);
    world_.faults().Inject({.ops = {FileOp::kOpen}, .name = name});
    BatchWrite writes[] = {{&put}};
    db.WriteMany(writes);
    EXPECT_EQ(CodeOf(writes[0].result), Code::kBusy);
    EXPECT_EQ(CodeOf(db.Write(put)), Code::kIoError);
    world_.faults().Heal();
    EXPECT_EQ(*db.Get("conch"), std::nullopt);
  }
  EXPECT_TRUE(db.Write(put).ok());
}

// Tries every sequence of three kinds of batch on a full disk, with increasing and with repeated
// applied indexes.
TEST_F(ManyAtOnceTest, TheAppliedIndexNeverPassesABatchThatLackedSpace) {
  Db db = OpenWithFaults();
  ASSERT_TRUE(db.Put("old", "x").ok());
  world_.faults().Inject({.ops = {FileOp::kAllocate}, .name = "RESERVE", .code = Code::kNoSpace});
  const WriteBatch put = BatchBuilder().Put("new", std::string(1u << 20, 'x')).batch();
  const WriteBatch conflict = BatchBuilder().RequireAbsent("old").Delete("old").batch();
  const WriteBatch deletion = BatchBuilder().Delete("absent").batch();
  const WriteBatch empty;
  const WriteBatch* const batches[] = {&put, &conflict, &deletion, &empty};
  for (unsigned choice = 0; choice < 4 * 4 * 4 * 4; ++choice) {
    SCOPED_TRACE(choice);
    const std::uint64_t before = db.AppliedIndex();
    const std::uint64_t first = choice / 64 == 1 ? 0 : before + 1;
    const std::uint64_t third = before + (choice / 64 == 2 ? 2 : 3);
    BatchWrite writes[] = {{batches[choice % 4], {Durability::kBuffered, first}},
                           {batches[choice / 4 % 4], {Durability::kBuffered, before + 2}},
                           {batches[choice / 16 % 4], {Durability::kBuffered, third}}};
    if (choice / 64 == 3) writes[1].options.applied_index = 0;
    db.WriteMany(writes);
    std::uint64_t applied = before;
    bool stopped = false;
    for (const BatchWrite& write : writes) {
      const std::uint64_t index = write.options.applied_index;
      if (index != 0 && stopped) {
        EXPECT_EQ(CodeOf(write.result), Code::kNoSpace);
      } else if (index != 0 && index <= applied) {
        EXPECT_EQ(CodeOf(write.result), Code::kInvalidArgument);
      } else {
        EXPECT_EQ(write.result.ok(), write.batch == &deletion || write.batch == &empty);
      }
      if (write.result.ok()) applied = std::max(applied, index);
      stopped |= index != 0 && !write.result.ok() && write.result.error().code() == Code::kNoSpace;
    }
    ASSERT_EQ(db.AppliedIndex(), applied);
  }
  world_.faults().Heal();
}

TEST_F(ManyAtOnceTest, TheAppliedIndexNeverPassesABatchWhosePreconditionCannotBeRead) {
  LeaveATable();
  Db db = OpenWithFaults();
  world_.faults().Inject({.ops = {FileOp::kOpen, FileOp::kRead}, .name = ".sst"});
  const WriteBatch guarded = BatchBuilder().RequireAbsent("m").Put("m", "").batch();
  const WriteBatch put = BatchBuilder().Put("conch", "spiral").batch();
  BatchWrite writes[] = {{&put, {.applied_index = 1}},
                         {&guarded, {.applied_index = 2}},
                         {&put, {.applied_index = 3}},
                         {&put}};
  db.WriteMany(writes);
  world_.faults().Heal();
  EXPECT_TRUE(writes[0].result.ok() && writes[3].result.ok());
  EXPECT_EQ(CodeOf(writes[1].result), Code::kBusy);
  EXPECT_EQ(CodeOf(writes[2].result), Code::kBusy);
  EXPECT_EQ(db.AppliedIndex(), 1u);
}

TEST_F(ManyAtOnceTest, AnIndexWithoutOperationsIsAppliedOnAFullDisk) {
  Options options = Quiet();
  options.environment = &world_;
  options.log_owner = LogOwner::kCaller;
  options.write_buffer = 128u << 10;
  Db db = Open(options);
  world_.faults().Inject({.ops = {FileOp::kWrite}, .name = ".sst", .code = Code::kNoSpace});
  std::uint64_t index = 1;
  while (db.Put("conch", std::string(200'000, 'x'), {.applied_index = index}).ok()) ++index;
  const Status applied = db.Write(WriteBatch(), {.applied_index = index});
  EXPECT_TRUE(applied.ok()) << applied.ToString();
  EXPECT_EQ(db.AppliedIndex(), index);
  world_.faults().Heal();
}

TEST_F(ManyAtOnceTest, ALookupInMemoryAloneReadsNoFile) {
  LeaveATable();
  Db db = OpenWithFaults();
  ASSERT_TRUE(db.Put("new", "1").ok());
  ASSERT_TRUE(db.Get("a").ok());
  const std::uint64_t reads = world_.faults().Count(FileOp::kRead);
  KeyLookup lookups[] = {{"a"}, {"z"}, {"new"}, {"~absent"}, {""}};
  db.LookupMany(lookups, {.memory_only = true});
  EXPECT_EQ(world_.faults().Count(FileOp::kRead), reads);
  EXPECT_EQ(lookups[0].value->view(), std::string(5000, 'a'));
  EXPECT_EQ(CodeOf(lookups[1].status), Code::kBusy);
  EXPECT_EQ(lookups[2].value->view(), "1");
  EXPECT_TRUE(lookups[3].status.ok() && !lookups[3].value);
  EXPECT_EQ(CodeOf(lookups[4].status), Code::kInvalidArgument);
  db.LookupMany(lookups);
  EXPECT_EQ(lookups[1].value->view(), std::string(5000, 'z'));
  EXPECT_EQ(CodeOf(db.Close()), Code::kBusy) << "the values are pinned";
}

TEST_F(ManyAtOnceTest, AMemoryOnlyIteratorStopsWhereItWouldReadAFile) {
  LeaveATable();
  const Db db = OpenWithFaults();
  const auto file_calls = [&] {
    return world_.faults().Count(FileOp::kOpen) + world_.faults().Count(FileOp::kRead);
  };
  Iterator it = db.NewMemoryOnlyIterator({});
  const auto expect_stop = [&](ScanOrder order, std::string_view keys) {
    const std::uint64_t before = file_calls();
    EXPECT_EQ(KeysOf(it, order), keys);
    EXPECT_EQ(CodeOf(it.status()), Code::kBusy);
    EXPECT_EQ(file_calls(), before);
  };
  expect_stop(ScanOrder::kForward, "");  // the table is not open yet

  Iterator ordinary = db.NewIterator();
  for (const char* key : {"a", "b", "y", "z"}) ordinary.Seek(key);
  expect_stop(ScanOrder::kForward, "ab");
  // A reverse scan shows a key only after it has seen the entry before that key.
  expect_stop(ScanOrder::kReverse, "z");

  const std::string all = KeysOf(ordinary, ScanOrder::kForward);
  EXPECT_EQ(all.size(), 26u);
  EXPECT_EQ(KeysOf(it, ScanOrder::kForward), all);
  EXPECT_TRUE(it.status().ok());
}

TEST_F(ManyAtOnceTest, AMemoryOnlyIteratorIgnoresTablesOutsideItsBounds) {
  LeaveATable();
  Db db = OpenWithFaults();
  ASSERT_TRUE(db.Put("~", "1").ok());
  Iterator it = db.NewMemoryOnlyIterator({.lower = "|"});
  EXPECT_EQ(KeysOf(it, ScanOrder::kReverse), "~");
  EXPECT_TRUE(it.status().ok());
}

TEST_F(ManyAtOnceTest, ABoundedLookupLoadsNoMoreThanItsLimit) {
  LeaveATable();
  const Db db = Open();
  KeyLookup lookups[] = {{"a"}, {"m"}, {"z"}};
  EXPECT_EQ(db.LookupBounded(lookups, {.fill_cache = false}, 4000, 0), 0u);
  EXPECT_EQ(CodeOf(lookups[0].status), Code::kBusy);
  EXPECT_NEAR(db.LookupBounded(lookups, {.fill_cache = false}, 12'000, 0), 11'000, 1000);
  EXPECT_TRUE(lookups[0].value && lookups[1].value);
  EXPECT_EQ(CodeOf(lookups[2].status), Code::kBusy);
}

TEST_F(ManyAtOnceTest, ThePageCacheCountsAsMemory) {
  LeaveATable();
  const Db db = Open();
  ASSERT_TRUE(db.Get("a").ok());
  KeyLookup lookups[] = {{"z"}};
  db.LookupMany(lookups, {.memory_only = true});
  ASSERT_TRUE(lookups[0].status.ok()) << lookups[0].status.ToString();
  EXPECT_EQ(lookups[0].value->view(), std::string(5000, 'z'));
  KeyLookup batch[] = {{"u"}, {"v"}, {"vv"}, {"w"}};
  db.LookupMany(batch, {.memory_only = true});
  for (const KeyLookup& lookup : batch) {
    ASSERT_TRUE(lookup.status.ok()) << lookup.status.ToString();
    EXPECT_EQ(lookup.value ? lookup.value->view() : "",
              lookup.key == "vv" ? "" : std::string(5000, lookup.key[0]));
  }
  Iterator it = db.NewMemoryOnlyIterator({.lower = "k", .upper = "p"});
  EXPECT_EQ(KeysOf(it, ScanOrder::kForward), "klmno");
}

TEST_F(ManyAtOnceTest, ADamagedBlockFailsItsOwnKeyAlone) {
  LeaveATable();
  for (const auto& entry : std::filesystem::directory_iterator(directory_)) {
    if (entry.path().extension() != ".sst") continue;
    std::fstream file(entry.path(), std::ios::in | std::ios::out | std::ios::binary);
    const std::string bytes(std::istreambuf_iterator<char>(file), {});
    file.seekp(static_cast<std::streamoff>(bytes.find("mmmmmmmm") + 100)).put('!');
  }
  const Db db = Open();
  for (const char* table : {"closed", "open"}) {
    SCOPED_TRACE(table);
    KeyLookup lookups[] = {{"a"}, {"m"}, {"z"}};
    db.LookupMany(lookups);
    EXPECT_EQ(CodeOf(lookups[1].status), Code::kCorruption);
    EXPECT_TRUE(lookups[0].value && lookups[2].value);
  }
  KeyLookup lookups[] = {{"m"}, {"s"}};
  db.LookupMany(lookups, {.memory_only = true});
  EXPECT_EQ(CodeOf(lookups[0].status), Code::kBusy) << "only a lookup that may wait names damage";
  EXPECT_TRUE(lookups[1].value);
}

}  // namespace
}  // namespace beachdb::many_at_once_test
