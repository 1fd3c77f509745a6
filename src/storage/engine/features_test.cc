// Tests that the feature bits for TTLs in milliseconds and for marked puts are set in exactly the
// files that may hold such entries.
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <functional>
#include <set>
#include <string>
#include <string_view>

#include <gtest/gtest.h>

#include "engine/db_test_util.h"
#include "format/file_header.h"
#include "sim/fault_environment.h"

namespace beachdb::features_test {
namespace {

constexpr std::uint64_t kFarFutureMs = std::uint64_t{1} << 50;
constexpr std::uint32_t kReceiptBits = kFeatureMarkedPut | kFeatureExtendedPut | kFeatureReceiptPut;
using Magics = std::set<std::string>;

// Returns a batch that sets "tide" to "low", and needs only the feature bit `feature`.
WriteBatch BatchThatNeeds(std::uint32_t feature) {
  if (feature == kFeatureMarkedPut) return BatchBuilder().PutMarked("tide", "low", 0).batch();
  if (feature == (kFeatureMarkedPut | kFeatureExtendedPut))
    return BatchBuilder()
        .PutMarked("tide", "low", 0)
        .PutMarked("wave", "\x80", 0)
        .PutMarked("wind", "\xbf", 0)
        .batch();
  if (feature == kReceiptBits)
    return BatchBuilder().PutMarked("tide", "low", 0).PutMarked("wave", "\xc0", 0).batch();
  if (feature == (kReceiptBits | kFeatureUsersPut))
    return BatchBuilder().PutMarked("tide", "low", 0).PutMarked("wave", "\xe0", 0).batch();
  return BatchBuilder().PutExpiringMs("tide", "low", kFarFutureMs).batch();
}

class FeaturesTest : public test::DbTest, public testing::WithParamInterface<std::uint32_t> {
 protected:
  // Returns the magic strings of the files in `directory` whose header has exactly `features`.
  static Magics Flagged(const std::string& directory, std::uint32_t features = GetParam()) {
    Magics flagged;
    for (const auto& entry : std::filesystem::directory_iterator(directory)) {
      std::string bytes(kFileHeaderSize, '\0');
      std::ifstream(entry.path(), std::ios::binary).read(bytes.data(), kFileHeaderSize);
      const std::string magic = bytes.substr(0, 8);
      const auto header = DecodeFileHeader(bytes, magic);
      if (header.ok() && header->incompatible_features == features) flagged.insert(magic);
    }
    return flagged;
  }

