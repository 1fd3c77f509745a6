#include "tests/cluster/simulated/missing_files.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <optional>
#include <set>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "raft_store/log_layout.h"
#include "raft_store/offline.h"
#include "raft_store/raft_files.h"
#include "server_base/data_directory.h"
#include "tests/cluster/simulated/scenario_steps.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::cluster_test {
namespace {

using cluster::DirectoryAbove;
using Paths = std::vector<std::string>;

bool IsFolderOn(SimDisk& disk, const std::string& path) {
  return *disk.KindOf(path) == NameKind::kDirectory;
}

Paths EntriesOf(SimDisk& disk, const std::string& folder) {
  Paths paths = *disk.List(folder);
  for (std::string& path : paths) path.insert(0, folder + "/");
  return paths;
}

// Returns `top` and all paths below it, each folder before its contents.
Paths TreeOf(SimDisk& disk, const std::string& top) {
  if (!*disk.Exists(top)) return {};
  Paths paths = {top};
  for (std::size_t i = 0; i < paths.size(); ++i) {
    if (!IsFolderOn(disk, paths[i])) continue;
    for (std::string& path : EntriesOf(disk, paths[i])) paths.push_back(std::move(path));
  }
  return paths;
}

void SyncAllFolders(SimDisk& disk) {
  ASSERT_TRUE(disk.SyncDirectory("/").ok());
  for (const std::string& path : TreeOf(disk, "/db")) {
    if (!IsFolderOn(disk, path)) continue;
    ASSERT_TRUE(disk.SyncDirectory(path).ok());
  }
}

bool IsSetAside(const std::string& path) { return path.find("old-") != std::string::npos; }

// Returns whether a member needs the file for as long as it exists. That excludes the files of a
// replaced database, and those of a replica that the node has begun to delete.
bool IsEssential(SimDisk& disk, const std::string& path) {
  const std::string member =
      path.starts_with("/db/shards/") ? path.substr(0, path.find('/', 11)) : "/db";
  if (IsSetAside(path) || disk.Has(member + ".unused")) return false;
  const Result<std::string> engine = EnginePath(disk, member);
  return path == member + "/NODE" || path == member + "/raft/VOTE" || path == member + "/ENGINE" ||
         path == "/db/SHARDS" || (engine.ok() && path == *engine + "/CURRENT");
}

Paths EssentialFilesOn(SimDisk& disk) {
  Paths paths = TreeOf(disk, "/db");
  std::erase_if(paths, [&](const std::string& path) { return !IsEssential(disk, path); });
  return paths;
}

// Returns whether the file exists, if only in a replica that was set aside.
bool IsKept(SimDisk& disk, const std::string& path) {
  return std::ranges::any_of(TreeOf(disk, "/db"), [&](std::string kept) {
    if (const std::size_t at = kept.find(".old-"); at != std::string::npos)
      kept.erase(at, kept.find('/', at) - at);
    return kept == path;
  });
}

// Any subset is possible, but those that accidents produce are more likely.
Paths DrawAbsentPaths(SimDisk& disk, Random& random) {
  Paths all = TreeOf(disk, "/db");
  std::erase_if(all, IsSetAside);
  Paths folders = all;
  std::erase_if(folders, [&](const std::string& path) {
    return !IsFolderOn(disk, path) || path.ends_with("/LOCK");
  });
  const auto draw = [&](const Paths& from) { return from[random.Uniform(from.size())]; };
  const auto thin_out = [&](Paths paths, std::uint64_t percent) {
    std::erase_if(paths,
                  [&](const std::string& /*path*/) { return random.Uniform(100) >= percent; });
    return paths;
  };
  const std::string folder = random.Uniform(2) == 0 ? "/db" : draw(folders);
  Paths entries = EntriesOf(disk, folder);
  switch (random.Uniform(7)) {
    case 0:
      return {draw(all)};
    case 1:
      return {draw(EssentialFilesOn(disk))};
    case 2:
      return {draw(folders)};
    case 3:
      return thin_out(entries, 50);
    case 4:
      return thin_out(entries, 90);
    case 5:
      std::erase(entries, folder + "/NODE");
      return entries;
    default:
      return thin_out({all.begin() + 1, all.end()}, 15);
  }
}

// IDENTITY and a MANIFEST without any other evidence are what a crash leaves of a database's
// creation, and the engine sets them aside. The node would then need an operator to rename them
// back, so this function makes them absent with the rest.
void AvoidLookingLikeACrash(SimDisk& disk, Paths& absent) {
  for (const char* evidence : {"/db/NODE", "/db/NODE.lock", "/db/CURRENT"}) {
    if (disk.Has(evidence) && std::ranges::count(absent, evidence) == 0) return;
  }
  for (const std::string& path : EntriesOf(disk, "/db")) {
    if (path == "/db/IDENTITY" || path.starts_with("/db/MANIFEST")) absent.push_back(path);
  }
}

using LogFiles = std::map<std::string, std::string>;  // the contents by path

LogFiles LogFilesIn(SimDisk& disk, const std::string& folder) {
  LogFiles files;
  for (const std::string& path : TreeOf(disk, folder)) {
    if (path.ends_with(cluster::kRaftLogSuffix) && path.find("/raft/") != std::string::npos)
      files[path] = disk.Contents(path);
  }
  return files;
}

// Zeroes the newest file of each Raft log in `folder` after its header.
void ZeroLogs(SimDisk& disk, const std::string& folder) {
  std::map<std::string, std::string> newest_by_log;
  for (const auto& [path, contents] : LogFilesIn(disk, folder))
    newest_by_log[DirectoryAbove(path)] = path;
  for (const auto& [log, path] : newest_by_log) {
    std::string bytes = disk.Contents(path);
    std::fill(bytes.begin() + cluster::kRaftFileHeaderSize, bytes.end(), '\0');
    disk.SetContents(path, bytes);
  }
}

void ReplaceLogs(SimDisk& disk, const std::string& folder, const LogFiles& older) {
  for (const auto& [path, contents] : LogFilesIn(disk, folder))
    ASSERT_TRUE(disk.RemoveFile(path).ok());
  for (const auto& [path, contents] : older) {
    if (!*disk.Exists(DirectoryAbove(path))) continue;
    ASSERT_TRUE(disk.WriteFileSynced(path, contents).ok());
  }
  SyncAllFolders(disk);
}

}  // namespace

