// Tests the directory store on a simulated disk: power cuts, crashes, errors and races. The
// behaviour that all stores share is tested in tests/tools/object_store.
#include "objects/directory_store.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/failpoint.h"
#include "base/random.h"
#include "objects/outcome_test_util.h"
#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::objects {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

using StoreContents = std::map<std::string, std::string>;

constexpr char kRoot[] = "/backups/shop";
constexpr char kUnfinished[] = "/backups/shop/.unfinished";

// One process that uses the store on `disk`.
struct StoreProcess {
  explicit StoreProcess(SimDisk& disk, std::uint64_t seed = 1)
      : fs(disk),
        world(fs, seed, SimWorld::Threads::kInline),
        store(*OpenDirectoryStore(kRoot, world)) {}

  StoreContents Contents() const {
    StoreContents contents;
    const std::vector<ObjectInfo> listed = *store->List("", "", 100);
    for (const ObjectInfo& object : listed) {
      contents[object.name] = **store->Read(object.name, ObjectStore::kWholeObject);
    }
    return contents;
  }

  FaultFileSystem fs;
  SimWorld world;
  std::unique_ptr<ObjectStore> store;
};

// Runs creations and deletions, and cuts the power after each operation of the disk. Returns the
// first cut after which the store holds neither the state before the running call nor that after.
std::string FirstBadPowerCut() {
  const std::pair<std::string, std::optional<std::string>> kChanges[] = {
      {"log/segments/1", std::string(1500, 'a')},
      {"log/segments/2", "b"},
      {"top", ""},
      {"log/pieces/1/x", "c"},
      {"log/segments/1", std::nullopt},
      {"log/pieces/1/x", std::nullopt},
      {"log/pieces/1/x", "again"},
      {"log/segments/2", std::nullopt},
      {"log/segments/00000000000123456789", "d"},
      {"log/segments/00000000000123456789", std::nullopt},
  };
  SimDisk disk;
  std::vector<StoreContents> states(1);
  std::vector<std::uint64_t> returned_at;
  {
    const StoreProcess process(disk);
    for (const auto& [name, bytes] : kChanges) {
      StoreContents state = states.back();
      if (bytes) {
        EXPECT_EQ(Outcome(process.store->Create(name, *bytes)), "ok");
        state[name] = *bytes;
      } else {
        EXPECT_EQ(Outcome(process.store->Delete(name)), "ok");
        state.erase(name);
      }
      states.push_back(std::move(state));
      returned_at.push_back(disk.Mark());
    }
  }
  const DiskJournal journal = disk.TakeJournal();
  DiskHistory history(journal);
  for (std::size_t cut = 0; cut <= journal.events.size(); ++cut) {
    history.AdvanceTo(cut);
    const auto done = static_cast<std::size_t>(
        std::lower_bound(returned_at.begin(), returned_at.end(), cut) - returned_at.begin());
    for (const CutPolicy& policy :
         {CutPolicy{DataFate::kLost, NameFate::kLost}, CutPolicy{DataFate::kLost, NameFate::kKept},
          CutPolicy{DataFate::kSectors, NameFate::kSubset},
          CutPolicy{DataFate::kTornNoise, NameFate::kPrefix}}) {
      SimDisk after(history.Cut(policy, cut));
      const StoreContents found = StoreProcess(after).Contents();
      if (found != states[done] && found != states[std::min(done + 1, states.size() - 1)]) {
        return fmt::format("event {}, {}, after {} calls", cut, policy.ToString(), done);
      }
    }
  }
  return "";
}

TEST(DirectoryStoreTest, APowerCutKeepsEveryFinishedChangeAndNoPartOfAnObject) {
  EXPECT_EQ(FirstBadPowerCut(), "");
}

TEST(DirectoryStoreTest, SkippingAnySyncIsNoticed) {
  for (const FailpointInfo& info : kFailpoints) {
    if (info.kind != FailpointKind::kSync || !info.name.starts_with("object_")) continue;
    ASSERT_TRUE(ArmFailpoint(info.name, {.action = FailpointAction::kSkip}).ok());
    EXPECT_NE(FirstBadPowerCut(), "") << info.name << " can be skipped";
    DisarmFailpoints();
  }
}