  const WriteBatch batch_ = BatchThatNeeds(GetParam());
};

TEST_P(FeaturesTest, ADatabaseWithoutSuchEntriesKeepsItsFormat) {
  Db db = Open();
  WriteBatch batch = batch_;
  batch.Clear();
  ASSERT_TRUE(batch.PutExpiring("seconds", "", kFarFutureMs).ok());
  ASSERT_TRUE(batch.PutExpiringMs("never", "", 0).ok());
  ASSERT_TRUE(db.Write(batch).ok());
  ASSERT_TRUE(db.Flush().ok());
  EXPECT_EQ(Flagged(directory_), Magics());
}

TEST_P(FeaturesTest, EveryWayToWriteSuchAnEntrySetsTheBitInTheManifestAndTheLog) {
  const std::function<Status(Db&)> ways[] = {
      [&](Db& db) { return db.Write(batch_); },
      [&](Db& db) { return db.Write(*WriteBatch::FromBytes(std::string(batch_.bytes()))); },
      [&](Db& db) { return BatchBuilder().Append(batch_).RequireAbsent("tide").WriteTo(db); },
      [&](Db& db) {
        BatchWrite write{&batch_};
        db.WriteMany({&write, 1});
        return write.result;
      }};
  for (const auto& write : ways) {
    std::filesystem::remove_all(directory_);
    Db db = Open();
    ASSERT_TRUE(db.Put("rock", "1").ok());
    ASSERT_TRUE(db.Flush().ok());
    ASSERT_TRUE(db.Put("rock", "2").ok());  // leaves an active and a prepared log without the bit
    ASSERT_TRUE(write(db).ok());
    EXPECT_EQ(Flagged(directory_), Magics({"BEACHMAN", "BEACHWAL"}));
    EXPECT_EQ(*db.Get("tide"), "low");
  }
}

TEST_P(FeaturesTest, TablesCheckpointsAndLaterLogsHaveTheBit) {
  // With many values, the table's header is written to disk before the builder sees the entry.
  for (const int values : {1, 1600}) {
    std::filesystem::remove_all(directory_);
    {
      Db db = Open();
      ASSERT_TRUE(db.Write(batch_).ok());
      BatchBuilder rocks;
      for (int i = 0; i < values; ++i)
        rocks.Put("rock" + std::to_string(i), std::string(2000, 'x'));
      ASSERT_TRUE(rocks.WriteTo(db).ok());
      ASSERT_TRUE(db.Checkpoint(directory_ + "/copy").ok());
      EXPECT_EQ(Flagged(directory_ + "/copy"), Magics({"BEACHMAN", "BEACHSST"}));
      EXPECT_TRUE(db.Verify()->problems.empty());
    }
    Db db = Open();
    ASSERT_TRUE(db.Write(batch_).ok());
    EXPECT_EQ(Flagged(directory_), Magics({"BEACHMAN", "BEACHSST", "BEACHWAL"}));
  }
}

TEST_P(FeaturesTest, TheWriteFailsUntilTheManifestHasTheBit) {
  FaultEnvironment world;
  Options options = Quiet();
  options.environment = &world;
  Db db = Open(options);
  world.faults().Inject({.ops = {FileOp::kOpen}, .name = "MANIFEST", .code = Code::kNoSpace});
  EXPECT_EQ(CodeOf(db.Write(batch_)), Code::kNoSpace);
  EXPECT_TRUE(db.Delete("rock").ok());
  EXPECT_EQ(Flagged(directory_), Magics());
  world.faults().Heal();
  ASSERT_TRUE(db.Write(batch_).ok());
  EXPECT_EQ(Flagged(directory_), Magics({"BEACHMAN", "BEACHWAL"}));
}

TEST_P(FeaturesTest, OnAFullDiskOnlyABatchThatCountsAsADeletionSetsTheBit) {
  FaultEnvironment world;
  Options options = Quiet();
  options.environment = &world;
  Db db = Open(options);
  ASSERT_TRUE(db.Put("rock", "1").ok() && db.Flush().ok());
  world.faults().Inject({.ops = {FileOp::kAllocate}, .name = "RESERVE", .code = Code::kNoSpace});
  ASSERT_TRUE(db.Delete("rock").ok());

  WriteBatch batch = batch_;
  batch.CountAsDeletion();
  ASSERT_TRUE(batch.RequireAbsent("rock").ok());
  WriteBatch cleared = batch;
  cleared.Clear();
  ASSERT_TRUE(cleared.Append(batch).ok());
  EXPECT_EQ(CodeOf(db.Write(cleared)), Code::kNoSpace);
  EXPECT_EQ(Flagged(directory_), Magics());
  ASSERT_EQ(db.Write(batch).ToString(), "ok");
  EXPECT_EQ(*db.Get("tide"), "low");
  EXPECT_TRUE(Flagged(directory_).contains("BEACHMAN"));
}

TEST_P(FeaturesTest, TheSecondBitIsAddedToTheFirst) {
  const std::uint32_t both = kFeatureMillisecondTtl | kFeatureMarkedPut | GetParam();
  const WriteBatch other = BatchThatNeeds(both & ~GetParam());
  for (const bool in_one_batch : {false, true}) {
    std::filesystem::remove_all(directory_);
    Db db = Open();
    ASSERT_TRUE(db.Write(batch_).ok());
    BatchBuilder second;
    if (in_one_batch) second.Append(batch_);
    ASSERT_TRUE(second.Append(other).WriteTo(db).ok());
    EXPECT_EQ(Flagged(directory_, both), Magics({"BEACHMAN", "BEACHWAL"}));
  }
}

INSTANTIATE_TEST_SUITE_P(Bits, FeaturesTest,
                         testing::Values(kFeatureMillisecondTtl, kFeatureMarkedPut,
                                         kFeatureMarkedPut | kFeatureExtendedPut, kReceiptBits,
                                         kReceiptBits | kFeatureUsersPut));

}  // namespace
}  // namespace beachdb::features_test