// ---- AbsentFiles --------------------------------------------------------------------------------

AbsentFiles::AbsentFiles(SimDisk& disk, const std::vector<std::string>& paths, Folders folders)
    : disk_(disk) {
  for (const std::string& top : paths) {
    const Paths tree = TreeOf(disk, top);
    if (tree.empty()) continue;  // It was inside an earlier path.
    paths_.push_back(top);
    const bool is_folder = IsFolderOn(disk, top);
    for (const std::string& path : tree) {
      if (IsFolderOn(disk, path)) {
        folders_.push_back(path);
      } else {
        files_[path] = disk.Contents(path);
      }
    }
    EXPECT_TRUE(RemoveTree(disk, top).ok());
    if (!is_folder || folders == Folders::kVanish) continue;
    EXPECT_TRUE(disk.CreateDirectory(top).ok());
  }
  SyncAllFolders(disk);
}

void AbsentFiles::Return() const {
  for (const std::string& path : paths_) ASSERT_TRUE(RemoveTree(disk_, path).ok());
  for (const std::string& path : folders_) ASSERT_TRUE(disk_.CreateDirectory(path).ok());
  for (const auto& [path, contents] : files_) {
    ASSERT_TRUE(disk_.CreateDirectory(DirectoryAbove(path)).ok());
    ASSERT_TRUE(disk_.WriteFileSynced(path, contents).ok());
  }
  SyncAllFolders(disk_);
}