// The files of these objects share only some of their folders.
constexpr char kBeforeHead[] = "log/00000000000000010000";
constexpr char kHead[] = "log/00000000000100000000";

// Returns whether a call of the kind `look` tells the process that the object exists.
bool SeesObject(ObjectStore& store, int look) {
  if (look == 0) return store.Read(kHead, 1)->has_value();
  if (look == 1) return store.List("log/", "", 2)->size() == 2;
  return store.Create(kHead, "bytes").ok();
}

TEST(DirectoryStoreTest, AnObjectOfACrashedWriterIsDurableOnceAnotherProcessHasSeenIt) {
  for (int look = 0; look < 3; ++look) {
    bool finished = false;
    for (std::uint64_t changes = 0; !finished; ++changes) {
      SCOPED_TRACE(fmt::format("look {}, crash after {} changes", look, changes));
      SimDisk disk;
      StoreProcess crashed(disk, 1);
      ASSERT_EQ(Outcome(crashed.store->Create(kBeforeHead, "")), "ok");
      crashed.fs.FreezeAfter(changes);
      finished = crashed.store->Create(kHead, "bytes").ok();
      const bool seen = SeesObject(*StoreProcess(disk, 2).store, look);
      disk.CutPower({DataFate::kLost, NameFate::kLost}, changes);
      if (!seen) continue;
      EXPECT_EQ(StoreProcess(disk, 3).Contents(),
                (StoreContents{{kBeforeHead, ""}, {kHead, "bytes"}}));
    }
  }
}

TEST(DirectoryStoreTest, ReadingSyncsNothingWhileNoCreationIsUnfinished) {
  SimDisk disk;
  StoreProcess process(disk);
  ASSERT_EQ(Outcome(process.store->Create("a/b", "x")), "ok");
  const std::uint64_t changes = process.fs.ChangeCount();
  EXPECT_THAT(process.Contents(), SizeIs(1));
  EXPECT_EQ(process.fs.ChangeCount(), changes);
}

TEST(DirectoryStoreTest, TheDirectoryIsCreatedOnlyWithTheFirstObject) {
  SimDisk disk;
  const StoreProcess process(disk);
  EXPECT_THAT(process.Contents(), IsEmpty());
  EXPECT_EQ(*process.store->Read("a/b", 1), std::nullopt);
  EXPECT_EQ(Outcome(process.store->Delete("a/b")), "ok");
  EXPECT_THAT(*disk.List("/"), IsEmpty());
}

TEST(DirectoryStoreTest, ADirectoryThatHasVanishedIsNeitherEmptyNorCreatedAgain) {
  SimDisk disk;
  const StoreProcess writer(disk);
  const StoreProcess reader(disk);
  ASSERT_EQ(Outcome(writer.store->Create("a", "x")), "ok");
  ASSERT_THAT(reader.Contents(), SizeIs(1));

  ASSERT_EQ(Outcome(disk.Rename("/backups", "/unmounted")), "ok");
  for (const StoreProcess* process : {&writer, &reader}) {
    EXPECT_THAT(Outcome(process->store->Create("b", "y")), HasSubstr("has vanished"));
    EXPECT_TRUE(FailsWith(process->store->Read("a", 1), Code::kIoError));
    EXPECT_TRUE(FailsWith(process->store->List("", "", 1), Code::kIoError));
    EXPECT_TRUE(FailsWith(process->store->Delete("a"), Code::kIoError));
  }
  ASSERT_THAT(*disk.List("/"), ElementsAre("unmounted"));

  ASSERT_EQ(Outcome(disk.Rename("/unmounted", "/backups")), "ok");
  ASSERT_EQ(Outcome(writer.store->Create("b", "y")), "ok");
  EXPECT_EQ(reader.Contents(), (StoreContents{{"a", "x"}, {"b", "y"}}));

  ASSERT_EQ(Outcome(disk.Rename("/backups", "/deleted")), "ok");
  ASSERT_EQ(Outcome(disk.CreateDirectory(kRoot)), "ok");
  ASSERT_EQ(Outcome(writer.store->Create("c", "z")), "ok");
  EXPECT_EQ(reader.Contents(), (StoreContents{{"c", "z"}}));
}

