#include "tools/dump/raft_dump.h"

#include <string>

#include <gmock/gmock.h>

#include "beachdb/write_batch.h"
#include "raft_store/raft_log.h"
#include "raft_store/vote_file.h"
#include "sim/sim_disk.h"
#include "tests/support/test_world.h"

namespace beachdb::tools::raft_dump_test {
namespace {

using ::testing::ContainsRegex;
using ::testing::HasSubstr;

class RaftDumpTest : public ::testing::Test {
 protected:
  void SetUp() override {
    TestWorld world(disk_);
    const auto log = cluster::RaftLog::Open(world, "/node/raft", {7, 1}, {.file_bytes = 4096});
    (*log)->Append(
        {1, 2, cluster::EntryKind::kMembers, cluster::EncodeMembers({{{9, true, {"p:1", "c:2"}}}})},
        0);
    BatchBuilder batch;
    batch.Put("conch", "pink").DeleteRange("a", "b");
    (*log)->Append(
        {2, 2, cluster::EntryKind::kData,
         cluster::EncodeEntry({.messages = {{"news", "hello"}}, .batch = batch.batch().bytes()})},
        1);
    ASSERT_TRUE((*log)->Sync().ok());
    ASSERT_TRUE((*cluster::VoteFile::Open(disk_, "/node/raft", {7, 1}))->Store({2, 9}).ok());
  }

  std::string Dump(const std::string& path, std::uint64_t problems) {
    std::string text;
    const std::uint64_t events = disk_.event_count();
    const auto found = DumpRaftDirectory(
        disk_, path, [&](const DumpLine& line) { text += line.ToText(64) + "\n"; });
    EXPECT_EQ(*found, problems) << text;
    EXPECT_EQ(disk_.event_count(), events) << "a dump must not write";
    return text;
  }

  SimDisk disk_;
};

TEST_F(RaftDumpTest, PrintsTheVoteAndTheDecodedEntries) {
  const std::string text = Dump("/node", 0);
  EXPECT_EQ(Dump("/node/raft/", 0), text);
  EXPECT_THAT(text, HasSubstr("state current  sequence 2  term 2  node 0000000000000009"));
  EXPECT_THAT(text, HasSubstr("role voter  peer \"p:1\""));
  EXPECT_THAT(text, HasSubstr("channel \"news\"  text \"hello\""));
  EXPECT_THAT(text, HasSubstr("key \"conch\"  value \"pink\""));
  EXPECT_THAT(text, HasSubstr("key \"a\"  end \"b\""));
  EXPECT_THAT(text, HasSubstr("last index 2  last term 2  commit 1"));
}

TEST_F(RaftDumpTest, PrintsTheEntriesOfSharding) {
  {
    TestWorld world(disk_);
    const auto log = cluster::RaftLog::Open(world, "/node/raft", {7, 1}, {.file_bytes = 4096});
    const cluster::Layout layout{"hwwwwwwwwwwwwwww"};
    const cluster::Membership root{
        {{9, true, {}}}, 2, 0, cluster::ShardingSettings{.layout = layout, .banned = {10}}};
    const cluster::Membership shard{{{9, true, {}, 3}}, 2, 4};
    (*log)->Append({3, 2, cluster::EntryKind::kMembers, cluster::EncodeMembers(root)}, 1);
    (*log)->Append({4, 2, cluster::EntryKind::kMembers, cluster::EncodeMembers(shard)}, 1);
    const cluster::Payload seal = cluster::EncodeEntry({.seal = cluster::Seal{layout, 2, 3}});
    (*log)->Append({5, 2, cluster::EntryKind::kData, seal}, 1);
    ASSERT_TRUE((*log)->Sync().ok());
  }
  const std::string text = Dump("/node", 0);
  EXPECT_THAT(text, HasSubstr("layout hwwwwwwwwwwwwwww  replicas 3  balances 1"));
  EXPECT_THAT(text, ContainsRegex("banned +id 000000000000000a"));
  EXPECT_THAT(text, HasSubstr("generation 3  revision 4"));
  EXPECT_THAT(text, HasSubstr("lower 2  upper 3"));
}

TEST_F(RaftDumpTest, ContinuesAfterDamage) {
  std::string bytes = disk_.Contents("/node/raft/000001.raft");
  bytes[188] ^= 1;
  disk_.SetContents("/node/raft/000001.raft", bytes);
  const std::string text = Dump("/node", 1);
  EXPECT_THAT(text, ContainsRegex("index 1 [^\n]*checksum mismatch"));
  EXPECT_THAT(text, HasSubstr("key \"conch\""));
  EXPECT_THAT(text, HasSubstr("000001.raft at offset 128: the record after entry 0 is damaged"));
}

TEST_F(RaftDumpTest, RefusesADirectoryWithoutALog) {
  EXPECT_EQ(DumpRaftDirectory(disk_, "/", [](const DumpLine&) {}).error().code(),
            Code::kInvalidArgument);
}

}  // namespace
}  // namespace beachdb::tools::raft_dump_test
