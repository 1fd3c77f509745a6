// Tests which values move to value tables, and how reads find them there.
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "format/file_header.h"
#include "tests/support/value_db.h"

namespace beachdb::value_tables_test {
namespace {

class ValueTablesTest : public testing::Test, protected ValueDb {
 protected:
  // Returns the feature bits of all files together.
  std::uint32_t Features() {
    std::uint32_t features = 0;
    const auto names = disk.List(kDirectory);
    for (const std::string& name : *names) {
      std::string bytes(kFileHeaderSize, '\0');
      const auto file = disk.Open(JoinPath(kDirectory, name), OpenMode::kRead, IoMode::kBuffered);
      EXPECT_TRUE((*file)->ReadAt(0, bytes).ok());
      const auto header = DecodeFileHeader(bytes, bytes.substr(0, 8));
      if (header.ok()) features |= header->incompatible_features;
    }
    return features;
  }
  void BreakReadsOf(std::uint64_t table) {
    fs.Inject({.ops = {FileOp::kRead}, .name = TableName(table)});
  }
};

TEST_F(ValueTablesTest, ADatabaseOfSmallValuesKeepsItsFormat) {
  for (int i = 0; i < 20; ++i) Put(i, 2047);
  Succeed(db->CompactRange());
  EXPECT_EQ(values().bytes_separated, 0u);
  EXPECT_EQ(Features(), 0u);
  for (int i = 0; i < 2; ++i) Put(i, 2048);
  Succeed(db->Flush());
  EXPECT_GT(values().live_bytes, 0u);
  EXPECT_EQ(Features(), kFeatureValueTables);
}

TEST_F(ValueTablesTest, MarkedPutsAndValuesOfLongKeysStayInTheLevels) {
  WriteBatch batch;
  Succeed(batch.PutMarked("marked", NewValue(3200), 0));
  Succeed(batch.Put(std::string(201, 'k'), NewValue(3200)));
  Succeed(batch.Put(std::string(200, 'k'), NewValue(3200)));
  Succeed(db->Write(batch));
  Succeed(db->Flush());
  ASSERT_EQ(values().tables.size(), 1u);
  EXPECT_EQ(values().tables[0].smallest_key, std::string(200, 'k'));
  EXPECT_EQ(values().live_bytes, 3200u);
}

TEST_F(ValueTablesTest, AFewLargeValuesCreateNoValueTable) {
  options.table_size = 32 * 4 * kLarge;
  Open();
  Fill(0, 4);
  EXPECT_EQ(values().bytes_separated, 0u);
  Fill(4, 9);
  EXPECT_EQ(values().live_bytes, 5 * kLarge);
}

TEST_F(ValueTablesTest, CompactionsConvertADatabaseThatHasItsValuesInTheLevels) {
  options.block_size = 4 * kLarge;  // keeps the values in the levels, as older releases do
  Open();
  Fill(0, 40);
  Succeed(db->CompactRange());
  options.block_size = 4096;
  Open();
  Wait(15);
  EXPECT_EQ(Features(), 0u) << "opening must not rewrite anything";
  for (int i = 0; i < 40; i += 5) Put(i, 10);
  Succeed(db->CompactRange());
  EXPECT_EQ(values().live_bytes, 32 * kLarge);
  ExpectIntact();
}

TEST_F(ValueTablesTest, ACompactionReadsNoSeparatedValue) {
  Fill(0, 10);
  Open();  // empties the block cache
  const ValueStats before = values();
  BreakReadsOf(before.tables[0].number);
  for (const int i : {-1, 10}) Put(i, 10);
  Succeed(db->CompactRange());
  EXPECT_EQ(values().bytes_separated, before.bytes_separated);
  fs.Heal();
  ExpectIntact();
}

TEST_F(ValueTablesTest, AnUnreadableValueFailsOnlyTheReadsThatNeedIt) {
  Put(0, 10);
  Put(1, kLarge, /*expires_at=*/200);
  Open();  // flushes the values, and empties the block cache
  BreakReadsOf(values().tables[0].number);
  EXPECT_FALSE(db->Get(Key(1)).ok());
  const std::string keys[] = {Key(0), Key(1)};
  KeyLookup lookups[] = {{keys[0]}, {keys[1]}};
  db->LookupMany(lookups);
  EXPECT_TRUE(lookups[0].status.ok() && lookups[0].value.has_value());
  EXPECT_FALSE(lookups[1].status.ok() || lookups[1].value.has_value());

  Iterator it = db->NewIterator();
  it.SeekToLast();
  EXPECT_FALSE(it.Valid() || it.status().ok());
  Iterator only_keys = db->NewIterator();
  only_keys.SkipValues();
  only_keys.SeekToLast();
  ASSERT_TRUE(only_keys.Valid());
  EXPECT_EQ(only_keys.key(), Key(1));
  EXPECT_EQ(only_keys.expires_at(), 200u);

  WriteBatch absent;
  Succeed(absent.RequireAbsent(Key(1)));
  EXPECT_EQ(db->Write(absent).error().code(), Code::kConflict);
}

TEST_F(ValueTablesTest, ALookupOfKeysDescribesValuesWithoutReadingThem) {
  Put(0, 10);
  Put(1, kLarge);
  Put(2, kLarge + 1, /*expires_at=*/200);
  Put(3, kLarge, /*expires_at=*/150);
  Put(4, kLarge);
  Succeed(BatchBuilder().PutMarked(Key(5), NewValue(kLarge), 0).WriteTo(*db));
  Open();
  DeleteRange(4, 5);
  Put(6, kLarge);
  now = 150;
  BreakReadsOf(values().tables[0].number);
  const std::uint64_t sizes[] = {10, kLarge, kLarge + 1, 0, 0, kLarge, kLarge, 0};
  std::vector<std::string> keys(std::size(sizes));
  std::vector<KeyLookup> lookups(keys.size());
  for (std::size_t i = 0; i < keys.size(); ++i) lookups[i].key = keys[i] = Key(static_cast<int>(i));
  // A single key takes another path than a batch.
  for (const std::size_t batch : {lookups.size(), std::size_t{1}}) {
    for (std::size_t i = 0; i < lookups.size(); i += batch) db->LookupKeys({&lookups[i], batch});
    for (std::size_t i = 0; i < lookups.size(); ++i) {
      SCOPED_TRACE(i);
      Succeed(lookups[i].status);
      EXPECT_EQ(lookups[i].value.has_value(), sizes[i] != 0);
      EXPECT_EQ(lookups[i].value_size(), sizes[i]);
      EXPECT_EQ(lookups[i].expires_at_ms, i == 2 ? 200'000u : 0u);
      EXPECT_EQ(lookups[i].marked(), i == 5);
    }
    EXPECT_EQ(lookups[5].value->view().size(), kLarge);
  }
  lookups.clear();
  Succeed(db->Close());
}

TEST_F(ValueTablesTest, LookupsReportTheExpiryTimeAndRespectTheirLimits) {
  Succeed(db->Write(BatchBuilder().PutExpiringMs("tide", NewValue(kLarge), 200'500).batch()));
  Open();
  KeyLookup lookup[] = {{"tide"}};
  EXPECT_LE(db->LookupBounded(lookup, {}, kLarge - 1, 0), kLarge - 1);
  ASSERT_FALSE(lookup[0].status.ok());
  EXPECT_EQ(lookup[0].status.error().code(), Code::kBusy);
  for (const bool memory_only : {false, true}) {
    db->LookupMany(lookup, {.memory_only = memory_only});
    ASSERT_TRUE(lookup[0].value.has_value()) << lookup[0].status.ToString();
    EXPECT_EQ(lookup[0].value->view().size(), kLarge);
    EXPECT_EQ(lookup[0].expires_at_ms, 200'500u);
  }
  db->LookupBounded(lookup, {}, UINT64_MAX, 200'500);
  EXPECT_FALSE(lookup[0].value.has_value());
}

TEST_F(ValueTablesTest, ExplainListsTheValueTableLastAndHistoryReportsTheValuesSize) {
  Put(0, kLarge, /*expires_at=*/200);
  Succeed(db->Flush());
  const GetExplanation get = *db->Explain(Key(0));
  EXPECT_TRUE(get.value == model[Key(0)]);
  EXPECT_EQ(get.answer, Finding::kValue);
  EXPECT_EQ(get.seqno, 1u);
  ASSERT_EQ(get.levels.size(), 2u);
  EXPECT_EQ(get.levels[1].level, kExplainedValueTables);
  EXPECT_EQ(get.levels[1].tables[0].number, values().tables[0].number);
  EXPECT_NE(get.ToString().find("value tables, 1 file"), std::string::npos) << get.ToString();

  const ScanExplanation scan = *db->ExplainScan({}, ScanOrder::kForward);
  EXPECT_NE(scan.ToString().find("value tables, 1 file, entered 1 time:"), std::string::npos)
      << scan.ToString();
  const ExplainedRun& run = scan.runs.back();
  EXPECT_EQ(run.level, kExplainedValueTables);
  EXPECT_EQ(run.blocks_cached + run.blocks_read, 1u);

  const std::vector<KeyVersion> versions = *db->History(Key(0));
  ASSERT_EQ(versions.size(), 1u);
  EXPECT_EQ(versions[0].kind, VersionKind::kPutExpiring);
  EXPECT_EQ(versions[0].value_bytes, kLarge);
  EXPECT_EQ(versions[0].expires_at, 200u);
}

TEST_F(ValueTablesTest, AScanReadsAheadEvenIfItSkipsTheFirstValueOfATable) {
  Fill(0, 12);
  const std::string second = Key(1);
  const ExplainedRun run =
      db->ExplainScan({.fill_cache = false, .lower = second}, ScanOrder::kForward)->runs.back();
  EXPECT_EQ(run.blocks_read, 11u);
  EXPECT_LT(run.reads, run.blocks_read);
}

TEST_F(ValueTablesTest, TablesThatBelongToValueTablesCannotBeIngested) {
  Fill(0, 2);
  for (const std::uint64_t number : LiveTables(*db)) {
    Succeed(disk.Link(JoinPath(kDirectory, TableName(number)), "/" + TableName(number)));
    const std::vector<std::string> paths{"/" + TableName(number)};
    const Status ingested = db->Ingest(paths, IngestMode::kCopy);
    ASSERT_FALSE(ingested.ok());
    EXPECT_EQ(ingested.error().code(), Code::kInvalidArgument) << ingested.ToString();
  }
}

// Fails each call that matches `fault` in turn, in a new database each time. The directory is
// checked before the database is reopened, because recovery removes leaked tables.
void FailEachCall(Fault fault, void (*prepare)(ValueDb&)) {
  for (fault.times = 1; !testing::Test::HasFailure(); ++fault.skip) {
    SCOPED_TRACE(testing::Message() << FileOpName(fault.ops[0]) << " number " << fault.skip);
    ValueDb subject;
    // The first value table starts a new MANIFEST. If that sync fails, the database becomes
    // read-only and keeps the new tables on purpose, so it must happen before the fault.
    subject.Fill(100, 102);
    prepare(subject);
    ValueDb::Succeed(subject.db->SyncWal());
    const ValueStats before = subject.values();
    subject.fs.Inject(fault);
    const Status compacted = subject.db->CompactRange();
    subject.fs.Heal();
    subject.ExpectIntact();
    if (subject.fs.FaultCount() == 0) {
      ValueDb::Succeed(compacted);
      EXPECT_GT(fault.skip, 0u) << "no call matches the fault";
      const ValueStats after = subject.values();
      EXPECT_GT(after.bytes_separated + after.bytes_copied,
                before.bytes_separated + before.bytes_copied)
          << "the job must write a value table";
      return;
    }
    subject.Open();
    subject.ExpectIntact();
  }
}

void ExpectNoFailureToLeakATable(void (*prepare)(ValueDb&)) {
  for (const Code code : {Code::kIoError, Code::kNoSpace}) {
    for (const FileOp op : {FileOp::kOpen, FileOp::kWrite, FileOp::kSync})
      FailEachCall({.ops = {op}, .name = ".sst", .code = code}, prepare);
    FailEachCall({.ops = {FileOp::kSyncDirectory}, .code = code}, prepare);
  }
}

TEST(ValueTableFaultsTest, AFailedFlushLeaksNoTable) {
  ExpectNoFailureToLeakATable([](ValueDb& subject) {
    for (int i = 0; i < 30; ++i) subject.Put(i);
  });
}

TEST(ValueTableFaultsTest, AFailedCompactionLeaksNoTable) {
  ExpectNoFailureToLeakATable([](ValueDb& subject) {
    subject.Load(0, 30);
    for (const int i : {1, 28}) subject.Put(i, 10);
    ValueDb::Succeed(subject.db->Flush());
  });
}

TEST(ValueTableFaultsTest, AFailedCollectionLeaksNoTable) {
  ExpectNoFailureToLeakATable([](ValueDb& subject) {
    subject.Fill(0, 30);
    for (const int i : {1, 28}) subject.Delete(i);
  });
}

}  // namespace
}  // namespace beachdb::value_tables_test