// ---- the rounds ---------------------------------------------------------------------------------

MissingFilesFault::MissingFilesFault(SimCluster& sim, std::vector<std::string> tags,
                                     std::function<void()> settle, EventCounts& counts)
    : sim_(sim),
      tags_(std::move(tags)),
      settle_(std::move(settle)),
      counts_(counts),
      random_(sim.world.Seed()) {
  const bool is_auto = random_.Uniform(2) == 0;
  for (int i = 0; i < sim_.size(); ++i) {
    sim_.node(i).may_fail = true;
    sim_.node(i).settings.cluster = is_auto ? service::kClusterAuto : service::kClusterJoin;
  }
}

void MissingFilesFault::RunRound() {
  // A new cluster that has flushed nothing is as interesting as one with tables and many logs.
  Write(sim_.Leader(), random_.Uniform(2) == 0 ? 2 : 40);
  random_.Uniform(3) == 0 ? HitAllNodes() : HitOneNode();
  AwaitWholeCluster();
  for (int i = 0; i < sim_.size(); ++i)
    sim_.WaitUntil("the node serves all acknowledged writes", [&] { return Read(i); });
  ++counts_["rounds"];
}

// The victim and an outdated node start first, so the latest writes depend on the victim's vote.
// In some rounds the victim keeps its files, but logs that were at rest lose their ends for good.
void MissingFilesFault::HitOneNode() {
  const int victim = static_cast<int>(random_.Uniform(3));
  const int outdated = (victim + 1 + static_cast<int>(random_.Uniform(2))) % 3;
  const int intact = 3 - victim - outdated;
  const cluster::NodeId id = sim_.StatusOf(victim).self;
  SimDisk& disk = sim_.machine(victim).disk();
  const bool shortens = random_.Uniform(3) == 0;
  const std::string logs =
      disk.Has("/db/SHARDS") && random_.Uniform(2) == 0 ? "/db/shards" : "/db/raft";
  const LogFiles older = LogFilesIn(disk, logs);
  sim_.Crash(outdated);
  sim_.LeaderOtherThan(outdated);
  Write(intact, random_.Uniform(3) == 0 ? 24 : 4);
  if (shortens) sim_.Pass(7000);
  sim_.Crash(intact);
  EndNode(victim);

  if (shortens) {
    sim_.Note(fmt::format("node {} loses the ends of the logs in {}", victim, logs));
    random_.Uniform(2) == 0 ? ZeroLogs(disk, logs) : ReplaceLogs(disk, logs, older);
    ++counts_["shortened_logs"];
  }
  const AbsentFiles absent = shortens ? AbsentFiles(disk, {}) : TakeFiles(victim);
  sim_.node(victim).settings.auto_rejoin = random_.Uniform(4) == 0 ? 1 : 0;
  sim_.Start(outdated);
  StartWithout(victim, absent);
  sim_.node(victim).settings.auto_rejoin = 0;
  Exercise();
  sim_.Start(intact);
  sim_.Leader();
  Exercise();
  const bool runs = sim_.IsRunning(victim);
  const bool is_replaced = runs && sim_.StatusOf(victim).self != id;
  // Returning files overwrite the new ones, which is safe only while the others are up to date.
  if (is_replaced || (runs && random_.Uniform(2) == 0)) AwaitWholeCluster();
  if (is_replaced) ++counts_["new_ids"];
  if (shortens || random_.Uniform(3) == 0) {
    ++counts_["lost_for_good"];
    if (!runs) ReplaceAsOperator(victim);
    return;
  }

  sim_.Pass(500);
  EndNode(victim);
  StartWithReturned(victim, absent);
  if (!is_replaced) {
    EXPECT_EQ(sim_.StatusOf(victim).self, id) << "the node does not work with its files";
  }
  sim_.Heal();
  if (!is_replaced) return;
  Exercise();
  sim_.Wipe(victim);
  sim_.Start(victim);
}

