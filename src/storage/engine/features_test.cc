// Tests that the feature bit for TTLs in milliseconds is set in exactly the files that may hold
// such a TTL.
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
using Magics = std::set<std::string>;

class FeaturesTest : public test::DbTest {
 protected:
  // Returns the magic strings of the files in `directory` whose header has the feature bit.
  static Magics Marked(const std::string& directory) {
    Magics marked;
    for (const auto& entry : std::filesystem::directory_iterator(directory)) {
      std::string bytes(kFileHeaderSize, '\0');
      std::ifstream(entry.path(), std::ios::binary).read(bytes.data(), kFileHeaderSize);
      const std::string magic = bytes.substr(0, 8);
      const auto header = DecodeFileHeader(bytes, magic);
      if (header.ok() && header->incompatible_features == kFeatureMillisecondTtl)
        marked.insert(magic);
    }
    return marked;
  }

  const WriteBatch expiring_ = BatchBuilder().PutExpiringMs("tide", "low", kFarFutureMs).batch();
};

TEST_F(FeaturesTest, ADatabaseWithoutMillisecondTtlsKeepsItsFormat) {
  Db db = Open();
  WriteBatch batch = expiring_;
  batch.Clear();
  ASSERT_TRUE(batch.PutExpiring("seconds", "", kFarFutureMs).ok());
  ASSERT_TRUE(batch.PutExpiringMs("never", "", 0).ok());
  ASSERT_TRUE(db.Write(batch).ok());
  ASSERT_TRUE(db.Flush().ok());
  EXPECT_EQ(Marked(directory_), Magics());
}

TEST_F(FeaturesTest, EveryWayToWriteSuchATtlMarksTheManifestAndTheLog) {
  const std::function<Status(Db&)> ways[] = {
      [&](Db& db) { return db.PutExpiringMs("tide", "low", kFarFutureMs); },
      [&](Db& db) { return db.Write(*WriteBatch::FromBytes(std::string(expiring_.bytes()))); },
      [&](Db& db) { return BatchBuilder().Append(expiring_).RequireAbsent("tide").WriteTo(db); },
      [&](Db& db) {
        BatchWrite write{&expiring_};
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
    EXPECT_EQ(Marked(directory_), Magics({"BEACHMAN", "BEACHWAL"}));
    EXPECT_EQ(*db.Get("tide"), "low");
  }
}

TEST_F(FeaturesTest, TablesCheckpointsAndLaterLogsHaveTheBit) {
  // With the larger value, the table's header is written to disk before the builder sees the TTL.
  for (const std::size_t size : {10u, 3u << 20}) {
    std::filesystem::remove_all(directory_);
    {
      Db db = Open();
      ASSERT_TRUE(db.Write(expiring_).ok());
      ASSERT_TRUE(db.Put("rock", std::string(size, 'x')).ok());
      ASSERT_TRUE(db.Checkpoint(directory_ + "/copy").ok());
      EXPECT_EQ(Marked(directory_ + "/copy"), Magics({"BEACHMAN", "BEACHSST"}));
      EXPECT_TRUE(db.Verify()->problems.empty());
    }
    Db db = Open();
    ASSERT_TRUE(db.Write(expiring_).ok());
    EXPECT_EQ(Marked(directory_), Magics({"BEACHMAN", "BEACHSST", "BEACHWAL"}));
  }
}

TEST_F(FeaturesTest, TheWriteFailsUntilTheManifestHasTheBit) {
  FaultEnvironment world;
  Options options = Quiet();
  options.environment = &world;
  Db db = Open(options);
  world.faults().Inject({.ops = {FileOp::kOpen}, .name = "MANIFEST", .code = Code::kNoSpace});
  EXPECT_EQ(CodeOf(db.Write(expiring_)), Code::kNoSpace);
  EXPECT_TRUE(db.Delete("rock").ok());
  EXPECT_EQ(Marked(directory_), Magics());
  world.faults().Heal();
  ASSERT_TRUE(db.Write(expiring_).ok());
  EXPECT_EQ(Marked(directory_), Magics({"BEACHMAN", "BEACHWAL"}));
}

}  // namespace
}  // namespace beachdb::features_test