// Removes the directory before each change of a creation and a deletion.
TEST(DirectoryStoreTest, ARequestDuringWhichTheDirectoryVanishesFailsAndDoesNotCreateIt) {
  for (int step = 1;; ++step) {
    SCOPED_TRACE(step);
    SimDisk disk;
    StoreProcess process(disk);
    ASSERT_EQ(Outcome(process.store->Create("old/a", "x")), "ok");
    int changes = 0;
    process.fs.BeforeChanges([&](const FileCall& call) {
      // The header names the moment before a new folder as a limit.
      if (call.op == FileOp::kCreateDirectory && call.path.ends_with("/new")) return;
      if (++changes != step) return;
      EXPECT_EQ(Outcome(disk.Rename("/backups", "/unmounted")), "ok");
    });
    std::string outcome = Outcome(process.store->Create("old/b", "y"));
    if (changes < step) outcome = Outcome(process.store->Create("new/c", "z"));
    if (changes < step) outcome = Outcome(process.store->Delete("new/c"));
    if (changes < step) {
      EXPECT_GT(step, 10);
      break;
    }
    EXPECT_THAT(outcome, HasSubstr("has vanished"));
    EXPECT_THAT(*disk.List("/"), ElementsAre("unmounted"));
  }
}

TEST(DirectoryStoreTest, ALeftoverIsNeverListedAndIsRemovedAfterAnHour) {
  SimDisk disk;
  StoreProcess process(disk);
  const auto fault = process.fs.Inject({.ops = {FileOp::kRemove}});
  ASSERT_EQ(Outcome(process.store->Create("a", "x")), "ok");
  process.fs.Remove(fault);
  ASSERT_EQ(Outcome(process.store->Create("b", "y")), "ok");
  EXPECT_THAT(*disk.List(kUnfinished), SizeIs(1)) << "its writer may still be at work";
  EXPECT_EQ(process.Contents(), (StoreContents{{"a", "x"}, {"b", "y"}}));
  process.world.clock().SleepNanos(3'602'000'000'000);
  ASSERT_EQ(Outcome(process.store->Create("c", "z")), "ok");
  EXPECT_THAT(*disk.List(kUnfinished), IsEmpty());
}

TEST(DirectoryStoreTest, AFolderIsRemovedWithItsLastObject) {
  SimDisk disk;
  const StoreProcess process(disk);
  for (const char* name : {"a/b/c/1", "a/b/c/2", "a/3"}) {
    ASSERT_EQ(Outcome(process.store->Create(name, "x")), "ok");
  }
  ASSERT_EQ(Outcome(process.store->Delete("a/b/c/1")), "ok");
  ASSERT_EQ(Outcome(process.store->Delete("a/b/c/2")), "ok");
  EXPECT_THAT(*disk.List("/backups/shop/a"), ElementsAre("3"));
  ASSERT_EQ(Outcome(process.store->Delete("a/3")), "ok");
  EXPECT_THAT(*disk.List(kRoot), ElementsAre(".unfinished"));
}