void MissingFilesFault::HitAllNodes() {
  std::vector<cluster::NodeId> ids;
  std::vector<AbsentFiles> absent;
  ids.reserve(static_cast<std::size_t>(sim_.size()));
  for (int i = 0; i < sim_.size(); ++i) ids.push_back(sim_.StatusOf(i).self);
  for (int i = 0; i < sim_.size(); ++i) EndNode(i);
  // Often all machines have the same accident.
  const std::optional<Random> same =
      random_.Uniform(2) == 0 ? std::optional(random_) : std::nullopt;
  for (int i = 0; i < sim_.size(); ++i) {
    if (same) random_ = *same;
    absent.push_back(TakeFiles(i));
    // Nodes without any trace of their past would rightly join or form a cluster as new members.
    if (!sim_.machine(i).disk().Has("/db/NODE")) sim_.Isolate(i);
  }
  for (int i = 0; i < sim_.size(); ++i) StartWithout(i, absent[static_cast<std::size_t>(i)]);
  Exercise();
  sim_.Pass(500);
  for (int i = 0; i < sim_.size(); ++i) EndNode(i);
  for (int i = 0; i < sim_.size(); ++i) {
    StartWithReturned(i, absent[static_cast<std::size_t>(i)]);
    EXPECT_EQ(sim_.StatusOf(i).self, ids[static_cast<std::size_t>(i)])
        << "node " << i << " does not work with its files";
  }
  sim_.Heal();
  ++counts_["rounds_on_all_nodes"];
}

void MissingFilesFault::EndNode(int i) {
  const std::uint64_t how = random_.Uniform(3);
  if (how == 0 && sim_.IsRunning(i)) sim_.Stop(i);
  how == 1 ? sim_.CutPower(i) : sim_.Crash(i);
  sim_.machine(i).Boot();
}

AbsentFiles MissingFilesFault::TakeFiles(int i) {
  SimDisk& disk = sim_.machine(i).disk();
  Paths paths = DrawAbsentPaths(disk, random_);
  AvoidLookingLikeACrash(disk, paths);
  sim_.Note(fmt::format("node {} lacks {}", i, paths));
  counts_["absent_paths"] += paths.size();
  using enum AbsentFiles::Folders;
  return {disk, paths, random_.Uniform(2) == 0 ? kVanish : kStayEmpty};
}

void MissingFilesFault::StartWithout(int i, const AbsentFiles& absent) {
  SimDisk& disk = sim_.machine(i).disk();
  const Paths before = EssentialFilesOn(disk);
  sim_.Start(i);
  const std::optional<Error> error = sim_.node(i).error;
  if (!error) return;
  sim_.Crash(i);
  ++counts_["refused_starts"];
  EXPECT_THAT(error->code(), testing::AnyOf(Code::kCorruption, Code::kInvalidArgument));
  for (const std::string& path : before) EXPECT_TRUE(disk.Has(path)) << "removed: " << path;
  for (const std::string& path : EssentialFilesOn(disk))
    EXPECT_FALSE(absent.files().contains(path)) << "created anew: " << path;
}

void MissingFilesFault::StartWithReturned(int i, const AbsentFiles& absent) {
  SimDisk& disk = sim_.machine(i).disk();
  sim_.Note(fmt::format("the files of node {} return", i));
  absent.Return();
  const Paths essential = EssentialFilesOn(disk);
  sim_.Isolate(i);
  sim_.Start(i);
  sim_.Pass(300);
  for (const std::string& path : essential)
    EXPECT_TRUE(IsKept(disk, path)) << "destroyed: " << path;
  ++counts_["returns"];
}

