#include "raft_store/applied_state.h"

#include <optional>
#include <string>

#include <gmock/gmock.h>

#include "base/strings.h"
#include "sim/sim_disk.h"
#include "tests/support/test_world.h"

namespace beachdb::cluster::applied_state_test {
namespace {

class AppliedStateTest : public ::testing::Test {
 protected:
  static LogEntry Put(std::uint64_t index, std::uint64_t time_ms, std::string_view value) {
    return {index, 2, EntryKind::kData,
            EncodeEntry(
                {.time_ms = time_ms, .batch = BatchBuilder().Put("key", value).batch().bytes()})};
  }
  void ExpectStored(LogPosition position, std::uint64_t time_ms, const Membership& members) {
    for (const AppliedState& state : {state_, *ReadAppliedState(db_)}) {
      EXPECT_EQ(state.cluster, 7u);
      EXPECT_EQ(state.position, position);
      EXPECT_EQ(state.time_ms, time_ms);
      EXPECT_EQ(state.members, members);
    }
  }

  SimDisk disk_;
  TestWorld world_{disk_};
  Db db_ = *Db::Open("/db", [this] {
    Options options;
    options.environment = &world_;
    options.log_owner = LogOwner::kCaller;
    return options;
  }());
  const Membership one_{{{9, true, {"p:1", "c:2"}}}};
  AppliedState state_{7, {1, 1}, 100, one_};
};

TEST_F(AppliedStateTest, AStandaloneDatabaseHasNoClusterUntilAStateIsWritten) {
  EXPECT_EQ(ReadAppliedState(db_)->cluster, 0u);
  ASSERT_TRUE(WriteAppliedState(db_, state_).ok());
  ExpectStored({1, 1}, 100, one_);
  const std::string key = std::string(kStatePrefix) + "progress";
  EXPECT_EQ(HexEncode(**db_.Get(key)), "01070164");
  ASSERT_TRUE(BatchBuilder().Delete(key).WriteTo(db_, {.applied_index = 2}).ok());
  EXPECT_EQ(ReadAppliedState(db_).error().code(), Code::kCorruption);
}

TEST_F(AppliedStateTest, EntriesApplyInOrderAndTimeNeverDecreases) {
  ASSERT_TRUE(WriteAppliedState(db_, state_).ok());
  Membership two = one_;
  two.members.push_back({10, false, {"p:3", "c:4"}});
  const LogEntry entries[] = {Put(2, 300, "old"),
                              {3, 2, EntryKind::kMembers, EncodeMembers(two)},
                              Put(4, 200, "new"),
                              {5, 3, EntryKind::kData, std::make_shared<const std::string>()}};
  ASSERT_TRUE(ApplyEntries(db_, entries, state_).ok());
  EXPECT_EQ(*db_.Get("key"), "new");
  ExpectStored({5, 3}, 300, two);
}

TEST_F(AppliedStateTest, AnUnreadableEntryChangesNothing) {
  ASSERT_TRUE(WriteAppliedState(db_, state_).ok());
  const LogEntry entries[] = {Put(2, 300, "value"),
                              {3, 2, EntryKind::kData, EncodeEntry({.batch = "no batch"})}};
  EXPECT_THAT(ApplyEntries(db_, entries, state_).ToString(), ::testing::HasSubstr("entry 3: "));
  EXPECT_EQ(*db_.Get("key"), std::nullopt);
  ExpectStored({1, 1}, 100, one_);
}

}  // namespace
}  // namespace beachdb::cluster::applied_state_test