TEST(DirectoryStoreTest, APageOfNumberedObjectsReadsOnlyTheFoldersAroundIt) {
  constexpr std::size_t kObjects = 2000;
  constexpr std::size_t kPage = 100;
  constexpr std::uint64_t kStep = 200;  // A folder then has 50 objects.
  SimDisk disk;
  StoreProcess process(disk);
  std::vector<ObjectInfo> created;
  for (std::uint64_t i = 0; i < kObjects; ++i) {
    created.push_back({fmt::format("log/{:020}.segment", 999'999'800'000 + i * kStep), 1});
    ASSERT_EQ(Outcome(process.store->Create(created.back().name, "x")), "ok");
  }
  std::vector<ObjectInfo> listed;
  for (std::size_t pages = 0; pages <= kObjects / kPage; ++pages) {
    process.fs.StartRecording();
    const std::vector<ObjectInfo> page =
        *process.store->List("log/", listed.empty() ? "" : listed.back().name, kPage);
    listed.insert(listed.end(), page.begin(), page.end());
    std::size_t entries = 0;
    for (const FileCall& call : process.fs.StopRecording()) {
      if (call.op == FileOp::kList) entries += disk.List(call.path)->size();
    }
    EXPECT_LT(entries, 3 * kPage) << "page " << pages;
  }
  EXPECT_TRUE(listed == created);
}

// Returns a name that often starts with a number beside the boundary between two folders.
std::string RandomNumberedName(Random& random) {
  const std::uint64_t kBoundaries[] = {1,         10'000, 20'000, 100'000'000, 1'000'000'000'000,
                                       UINT64_MAX};
  const char* const kFolders[] = {"", "log/", "log/00000000000000010000-a/"};
  const char* const kEnds[] = {"", "-b", "7"};
  const std::string folder = kFolders[random.Uniform(3)];
  if (random.OneIn(8)) return folder + (random.OneIn(2) ? "0-notes" : "z");
  const std::uint64_t boundary = kBoundaries[random.Uniform(6)];
  const std::uint64_t number = boundary - random.Uniform(2);
  return fmt::format("{}{:020}{}", folder, number, kEnds[random.Uniform(3)]);
}

TEST(DirectoryStoreTest, NumberedObjectsAgreeWithAMapEvenIfSomeWereCopiedFromABucket) {
  for (CampaignSeeds seeds(10); const std::optional<std::uint64_t> seed = seeds.Next();) {
    SCOPED_TRACE(fmt::format("BEACHDB_SEED={}", *seed));
    Random random(*seed);
    SimDisk disk;
    const StoreProcess process(disk);
    ObjectStore& store = *process.store;
    StoreContents model;
    for (int step = 0; step < 300; ++step) {
      const std::string name = RandomNumberedName(random);
      const std::string bytes = std::to_string(step);
      if (random.OneIn(3)) {
        ASSERT_EQ(Outcome(store.Delete(name)), "ok");
        model.erase(name);
      } else if (random.OneIn(4)) {
        const std::string path = fmt::format("{}/{}", kRoot, name);
        ASSERT_TRUE(disk.CreateDirectory(path.substr(0, path.rfind('/'))).ok());
        ASSERT_TRUE(disk.WriteFileSynced(path, bytes).ok());
        model[name] = bytes;
      } else {
        const bool is_new = model.emplace(name, bytes).second;
        ASSERT_EQ(*store.Create(name, bytes), is_new ? Creation::kCreated : Creation::kExists);
      }
      ASSERT_EQ(*store.Read(name, ObjectStore::kWholeObject),
                model.contains(name) ? std::optional(model[name]) : std::nullopt);

      const std::string folder = random.OneIn(2) ? "" : "log/";
      std::string after = RandomNumberedName(random);
      if (random.OneIn(2)) after.resize(random.Uniform(after.size()));
      const std::size_t count = random.Uniform(30);
      std::vector<ObjectInfo> expected;
      for (auto at = model.upper_bound(after); at != model.end() && expected.size() < count; ++at) {
        if (at->first.starts_with(folder)) expected.push_back({at->first, at->second.size()});
      }
      ASSERT_TRUE(*store.List(folder, after, count) == expected) << folder << " after " << after;
    }
    for (const auto& object : model) ASSERT_EQ(Outcome(store.Delete(object.first)), "ok");
    EXPECT_THAT(*disk.List(kRoot), ElementsAre(".unfinished"));
  }
}

TEST(DirectoryStoreTest, AFailedCreationSaysWhyAndLeavesNothingBehind) {
  const struct {
    Fault fault;
    Code code;
    const char* text;
  } kCases[] = {
      {{.ops = {FileOp::kWrite}, .code = Code::kNoSpace}, Code::kNoSpace, ""},
      {{.ops = {FileOp::kSync}}, Code::kIoError, ""},
      {{.ops = {FileOp::kLink}}, Code::kIoError, ""},
      {{.ops = {FileOp::kLink}, .code = Code::kNotSupported}, Code::kInvalidArgument, "hard links"},
  };
  for (const auto& c : kCases) {
    SimDisk disk;
    StoreProcess process(disk);
    process.fs.Inject(c.fault);
    const Result<Creation> created = process.store->Create("a/b/c", "x");
    EXPECT_TRUE(FailsWith(created, c.code)) << Outcome(created);
    EXPECT_THAT(Outcome(created), HasSubstr(c.text));
    EXPECT_THAT(*disk.List(kRoot), ElementsAre(".unfinished"));
    EXPECT_THAT(*disk.List(kUnfinished), IsEmpty());
  }
}

TEST(DirectoryStoreTest, AnErrorIsNeverTakenForAMissingObject) {
  SimDisk disk;
  StoreProcess process(disk);
  ASSERT_EQ(Outcome(process.store->Create("a/b", "x")), "ok");
  process.fs.Inject({.ops = {FileOp::kOpen, FileOp::kList, FileOp::kRemove}});
  EXPECT_TRUE(FailsWith(process.store->Read("a/b", 1), Code::kIoError));
  EXPECT_TRUE(FailsWith(process.store->List("a/", "", 1), Code::kIoError));
  EXPECT_TRUE(FailsWith(process.store->Delete("a/b"), Code::kIoError));
  EXPECT_TRUE(FailsWith(process.store->Create("a", "x"), Code::kIoError));
  process.fs.Heal();
  EXPECT_THAT(Outcome(process.store->Create("a", "x")), HasSubstr("is not a regular file"));
}

// Competes for three names, and keeps emptying a folder that the other processes use too.
void RaceWithOthers(ObjectStore& store, const std::string& self, StoreContents& winners) {
  for (int round = 0; round < 3; ++round) {
    const std::string contested = fmt::format("won/{}", round);
    const std::string own = fmt::format("shared/deep/{}{}", self, round);
    const Result<Creation> creation = store.Create(contested, self);
    ASSERT_EQ(Outcome(creation), "ok");
    if (*creation == Creation::kCreated) {
      EXPECT_TRUE(winners.emplace(contested, self).second) << contested << " has two creators";
    }
    ASSERT_EQ(Outcome(store.Create(own, "x")), "ok");
    const Result<std::vector<ObjectInfo>> listed = store.List("shared/", "", 10);
    ASSERT_EQ(Outcome(listed), "ok");
    EXPECT_THAT(*listed, testing::Contains(ObjectInfo{own, 1}));
    // The sync of a deletion fails if its folder vanishes and reappears at that very moment.
    for (int attempt = 1; !store.Delete(own).ok(); ++attempt) ASSERT_LT(attempt, 3);
    EXPECT_EQ(Outcome(store.List("shared/", "", 10)), "ok");
  }
}

TEST(DirectoryStoreTest, RacingProcessesAgreeOnEachCreatorAndLeaveNoEmptyFolder) {
  CampaignSeeds seeds(40);
  while (const std::optional<std::uint64_t> seed = seeds.Next()) {
    SCOPED_TRACE(fmt::format("BEACHDB_SEED={}", *seed));
    SimDisk disk;
    SimWorld world(disk, *seed, SimWorld::Threads::kInterleaved);
    StoreContents winners;
    world.Run([&] {
      for (const char* self : {"p", "q", "r"}) {
        world.scheduler().Spawn(
            self, [&, self] { RaceWithOthers(**OpenDirectoryStore(kRoot, world), self, winners); });
      }
    });
    EXPECT_THAT(winners, SizeIs(3));
    EXPECT_EQ(StoreProcess(disk).Contents(), winners);
    EXPECT_THAT(*disk.List(kRoot), ElementsAre(".unfinished", "won"));
    ASSERT_THAT(*disk.List(kUnfinished), IsEmpty());
  }
}

}  // namespace
}  // namespace beachdb::objects
