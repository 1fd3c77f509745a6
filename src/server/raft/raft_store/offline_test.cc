#include "raft_store/offline.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/coding.h"
#include "base/failpoint.h"
#include "base/try.h"
#include "format/member_files.h"
#include "format/text_line.h"
#include "raft_store/clock_file.h"
#include "raft_store/missing_files.h"
#include "raft_store/offline_shards.h"
#include "raft_store/raft_log.h"
#include "raft_store/replica_directory.h"
#include "raft_store/set_aside.h"
#include "raft_store/vote_file.h"
#include "server_base/clock_records.h"
#include "server_base/data_directory.h"
#include "server_base/served_db.h"
#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"

namespace beachdb::cluster {
namespace {

using Keys = std::vector<std::string>;

// A simulated machine whose data directory is /d.
struct Machine {
  explicit Machine(const DiskImage& image = {}, std::uint64_t seed = 1)
      : disk(image), world(disk, seed, SimWorld::Threads::kInline) {}

  Options options(LogOwner owner = LogOwner::kDatabase) {
    return {.memory_budget = 4u << 20,
            .write_buffer = 64u << 10,
            .log_owner = owner,
            .log = [](LogLevel, std::string_view) {},
            .environment = &world};
  }
  ServedDb Served() {
    return {disk, "/d", options(LogOwner::kCaller), [](Db&) { return OkStatus(); }};
  }
  AppliedState State() { return *ReadAppliedState(*Db::OpenReadOnly("/d", options())); }
  // Returns the stored keys, with "state" in place of the cluster's own keys.
  Keys KeysIn(const std::string& directory = "/d") {
    const Result<Db> db = Db::OpenReadOnly(directory, options());
    if (!db.ok()) return {db.error().message()};
    Keys keys;
    Iterator it = db->NewIterator();
    for (it.SeekToFirst(); it.Valid() && !it.key().starts_with(kStatePrefix); it.Next())
      keys.emplace_back(it.key());
    if (it.Valid()) keys.emplace_back("state");
    return keys;
  }

  // Makes /d a member whose database holds "old", and whose log holds "new" in an entry that is
  // not known to be committed and whose time is far ahead.
  NodeIdentity MakeMember(bool second_voter, bool in_subfolder) {
    EXPECT_TRUE(Db::Open("/d", options())->Put("old", "1").ok());
    const NodeIdentity identity = *InitCluster("/d", options(), {"d:1", "d:2"});
    if (in_subfolder) {
      ServedDb served = Served();
      EXPECT_TRUE(served.Open().ok());
      EXPECT_TRUE(served.Current()->Checkpoint("/d/" + EngineFolderName(7)).ok());
      EXPECT_TRUE(served.Replace(EngineFolderName(7)).ok());
    }
    Membership members = State().members;
    if (second_voter) members.members.push_back({99, true, {"e:1", "e:2"}});
    WriteBatch batch;
    EXPECT_TRUE(batch.Put("new", "2").ok());
    const auto log =
        *RaftLog::Open(world, "/d/raft", {identity.cluster}, {.file_bytes = 64u << 10});
    EXPECT_TRUE((*VoteFile::Open(disk, "/d/raft", {identity.cluster}))->Store({2, 0}).ok());
    EXPECT_TRUE(log->Reset({1, 1}).ok());
    log->StateEnds();
    log->Append({2, 2, EntryKind::kMembers, EncodeMembers(members)}, 1);
    log->Append(
        {3, 2, EntryKind::kData, EncodeEntry({.time_ms = kFutureMs, .batch = batch.bytes()})}, 2);
    EXPECT_TRUE(log->Sync().ok() && log->Settle().ok());
    EXPECT_TRUE(RemoveMarker(disk, "/d", kLogPendingName).ok());
    return identity;
  }