void MissingFilesFault::ReplaceAsOperator(int i) {
  sim_.Crash(i);
  sim_.machine(i).Boot();
  bool needs_empty_directory = !sim_.machine(i).disk().Has("/db/NODE");
  if (!needs_empty_directory) {
    const Result<cluster::Rejoined> rejoined =
        cluster::Rejoin("/db", {.memory_budget = 8u << 20,
                                .write_buffer = 256u << 10,
                                .log = [](LogLevel, std::string_view) {},
                                .environment = &sim_.machine(i)});
    // Only the log of a founder may have recorded the other members.
    needs_empty_directory = !rejoined.ok();
    if (needs_empty_directory) {
      ASSERT_THAT(rejoined.error().message(), testing::HasSubstr("with an empty directory"));
    }
  }
  if (needs_empty_directory) sim_.Wipe(i);
  sim_.Start(i);
}

void MissingFilesFault::AwaitWholeCluster() {
  const auto has_these_members = [this] {
    std::set<cluster::NodeId> running;
    std::set<cluster::NodeId> members;
    for (int i = 0; i < sim_.size(); ++i) running.insert(sim_.StatusOf(i).self);
    const ClusterStatus status = sim_.StatusOf(sim_.FindLeader().value_or(0));
    for (const cluster::MemberStatus& one : status.members) members.insert(one.member.id);
    return running == members;
  };
  sim_.WaitUntil("the three nodes are the members", has_these_members, 120 * kSecond);
  sim_.AwaitVoters(3);
  settle_();
}

// ---- the clients --------------------------------------------------------------------------------

void MissingFilesFault::Write(int via, int count) {
  for (int n = 0; n < count && sim_.IsRunning(via); ++n) {
    const std::string& tag = tags_[++writes_ % tags_.size()];
    const std::string key = fmt::format("{}{}", tag, writes_);
    const std::string value = RandomLetters(count > 10 ? 6000 : 10, writes_);
    if (sim_.Connect(via, kSecond).AskWords({"SET", key, value}) != "OK") continue;
    acknowledged_[tag].push_back(key);
    ++counts_["acknowledged_writes"];
  }
}

bool MissingFilesFault::Read(int via) {
  bool has_read_all = true;
  for (const auto& [tag, keys] : acknowledged_) {
    if (!sim_.IsRunning(via)) return false;
    const std::string reply =
        sim_.Connect(via, kSecond / 2).Ask(fmt::format("EXISTS {}", fmt::join(keys, " ")));
    if (reply.starts_with('-') || reply.starts_with('(')) {
      has_read_all = false;
      continue;
    }
    EXPECT_EQ(reply, std::to_string(keys.size()))
        << "node " << via << " lacks acknowledged writes with the tag " << tag;
  }
  return has_read_all;
}

void MissingFilesFault::Exercise() {
  sim_.Pass(1000);  // Several elections fit into this time.
  for (int i = 0; i < sim_.size(); ++i) {
    Read(i);
    Write(i, 1);
  }
}

void RunMissingFilesCampaign(const std::string& name, std::uint64_t quick,
                             const std::function<void(std::uint64_t seed, EventCounts&)>& run) {
  const testing::TestInfo& test = *testing::UnitTest::GetInstance()->current_test_info();
  CampaignSeeds seeds(quick);
  EventCounts counts;
  while (const auto seed = testing::Test::HasFailure() ? std::nullopt : seeds.Next()) {
    // The seed is printed first, in case the run aborts.
    std::printf("seed %lu\n", *seed);
    std::fflush(stdout);
    run(*seed, counts);
    ++counts["seeds"];
    if (!testing::Test::HasFailure()) continue;
    std::printf("replay: BEACHDB_SEED=%lu %s --gtest_filter=%s.%s\n", *seed,
                program_invocation_name, test.test_suite_name(), test.name());
  }
  std::string totals;
  for (const auto& [event, count] : counts) totals += fmt::format(" {}={}", event, count);
  std::printf("PROOF %s%s\n", name.c_str(), totals.c_str());
}

}  // namespace beachdb::cluster_test