  static constexpr std::uint64_t kFutureMs = std::uint64_t{1} << 50;
  SimDisk disk;
  SimWorld world;
};

template <typename T>
testing::AssertionResult IsRefused(const Result<T>& result, std::string_view text) {
  if (result.ok()) return testing::AssertionFailure() << "the call succeeded";
  const std::string& message = result.error().message();
  return testing::AssertionResult(message.find(text) != std::string::npos) << message;
}

// Runs `operation` on `machine`, and cuts the power before each of its syncs ends and after its
// return. The operation is repeated on each surviving disk unless `finished`, and `check` must
// hold.
void CutPowerDuring(Machine& machine, const std::function<bool(Machine&)>& operation,
                    const std::function<bool(Machine&)>& finished,
                    const std::function<void(Machine&)>& check) {
  const std::size_t begin = machine.disk.Mark();
  ASSERT_TRUE(operation(machine));
  const std::size_t end = machine.disk.Mark();
  const DiskJournal journal = machine.disk.TakeJournal();
  DiskHistory history(journal);
  for (std::size_t position = begin; position <= end; ++position) {
    if (position != end && journal.events[position].op != DiskOp::kSyncEnd) continue;
    SCOPED_TRACE("cut at " + std::to_string(position));
    history.AdvanceTo(position);
    const NameFate names = position == end ? NameFate::kLost : NameFate::kSubset;
    Machine after(history.Cut({DataFate::kLost, names}, position), position);
    if (!finished(after)) {
      ASSERT_NE(position, end) << "the operation had returned";
      ASSERT_TRUE(operation(after));
    }
    check(after);
  }
}

// Returns the identity that a server would start with, or zeros if it would not start as a member.
NodeIdentity IdentityOn(Machine& machine) {
  const auto identity = ReadNodeIdentity(machine.disk, "/d");
  return identity.ok() ? identity->value_or(NodeIdentity()) : NodeIdentity();
}

// Makes the checks of a starting server.
Status CheckFilesOn(Machine& machine) {
  const NodeIdentity identity = IdentityOn(machine);
  RETURN_IF_ERROR(CheckDatabaseExists(machine.world, "/d", identity, kRootShard));
  ServedDb served = machine.Served();
  RETURN_IF_ERROR(served.Open());
  ASSIGN_OR_RETURN(const AppliedState state, ReadAppliedState(*served.Current()));
  RETURN_IF_ERROR(CheckVoteExists(machine.disk, "/d", identity, kRootShard, state));
  return CheckShardsFileExists(machine.disk, "/d", identity, state);
}

void RemoveNames(Machine& machine, const Keys& names) {
  for (const std::string& name : names) ASSERT_TRUE(RemoveTree(machine.disk, "/d/" + name).ok());
}

void StoreState(Machine& machine, const AppliedState& state) {
  Db db = *Db::Open("/d", machine.options(LogOwner::kCaller));
  ASSERT_TRUE(WriteAppliedState(db, state).ok() && db.Flush().ok());
}

TEST(MemberDirectoryTest, NodeHasTheDocumentedFormatAndDamageIsReported) {
  Machine m;
  EXPECT_EQ(*ReadNodeIdentity(m.disk, "/d"), std::nullopt);
  m.MakeMember(false, false);
  ASSERT_TRUE(WriteNodeIdentity(m.disk, "/d", {0xa1, 0xb2, 0xc3, true}).ok());
  const std::string good = m.disk.Contents("/d/NODE");
  EXPECT_EQ(good, EncodeTextLine(
                      "beachdb-node 1 00000000000000a1 00000000000000b2 00000000000000c3 1 none"));
  const NodeIdentity read = IdentityOn(m);
  EXPECT_TRUE(read.node == 0xa1 && read.cluster == 0xb2 && read.replaces == 0xc3 && read.diverged);
  for (std::size_t i = 0; i < good.size(); ++i) {
    std::string damaged = good;
    damaged[i] ^= 1;
    m.disk.SetContents("/d/NODE", damaged);
    EXPECT_TRUE(IsRefused(ReadNodeIdentity(m.disk, "/d"), "joins as a new member")) << i;
  }
  m.disk.SetContents(
      "/d/NODE", EncodeTextLine("beachdb-node " + std::to_string(kProtocolVersion + 1) + " more"));
  EXPECT_TRUE(IsRefused(ReadNodeIdentity(m.disk, "/d"), "use a newer build"));
}

TEST(MemberDirectoryTest, InitKeepsWritesThatAreOnlyInTheWalAndSurvivesPowerCuts) {
  Machine first;
  Result<Db> db = Db::Open("/d", first.options());
  ASSERT_TRUE(db->Put("old", "1").ok());
  const std::size_t written = first.disk.Mark();
  ASSERT_TRUE(db->Close().ok());
  const DiskJournal journal = first.disk.TakeJournal();
  DiskHistory history(journal);
  history.AdvanceTo(written);
  Machine machine(history.Cut({}, 1));
  CutPowerDuring(
      machine,
      [](Machine& m) {
        return InitCluster("/d", m.options(), {"d:1", "d:2"}).ok();
      },
      [](Machine& m) { return IdentityOn(m).node != 0; },
      [](Machine& m) {
        EXPECT_EQ(m.KeysIn(), (Keys{"old", "state"}));
        const AppliedState state = m.State();
        EXPECT_EQ(state.cluster, IdentityOn(m).cluster);
        EXPECT_TRUE(state.members.IsVoter(IdentityOn(m).node));
        EXPECT_TRUE(CheckFilesOn(m).ok());
      });
}

TEST(MemberDirectoryTest, ACheckpointOfAMemberIsStandaloneAndCanStartANewCluster) {
  Machine m;
  const NodeIdentity old = m.MakeMember(false, true);
  ASSERT_TRUE(Db::Open("/d", m.options(LogOwner::kCaller))->Checkpoint("/copy").ok());
  ASSERT_TRUE(Db::Open("/copy", m.options())->Put("more", "3").ok());
  EXPECT_TRUE(IsRefused(PrepareToJoin("/copy", m.options()), "would discard"));
  m.world.Pause();
  const NodeIdentity fresh = *InitCluster("/copy", m.options(), {"c:1", "c:2"});
  const AppliedState state = *ReadAppliedState(*Db::OpenReadOnly("/copy", m.options()));
  EXPECT_NE(fresh.cluster, old.cluster);
  EXPECT_EQ(state.cluster, fresh.cluster);
  EXPECT_EQ(state.position, (LogPosition{2, 1}));
  EXPECT_EQ(state.time_ms, m.State().time_ms);
  EXPECT_EQ(state.members, (Membership{{{fresh.node, true, {"c:1", "c:2"}}}, kProtocolVersion}));
}

TEST(MemberDirectoryTest, AJoiningNodeDoesNotKeepThePositionOfAnEmptyDatabase) {
  Machine m;
  ASSERT_TRUE(Db::Open("/d", m.options())->Delete("key", {.applied_index = 9}).ok());
  EXPECT_EQ(PrepareToJoin("/d", m.options())->cluster, 0u);
  EXPECT_EQ(m.State().position.index, 0u);
}

TEST(MemberDirectoryTest, PartOfADatabaseDoesNotCountAsAnEmptyDirectory) {
  Machine m;
  ASSERT_TRUE(m.disk.CreateDirectory("/d").ok());
  EXPECT_FALSE(*HoldsKeys("/d", m.options()));
  ASSERT_TRUE(m.disk.WriteFileSynced("/d/RESTORING.tmp", "").ok());
  EXPECT_TRUE(IsRefused(HoldsKeys("/d", m.options()), "restore again"));
  ASSERT_TRUE(m.disk.RemoveFile("/d/RESTORING.tmp").ok());

  ASSERT_TRUE(Db::Open("/d", m.options())->Put("old", "1").ok());
  EXPECT_TRUE(*HoldsKeys("/d", m.options()));
  ASSERT_TRUE(m.disk.RemoveFile("/d/CURRENT").ok());
  EXPECT_TRUE(IsRefused(HoldsKeys("/d", m.options()), "CURRENT is missing"));
}

TEST(MemberDirectoryTest, ANodeThatHasStoredItsIdCanStillFoundAClusterAcrossPowerCuts) {
  Machine machine;
  EXPECT_FALSE(*HoldsKeys("/d", machine.options()));
  ASSERT_EQ(PrepareToJoin("/d", machine.options(), 7)->node, 7u);
  const Membership members{{{7, true, {"d:1", "d:2"}}, {8, true, {"e:1", "e:2"}}},
                           kProtocolVersion};
  CutPowerDuring(
      machine,
      [&](Machine& m) {
        if (IdentityOn(m).node != 0 && !Withdraw("/d", m.options()).ok()) return false;
        return FoundCluster("/d", m.options(), members).ok();
      },
      [](Machine& m) {
        const NodeIdentity identity = IdentityOn(m);
        if (identity.node != 0) {
          EXPECT_EQ(m.State().cluster, identity.cluster);
        }
        return identity.cluster != 0;
      },
      [&](Machine& m) {
        EXPECT_EQ(m.State().members, members);
        EXPECT_TRUE(IsFounding(IdentityOn(m), members, m.State().position));
        EXPECT_TRUE(IsRefused(Withdraw("/d", m.options()), "already belongs to a cluster"));
      });
}

TEST(MemberDirectoryTest, TheLibraryReadsAMembersDirectoryButDoesNotWriteToIt) {
  for (const bool in_subfolder : {false, true}) {
    Machine m;
    m.MakeMember(false, in_subfolder);
    const std::string path = *EnginePath(m.disk, "/d");
    ASSERT_TRUE(Db::Open(path, m.options(LogOwner::kCaller))->Put("own", "3").ok());
    EXPECT_EQ(m.KeysIn(), (Keys{"old", "own", "state"}));
    EXPECT_TRUE(IsRefused(Db::Open("/d", m.options()), "beach cluster leave"));
    EXPECT_TRUE(IsRefused(Db::Open(path, m.options()), "beach cluster leave"));
    EXPECT_EQ(*m.disk.KindOf("/d/LOCK"), NameKind::kDirectory) << "this stops older builds";
  }
}

TEST(MemberDirectoryTest, NoToolPresentsAPartOfAShardedClusterAsTheWhole) {
  Machine m;
  NodeIdentity identity = m.MakeMember(false, true);
  identity.sharded = true;
  ASSERT_TRUE(WriteNodeIdentity(m.disk, "/d", identity).ok());
  for (const std::string& path : {std::string("/d"), "/d/" + EngineFolderName(7)}) {
    EXPECT_TRUE(IsRefused(Db::Open(path, m.options()), "part of a sharded cluster"));
    EXPECT_TRUE(IsRefused(Db::OpenReadOnly(path, m.options()), "part of a sharded cluster"));
  }
  EXPECT_TRUE(IsRefused(Leave("/d", m.options()), "part of a sharded cluster"));
  EXPECT_TRUE(IsRefused(Recover("/d", m.options()), "part of a sharded cluster"));
  EXPECT_TRUE(Inspect("/d", m.options())->database.ok());
}

TEST(OfflineTest, RejoinAlsoMovesTheReplicasOfShardsAside) {
  Machine m;
  m.MakeMember(true, false);
  ASSERT_TRUE(m.disk.CreateDirectory("/d/shards/2").ok());
  ASSERT_TRUE(m.disk.WriteFileSynced("/d/shards/2/NODE", "replica").ok());
  ASSERT_TRUE(m.disk.WriteFileSynced("/d/SHARDS", "list").ok());
  const std::string aside = "/d/" + OldCopyName(IdentityOn(m).node);
  ASSERT_TRUE(Rejoin("/d", m.options()).ok());
  EXPECT_FALSE(*m.disk.Exists("/d/SHARDS") || *m.disk.Exists("/d/shards"));
  EXPECT_EQ(m.disk.Contents(aside + "/SHARDS"), "list");
  EXPECT_EQ(m.disk.Contents(aside + "/shards/2/NODE"), "replica");
}

TEST(MemberDirectoryTest, UnrelatedFilesNamedNodeOrEngineHaveNoEffectAndAreKept) {
  Machine m;
  ASSERT_TRUE(m.disk.CreateDirectory("/d/v8").ok());
  ASSERT_TRUE(m.disk.WriteFileSynced("/d/NODE", "18\n").ok());
  ASSERT_TRUE(m.disk.WriteFileSynced("/d/ENGINE", "v8\n").ok());
  ASSERT_TRUE(Db::Open("/d", m.options())->Put("key", "1").ok());
  EXPECT_TRUE(m.disk.Has("/d/CURRENT"));
  EXPECT_EQ(m.KeysIn(), Keys{"key"});
  ASSERT_TRUE(m.disk.CreateDirectory("/d/raft").ok() && m.disk.CreateDirectory("/d/shards/1").ok());
  EXPECT_TRUE(CheckDirectoryWithoutNode(m.disk, "/d").ok());
  EXPECT_EQ(*ReadNodeIdentity(m.disk, "/d"), std::nullopt);
  EXPECT_TRUE(IsRefused(InitCluster("/d", m.options(), {}), "move it away"));
}

TEST(MissingFilesTest, AnInspectionCreatesNeitherAVoteNorALog) {
  Machine m;
  m.MakeMember(true, false);
  RemoveNames(m, {"raft/VOTE"});
  EXPECT_TRUE(Inspect("/d", m.options())->log_lost);
  EXPECT_TRUE(IsRefused(CheckFilesOn(m), "/d/raft/VOTE is missing"));
  ASSERT_TRUE(RemoveTree(m.disk, "/d/raft").ok() && m.disk.CreateDirectory("/d/raft").ok());
  EXPECT_TRUE(Inspect("/d", m.options())->log_lost);
  EXPECT_EQ(*m.disk.List("/d/raft"), Keys());
}

TEST(MissingFilesTest, NoToolDropsALogWhoseDatabaseIsMissing) {
  Machine m;
  const NodeIdentity identity = m.MakeMember(false, false);
  ASSERT_TRUE(CreateRaftFiles(m.world, "/d", {identity.cluster}, {9, 2}).ok());
  EXPECT_TRUE(IsRefused(Recover("/d", m.options()), "put back ENGINE"));
  EXPECT_TRUE(IsRefused(Leave("/d", m.options()), "put back ENGINE"));
  ASSERT_TRUE(WriteNodeIdentity(m.disk, "/d", {.node = 5}).ok());
  EXPECT_TRUE(IsRefused(Withdraw("/d", m.options()), "may hold writes"));
}

// Leaves only the files that the rejoin of an older release leaves.
void RemoveDatabaseAndLog(Machine& m) {
  ASSERT_TRUE(RemoveEngineFiles(m.disk, "/d").ok());
  RemoveNames(m, {"raft", "raft.pending"});
}

TEST(MissingFilesTest, TheRejoinOfAnOlderReleaseNeedsNoMarker) {
  Machine m;
  m.MakeMember(true, false);
  NodeIdentity identity = Rejoin("/d", m.options())->identity;
  RemoveDatabaseAndLog(m);
  EXPECT_TRUE(CheckFilesOn(m).ok());
  // The version rises when the node gets its first snapshot.
  RemoveDatabaseAndLog(m);
  identity.version = kProtocolVersion;
  ASSERT_TRUE(WriteNodeIdentity(m.disk, "/d", identity).ok());
  EXPECT_TRUE(IsRefused(CheckFilesOn(m), "/d/CURRENT is missing"));
}

// In a cluster of the first version, a voter that has once rejoined has the same NODE for ever.
TEST(MissingFilesTest, AnOlderRejoinWithoutEvidenceMustBeRepeated) {
  for (const bool keeps_copy : {true, false}) {
    Machine m;
    const NodeIdentity old = m.MakeMember(true, false);
    AppliedState state = m.State();
    state.position = {4, 2};
    state.members.members.push_back({99, true, {}});
    state.members.version = keeps_copy ? kFirstVersion : kProtocolVersion;
    StoreState(m, state);
    ASSERT_TRUE(Rejoin("/d", m.options()).ok());
    RemoveDatabaseAndLog(m);
    if (!keeps_copy) RemoveNames(m, {OldCopyName(old.node)});
    EXPECT_TRUE(IsRefused(CheckFilesOn(m), "beach cluster rejoin /d"));
    EXPECT_TRUE(*HoldsOnlyAnId(m.disk, "/d"));
    EXPECT_EQ(Rejoin("/d", m.options())->identity.replaces, old.node);
    EXPECT_TRUE(CheckFilesOn(m).ok());
  }
}

TEST(MissingFilesTest, AnInterruptedJoinOfAnOlderReleaseContinuesUnlessItMayHaveVoted) {
  Machine m;
  NodeIdentity identity = *PrepareToJoin("/d", m.options());
  RemoveNames(m, {"raft.pending"});
  identity.cluster = 5;
  ASSERT_TRUE(WriteNodeIdentity(m.disk, "/d", identity).ok());
  EXPECT_TRUE(CheckFilesOn(m).ok());
  ASSERT_TRUE(RaftLog::Open(m.world, "/d/raft", {5}, {.file_bytes = 64u << 10}).ok());
  EXPECT_TRUE(CheckFilesOn(m).ok());

  ASSERT_TRUE(m.disk.CreateDirectory("/d/" + EngineFolderName(7)).ok());
  EXPECT_TRUE(IsRefused(CheckFilesOn(m), "VOTE is missing"));
  RemoveNames(m, {EngineFolderName(7)});
  identity.newcomer = true;
  ASSERT_TRUE(WriteNodeIdentity(m.disk, "/d", identity).ok());
  EXPECT_TRUE(IsRefused(CheckFilesOn(m), "beach cluster rejoin /d"));
  EXPECT_TRUE(Rejoin("/d", m.options()).ok() && CheckFilesOn(m).ok());
}

TEST(MissingFilesTest, AnInterruptedFirstStartOfAnOlderReleaseCanBeRecovered) {
  Machine m;
  ASSERT_TRUE(InitCluster("/d", m.options(), {}).ok());
  RemoveNames(m, {"raft.pending"});
  EXPECT_TRUE(IsRefused(CheckFilesOn(m), "beach cluster recover /d"));
  EXPECT_TRUE(Recover("/d", m.options()).ok() && CheckFilesOn(m).ok());
}

TEST(MissingFilesTest, OnlyAFounderThatNeverBecameAMemberMayJoinAnotherCluster) {
  Machine m;
  ASSERT_TRUE(InitCluster("/d", m.options(), {}).ok());
  RemoveNames(m, {"raft.pending", "NODE", "LOCK"});
  for (int start = 0; start < 2; ++start)
    EXPECT_TRUE(IsRefused(PrepareToJoin("/d", m.options()), "database of a member"));
  ASSERT_TRUE(m.disk.Lock("/d/LOCK").ok());
  EXPECT_TRUE(PrepareToJoin("/d", m.options()).ok());
}

TEST(MissingFilesTest, AMarkerDoesNotCountAfterAnElection) {
  Machine m;
  m.MakeMember(true, false);
  ASSERT_TRUE(Recover("/d", m.options()).ok());
  EXPECT_TRUE(CheckFilesOn(m).ok());
  AppliedState state = m.State();
  state.position = {state.position.index + 1, 2};
  state.members.members.push_back({99, true, {}});
  StoreState(m, state);
  EXPECT_TRUE(IsRefused(CheckFilesOn(m), "VOTE is missing"));
  EXPECT_TRUE(Inspect("/d", m.options())->log_lost);
}

TEST(MissingFilesTest, AKeyThatHasExpiredDoesNotKeepANodeFromJoining) {
  Machine m;
  const std::uint64_t now_ms = m.world.clock().WallMicros() / 1000;
  Db db = *Db::Open("/d", m.options());
  ASSERT_TRUE(db.SetClockMs([] { return std::uint64_t{0}; }).ok());
  ASSERT_TRUE(db.PutExpiringMs("expired", "1", now_ms).ok());
  EXPECT_TRUE(CheckHasNoOwnKeys(db, "/d", now_ms).ok());
  EXPECT_TRUE(IsRefused(CheckHasNoOwnKeys(db, "/d", now_ms - 1), "holds keys"));
  ASSERT_TRUE(db.Put("lasting", "2").ok());
  EXPECT_TRUE(IsRefused(CheckHasNoOwnKeys(db, "/d", now_ms), "holds keys"));
}

// Returns the root's state in the first part of a restore, whose node is 7.
AppliedState RestoredRootState() {
  ShardingSettings settings{.layout = {}};
  settings.parts.emplace_back();
  settings.parts[0].shards = {2};
  settings.parts[0].owner = 7;
  const Membership members{{{7, true, {}}}, kShardsVersion, 0, settings};
  const SealRecord seal{.seal = {{}, 2, 3}, .index = 1, .is_retired = true};
  return {5, {1, 1}, 0, members, std::nullopt, seal};
}

TEST(MissingFilesTest, ARestoredPartIsNewOnlyWhileItsReplicasCannotHaveRun) {
  Machine m;
  AppliedState state = RestoredRootState();
  StoreState(m, state);
  const NodeIdentity identity{.node = 7, .cluster = 5, .version = kShardsVersion, .sharded = true};
  ASSERT_TRUE(WriteNodeIdentity(m.disk, "/d", identity).ok());
  ASSERT_TRUE(m.disk.CreateDirectory("/d/restored-shards/2").ok());
  EXPECT_TRUE(CheckFilesOn(m).ok());
  // An older release may end after each of these steps.
  ASSERT_TRUE(RaftLog::Open(m.world, "/d/raft", {5}, {.file_bytes = 64u << 10}).ok());
  EXPECT_TRUE(CheckFilesOn(m).ok());
  ASSERT_TRUE(CreateRaftFiles(m.world, "/d", {5}, {1, 1}).ok());
  EXPECT_TRUE(CheckFilesOn(m).ok());

  ASSERT_TRUE(m.disk.CreateDirectory("/d/shards/2").ok());
  EXPECT_TRUE(IsRefused(CheckFilesOn(m), "/d/SHARDS is missing"));
  RemoveNames(m, {"shards"});
  // A node whose part has another owner keeps the folder, and may get other replicas.
  state.position = {2, 2};
  state.members.sharding.value().parts[0].owner = 8;
  StoreState(m, state);
  EXPECT_TRUE(IsRefused(CheckFilesOn(m), "create the empty file /d/SHARDS.pending"));
  EXPECT_FALSE(m.disk.Has("/d/SHARDS.pending") || m.disk.Has("/d/raft.pending"));
  ASSERT_TRUE(MarkShardsFileAsPending(m.disk, "/d", identity).ok());
  EXPECT_TRUE(CheckFilesOn(m).ok());
  RemoveNames(m, {"raft"});
  EXPECT_TRUE(IsRefused(CheckFilesOn(m), "VOTE is missing"));
}

TEST(MissingFilesTest, TheSealSurvivesAPowerCutOnceItIsFlushed) {
  Machine m;
  Db db = *Db::Open("/d", m.options(LogOwner::kCaller));
  EXPECT_FALSE(*FlushSeal(db));
  ASSERT_TRUE(WriteAppliedState(db, RestoredRootState()).ok());
  EXPECT_TRUE(*FlushSeal(db));
  const std::size_t flushed = m.disk.Mark();
  ASSERT_TRUE(db.Close().ok());
  const DiskJournal journal = m.disk.TakeJournal();
  DiskHistory history(journal);
  history.AdvanceTo(flushed);
  EXPECT_TRUE(Machine(history.Cut({}, 1)).State().seal.has_value());
}

TEST(OfflineTest, LeaveRefusesToDropAMissingLog) {
  Machine m;
  m.MakeMember(false, false);
  RemoveNames(m, {"raft"});
  EXPECT_TRUE(IsRefused(Leave("/d", m.options()), "beach cluster recover"));
  EXPECT_NE(IdentityOn(m).node, 0u);
  ASSERT_TRUE(Recover("/d", m.options()).ok() && Leave("/d", m.options()).ok());
  EXPECT_EQ(m.KeysIn(), Keys{"old"});
}

TEST(OfflineTest, LeaveSetsOtherDatabasesAside) {
  Machine m;
  ASSERT_TRUE(Db::Open("/d/other", m.options())->Put("other", "3").ok());
  m.MakeMember(false, true);
  ASSERT_TRUE(m.disk.Rename("/d/other", "/d/" + EngineFolderName(8)).ok());
  ASSERT_TRUE(Leave("/d", m.options()).ok());
  EXPECT_EQ(m.KeysIn(), (Keys{"new", "old"}));
  std::vector<Keys> kept;
  const Logger logger([&](LogLevel, std::string_view line) {
    kept.push_back(m.KeysIn(std::string(line.substr(0, line.find(' ')))));
  });
  ASSERT_TRUE(WarnOfOldEngines(m.disk, "/d", logger).ok());
  std::ranges::sort(kept);
  EXPECT_EQ(kept, (std::vector<Keys>{{"old", "state"}, {"other"}}));
}

TEST(OfflineTest, EveryOperationIsRefusedWhileAServerRuns) {
  Machine m;
  m.MakeMember(true, true);
  ServedDb served = m.Served();
  ASSERT_TRUE(served.Open().ok());
  EXPECT_TRUE(IsRefused(Inspect("/d", m.options()), "stop that process"));
  EXPECT_TRUE(IsRefused(Recover("/d", m.options()), "stop that process"));
  EXPECT_TRUE(IsRefused(Leave("/d", m.options()), "stop that process"));
  EXPECT_TRUE(IsRefused(Rejoin("/d", m.options()), "stop that process"));
}

TEST(OfflineTest, InspectCombinesTheDatabaseAndTheLog) {
  Machine m;
  m.MakeMember(true, false);
  const MemberReport report = *Inspect("/d", m.options());
  EXPECT_EQ(report.applied.position, (LogPosition{1, 1}));
  EXPECT_EQ(report.commit_index, 2u);
  EXPECT_EQ(report.last, (LogPosition{3, 2}));
  EXPECT_EQ(report.members.voters(), 2u);
  EXPECT_TRUE(IsRefused(Leave("/d", m.options()), "not the only member"));
}

TEST(OfflineTest, RecoverAppliesTheWholeLogAndSurvivesPowerCuts) {
  Machine machine;
  const NodeIdentity old = machine.MakeMember(true, false);
  CutPowerDuring(
      machine, [](Machine& m) { return Recover("/d", m.options()).ok(); },
      [&](Machine& m) {
        const ClusterId cluster = IdentityOn(m).cluster;
        EXPECT_TRUE(cluster != old.cluster || m.State().position.index == 1)
            << "the old cluster must not get a member with uncommitted data";
        return cluster != 0 && cluster != old.cluster;
      },
      [&](Machine& m) {
        EXPECT_EQ(m.KeysIn(), (Keys{"new", "old", "state"}));
        const AppliedState state = m.State();
        EXPECT_EQ(state.cluster, IdentityOn(m).cluster);
        EXPECT_EQ(state.members,
                  (Membership{{{old.node, true, {"d:1", "d:2"}}}, kProtocolVersion}));
        EXPECT_LT(state.time_ms, Machine::kFutureMs);
        EXPECT_TRUE(CheckFilesOn(m).ok());
        EXPECT_EQ(Inspect("/d", m.options())->last, state.position) << "the old log is gone";
      });
}

TEST(OfflineTest, ALogWithAnotherTermAtTheAppliedPositionIsIgnored) {
  Machine m;
  m.MakeMember(true, false);
  AppliedState installed = m.State();
  installed.position = {2, 5};
  {
    Db db = *Db::Open("/d", m.options(LogOwner::kCaller));
    ASSERT_TRUE(WriteAppliedState(db, installed).ok());
  }
  EXPECT_EQ(Inspect("/d", m.options())->last, installed.position);
  ASSERT_TRUE(Recover("/d", m.options()).ok());
  EXPECT_EQ(m.KeysIn(), (Keys{"old", "state"}));
}

TEST(OfflineTest, LeaveGivesAStandaloneDatabaseAndSurvivesPowerCuts) {
  Machine machine;
  machine.MakeMember(false, true);
  EXPECT_TRUE(IsRefused(Rejoin("/d", machine.options()), "the only voter"));
  CutPowerDuring(
      machine, [](Machine& m) { return Leave("/d", m.options()).ok(); },
      [](Machine& m) { return !m.disk.Has("/d/NODE"); },
      [](Machine& m) {
        EXPECT_EQ(m.KeysIn(), (Keys{"new", "old"}));
        for (const std::string& name :
             {std::string("raft"), std::string("ENGINE"), EngineFolderName(7)})
          EXPECT_FALSE(*m.disk.Exists("/d/" + name)) << name;
        EXPECT_TRUE(CheckDirectoryWithoutNode(m.disk, "/d").ok());
        EXPECT_TRUE(Db::Open("/d", m.options()).ok());
      });
}

// Stores a lead of the cluster's time, as a leader does after a correction of the system clocks.
void StoreClockLead(Machine& m, std::int64_t lead_ms) {
  std::string lead;
  PutFixed64(lead, static_cast<std::uint64_t>(lead_ms));
  EXPECT_TRUE(Db::Open("/d", m.options())->Put(kClockLeadKey, lead).ok());
}

TEST(OfflineTest, LeaveConvertsTheExpiryTimesOnceDespitePowerCuts) {
  // Each conversion adds a key, and has two durable steps.
  const auto convert = [](Db& db, std::int64_t lead_ms) -> Status {
    ASSIGN_OR_RETURN(const auto earlier, db.Get(std::to_string(lead_ms)));
    RETURN_IF_ERROR(db.Put(earlier ? "twice" : std::to_string(lead_ms), ""));
    RETURN_IF_ERROR(db.Flush());
    return db.Delete(kClockLeadKey);
  };
  for (const bool in_subfolder : {false, true}) {
    Machine machine;
    StoreClockLead(machine, -5000);
    machine.MakeMember(false, in_subfolder);
    CutPowerDuring(
        machine, [&](Machine& m) { return Leave("/d", m.options(), convert).ok(); },
        [](Machine& m) { return !m.disk.Has("/d/NODE"); },
        [](Machine& m) {
          EXPECT_EQ(m.KeysIn(), (Keys{"-5000", "new", "old"}));
        });
  }
}

TEST(OfflineTest, RecoverDoesNotTakeTheLeadOfTheSystemClockForDowntime) {
  Machine m;
  StoreClockLead(m, -5000);
  m.MakeMember(true, false);
  ASSERT_TRUE(Recover("/d", m.options()).ok());
  EXPECT_EQ(*ReadClockFile(m.disk, "/d"), 5000);
  EXPECT_TRUE(CheckFilesOn(m).ok());
}

TEST(OfflineTest, RecoverKeepsTheEntriesBeforeADamagedOne) {
  Machine machine;
  const NodeIdentity old = machine.MakeMember(false, false);
  {
    const auto log = *RaftLog::Open(machine.world, "/d/raft", {old.cluster});
    log->StateEnds();
    log->Append({4, 2, EntryKind::kData, std::make_shared<const std::string>("damaged")}, 2);
    ASSERT_TRUE(log->Sync().ok() && log->Settle().ok());
  }
  std::string bytes = machine.disk.Contents("/d/raft/000002.raft");
  bytes.at(bytes.find("damaged")) ^= 1;
  machine.disk.SetContents("/d/raft/000002.raft", bytes);
  EXPECT_TRUE(IsRefused(Leave("/d", machine.options()), "`beach cluster recover /d`"));
  EXPECT_EQ(Inspect("/d", machine.options())->last.index, 3u);
  CutPowerDuring(
      machine, [](Machine& m) { return Recover("/d", m.options()).ok(); },
      [&](Machine& m) { return IdentityOn(m).node != 0 && IdentityOn(m).cluster != old.cluster; },
      [](Machine& m) {
        EXPECT_EQ(m.KeysIn(), (Keys{"new", "old", "state"}));
        const auto is_old_log = [](const std::string& name) {
          return name.starts_with("old-raft");
        };
        EXPECT_EQ(std::ranges::count_if(m.disk.List("/d").value(), is_old_log), 1);
      });
}

TEST(OfflineTest, RejoinDoesNotTakeAFounderWithoutItsLogForTheOnlyVoter) {
  Machine machine;
  machine.MakeMember(true, false);
  ASSERT_TRUE(RemoveTree(machine.disk, "/d/raft").ok());
  EXPECT_TRUE(IsRefused(Rejoin("/d", machine.options()), "if other nodes have joined"));
}

TEST(OfflineTest, RejoinMovesTheDataAsideAndSurvivesPowerCuts) {
  Machine machine;
  const NodeIdentity old = machine.MakeMember(true, true);
  CutPowerDuring(
      machine, [](Machine& m) { return Rejoin("/d", m.options()).ok(); },
      [&](Machine& m) {
        const NodeId node = IdentityOn(m).node;
        EXPECT_TRUE(node != old.node || Inspect("/d", m.options())->last.index == 3)
            << "the old ID must not be used without its data";
        return node != 0 && node != old.node;
      },
      [&](Machine& m) {
        EXPECT_EQ(IdentityOn(m).cluster, old.cluster);
        EXPECT_EQ(IdentityOn(m).replaces, old.node);
        EXPECT_TRUE(CheckFilesOn(m).ok());
        EXPECT_EQ(m.KeysIn("/d/old-" + IdText(old.node)), (Keys{"old", "state"}));
        const MemberReport report = *Inspect("/d", m.options());
        EXPECT_TRUE(report.log.ok() && report.last.index == 0 && report.term == 0);
        ServedDb served = m.Served();
        ASSERT_TRUE(served.Open().ok());
        EXPECT_EQ(served.Current()->AppliedIndex(), 0u);
      });
}

TEST(OfflineTest, ARejoinThatCannotLinkTheFilesLeavesTheNodeAbleToStart) {
  SimDisk disk;
  FaultFileSystem fs(disk);
  SimWorld world(fs, 1, SimWorld::Threads::kInline);
  const Options options{.memory_budget = 4u << 20,
                        .write_buffer = 64u << 10,
                        .log = [](LogLevel, std::string_view) {},
                        .environment = &world};
  ASSERT_TRUE(PrepareToJoin("/d", options).ok());
  ASSERT_TRUE(disk.CreateDirectory("/d/shards").ok());
  const std::string node = disk.Contents("/d/NODE");
  Fault no_links;
  no_links.ops = {FileOp::kLink};
  no_links.code = Code::kNotSupported;
  fs.Inject(no_links);
  EXPECT_TRUE(IsRefused(Rejoin("/d", options), "one file system"));
  EXPECT_EQ(disk.Contents("/d/NODE"), node);
  fs.Heal();
  EXPECT_TRUE(Rejoin("/d", options).ok());
}

TEST(OfflineTest, EachSyncIsNecessary) {
  const struct {
    const char* sync;
    std::function<void(Machine&)> run;
    std::function<bool(Machine&)> holds;  // after a power cut
  } kCases[] = {
      {"member_guard_sync", [](Machine& m) { EXPECT_TRUE(PrepareToJoin("/d", m.options()).ok()); },
       [](Machine& m) { return *m.disk.KindOf("/d/LOCK") == NameKind::kDirectory; }},
      {"member_recover_sync",
       [](Machine& m) {
         m.MakeMember(true, true);
         EXPECT_TRUE(m.disk.RemoveFile("/d/ENGINE").ok());  // as if by a process that then died
         EXPECT_TRUE(LockMemberDirectory(m.disk, "/d").ok());
       },
       [](Machine& m) { return !m.disk.Has("/d/ENGINE"); }},
      {"marker_create_sync",
       [](Machine& m) {
         m.MakeMember(false, false);
         EXPECT_TRUE(CreateMarker(m.disk, "/d", kShardsPendingName).ok());
       },
       [](Machine& m) { return m.disk.Has("/d/SHARDS.pending"); }},
      {"marker_remove_sync", [](Machine& m) { m.MakeMember(false, false); },
       [](Machine& m) { return !m.disk.Has("/d/raft.pending"); }},
      {"offline_link_sync",
       [](Machine& m) {
         m.MakeMember(true, false);
         EXPECT_TRUE(Rejoin("/d", m.options()).ok());
       },
       [](Machine& m) {
         return m.KeysIn("/d/old-" + IdText(IdentityOn(m).replaces)) == Keys{"old", "state"};
       }},
      {"offline_step_sync",
       [](Machine& m) {
         m.MakeMember(false, false);
         EXPECT_TRUE(Leave("/d", m.options()).ok());
       },
       [](Machine& m) { return !m.disk.Has("/d/NODE"); }},
  };
  for (const auto& c : kCases) {
    for (const FailpointAction action : {FailpointAction::kNone, FailpointAction::kSkip}) {
      Machine m;
      if (action == FailpointAction::kSkip) {
        ASSERT_TRUE(ArmFailpoint(c.sync, {action}).ok());
      }
      c.run(m);
      DisarmFailpoints();
      m.disk.CutPower({}, 1);
      EXPECT_EQ(c.holds(m), action == FailpointAction::kNone) << c.sync;
    }
  }
}

TEST(OfflineTest, RejoinWorksWithUnreadableFilesAndCanBeRepeated) {
  Machine m;
  const NodeIdentity old = m.MakeMember(true, false);
  m.disk.SetContents("/d/CURRENT", "garbage");
  const std::vector<std::string> logs = *m.disk.List("/d/raft");
  for (const std::string& name : logs) m.disk.SetContents("/d/raft/" + name, "garbage");
  EXPECT_FALSE(Inspect("/d", m.options())->database.ok());
  EXPECT_TRUE(IsRefused(Recover("/d", m.options()), "CURRENT"));
  const Rejoined first = *Rejoin("/d", m.options());
  EXPECT_EQ(*m.disk.List(first.old_data + "/raft"), logs);
  EXPECT_EQ(Rejoin("/d", m.options())->identity.replaces, old.node);
}

// Makes /d a node of a sharded cluster with the voters 98 and 99, and a replica of shard 4 that has
// the same voters. The log of that replica has the key "new", which may not be committed.
NodeIdentity MakeShardedNode(Machine& m) {
  EXPECT_TRUE(m.disk.CreateDirectory("/d").ok());
  NodeIdentity identity = *InitCluster("/d", m.options(), {"d:1", "d:2"});
  Membership root = m.State().members;
  root.members.insert(root.members.end(), {{98, true, {}}, {99, true, {}}});
  root.sharding = ShardingSettings{.layout = {}, .draining = {99}};
  Membership shard{root.members, kShardsVersion, 2};
  for (Member& member : shard.members) member.generation = kFirstGeneration;
  identity.sharded = true;
  EXPECT_TRUE(WriteNodeIdentity(m.disk, "/d", identity).ok());
  EXPECT_TRUE(m.disk.CreateDirectory("/d/shards").ok());
  EXPECT_TRUE(Db::Open("/d/shards/4", m.options())->Put("old", "1").ok());
  EXPECT_TRUE(
      MakeRestoredDirectory({"/d/shards/4", identity.cluster, identity.node, 4}, {}, m.options())
          .ok());
  EXPECT_TRUE(CreateRaftFiles(m.world, "/d", {identity.cluster}, {1, 1}).ok());
  const ShardsFile file{identity.node, {}, {{4, {kFirstGeneration}}}};
  EXPECT_TRUE(WriteShardsFile(m.disk, "/d", file).ok());
  WriteBatch batch;
  EXPECT_TRUE(batch.Put("new", "2").ok());
  for (const ShardNumber number : {kRootShard, ShardNumber{4}}) {
    const auto log = *RaftLog::Open(m.world, RaftDirectory(ReplicaPath("/d", number)),
                                    {identity.cluster, number}, {.file_bytes = 64u << 10});
    log->Append({2, 1, EntryKind::kMembers, EncodeMembers(number == 4 ? shard : root)}, 1);
    log->Append({3, 1, EntryKind::kData, EncodeEntry({.batch = batch.bytes()})}, 2);
    EXPECT_TRUE(log->Sync().ok());
  }
  return identity;
}

// Returns the report on a replica if a server would start it with a recovered log.
std::optional<MemberReport> RecoveredReportOn(Machine& m, ShardNumber shard) {
  const Result<MemberReport> report = Inspect(ReplicaPath("/d", shard), m.options(), shard);
  if (!report.ok() || report->node.unfinished != Unfinished::kNone ||
      report->last.index < kRecoveryGap)
    return std::nullopt;
  EXPECT_TRUE(report->log.ok() && !report->log_lost && !report->log_ignored);
  EXPECT_GT(report->term, kRecoveryGap);
  return *report;
}

TEST(OfflineShardsTest, RecoveryOfTheRootBansTheLostNodesDespitePowerCuts) {
  Machine m;
  const NodeIdentity identity = MakeShardedNode(m);
  const std::vector<NodeId> lost = {98, 99};
  EXPECT_TRUE(IsRefused(Recover("/d", m.options()), "only a part"));
  EXPECT_TRUE(IsRefused(Leave("/d", m.options()), "only a part"));
  EXPECT_TRUE(IsRefused(RecoverRoot("/d", m.options(), std::vector<NodeId>{99}), "have a quorum"));
  EXPECT_TRUE(IsRefused(RecoverRoot("/d", m.options(), std::vector<NodeId>{identity.node, 99}),
                        "include the node to recover"));
  CutPowerDuring(
      m, [&](Machine& on) { return RecoverRoot("/d", on.options(), lost).ok(); },
      [](Machine& on) { return RecoveredReportOn(on, kRootShard).has_value(); },
      [&](Machine& on) {
        const MemberReport report = RecoveredReportOn(on, kRootShard).value();
        EXPECT_EQ(report.node.identity.cluster, identity.cluster);
        EXPECT_EQ(report.members.members.size(), 1u);
        EXPECT_EQ(report.members.sharding, (ShardingSettings{.layout = {}, .banned = lost}));
      });
}

TEST(OfflineShardsTest, RecoveryOfAShardAppliesItsWholeLogDespitePowerCuts) {
  Machine m;
  const NodeIdentity identity = MakeShardedNode(m);
  EXPECT_TRUE(IsRefused(StoppedShardedNode::Lock("/d", m.options())->Recover(5), "only of 4"));
  EXPECT_TRUE(IsRefused(StoppedShardedNode::Lock("/d", m.options())->Recover(2), "has split"));
  CutPowerDuring(
      m, [](Machine& on) { return StoppedShardedNode::Lock("/d", on.options())->Recover(4).ok(); },
      [](Machine& on) { return RecoveredReportOn(on, 4).has_value(); },
      [&](Machine& on) {
        const Membership members = RecoveredReportOn(on, 4).value().members;
        EXPECT_EQ(members.members.size(), 1u);
        EXPECT_EQ(members.Find(identity.node)->generation, kFirstGeneration);
        EXPECT_GT(members.revision, kRecoveryGap);
        EXPECT_EQ(*Db::OpenReadOnly("/d/shards/4", on.options(LogOwner::kCaller))->Get("new"), "2");
        EXPECT_TRUE(
            IsRefused(StoppedShardedNode::Lock("/d", on.options())->Discard(4), "only voter"));
      });
}

TEST(OfflineShardsTest, AReplicaWithoutItsLogIsNotTakenForTheOnlyVoter) {
  Machine m;
  MakeShardedNode(m);
  ASSERT_TRUE(StoppedShardedNode::Lock("/d", m.options())->Recover(4).ok());
  // Only the log would record the replicas that the shard gets after its recovery.
  ASSERT_TRUE(RemoveTree(m.disk, "/d/shards/4/raft").ok());
  const Result<std::string> copy = StoppedShardedNode::Lock("/d", m.options())->Discard(4);
  ASSERT_TRUE(copy.ok()) << copy.error().ToString();
  EXPECT_EQ(*Db::OpenReadOnly(*copy, m.options(LogOwner::kCaller))->Get("new"), "2");
}

TEST(OfflineShardsTest, TheOnlyNodeKeepsAReplicaWithoutItsLog) {
  Machine m;
  MakeShardedNode(m);
  ASSERT_TRUE(RecoverRoot("/d", m.options(), std::vector<NodeId>{98, 99}).ok());
  ASSERT_TRUE(StoppedShardedNode::Lock("/d", m.options())->Recover(4).ok());
  m.disk.SetContents("/d/shards/4/raft/VOTE", "garbage");
  EXPECT_TRUE(IsRefused(StoppedShardedNode::Lock("/d", m.options())->Discard(4), "only voter"));
  ASSERT_TRUE(RemoveTree(m.disk, "/d/shards/4/raft").ok());
  EXPECT_TRUE(IsRefused(StoppedShardedNode::Lock("/d", m.options())->Discard(4), "only voter"));
}

TEST(OfflineShardsTest, ADamagedRootDoesNotCountTowardsTheQuorum) {
  Machine m;
  MakeShardedNode(m);
  m.disk.SetContents("/d/raft/VOTE", "garbage");
  EXPECT_TRUE(IsRefused(RecoverRoot("/d", m.options(), {}), "have a quorum"));
  ASSERT_TRUE(RecoverRoot("/d", m.options(), std::vector<NodeId>{99}).ok());
  EXPECT_EQ(RecoveredReportOn(m, kRootShard).value().members.voters(), 1u);
}

TEST(OfflineShardsTest, ADiscardedReplicaKeepsItsFilesDespitePowerCuts) {
  Machine m;
  MakeShardedNode(m);
  CutPowerDuring(
      m, [](Machine& on) { return StoppedShardedNode::Lock("/d", on.options())->Discard(4).ok(); },
      [](Machine& on) { return !StoppedShardedNode::Lock("/d", on.options())->Holds(4); },
      [](Machine& on) {
        EXPECT_EQ(Inspect("/d/old-shard-4-1", on.options(), 4)->last.index, 3u);
        EXPECT_EQ((*ReadShardsFile(on.disk, "/d"))->GenerationOf(4), kFirstGeneration);
      });
}

}  // namespace
}  // namespace beachdb::cluster
