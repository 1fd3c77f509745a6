// Runs random operations on a log and a vote file, cuts the power after every disk operation, and
// compares what is recovered with a model. Each round continues from a cut of the previous round.
// Where the log is at rest, it is also damaged, and must then be complete or refused.
//
//   BEACHDB_SEED=<s>        sets the first seed
//   BEACHDB_RAFT_SEEDS=<n>  runs n seeds (default 1)
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/failpoint.h"
#include "base/random.h"
#include "base/try.h"
#include "raft_store/raft_files.h"
#include "raft_store/raft_log.h"
#include "raft_store/vote_file.h"
#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"
#include "tests/support/test_world.h"

namespace beachdb::cluster::raft_log_model_test {
namespace {

constexpr RaftLogOptions kOptions{.file_bytes = 2048, .cache_bytes = 1000, .piece_bytes = 1200};

struct Model {
  LogPosition start;              // the base of the last Reset
  std::vector<LogEntry> entries;  // everything after `start`, including dropped entries
  std::uint64_t base_min = 0;
  std::uint64_t base_max = 0;
  std::uint64_t commit = 0;
  Vote vote;

  std::uint64_t last() const { return start.index + entries.size(); }
  const LogEntry& At(std::uint64_t index) const { return entries[index - start.index - 1]; }
  void Append(const LogEntry& entry, std::uint64_t new_commit) {
    entries.resize(entry.index - start.index - 1);
    entries.push_back(entry);
    commit = std::max(commit, new_commit);
  }
};

// Says whether the log shares its syncs with that of a second replica.
enum class Syncs : std::uint8_t { kOwn, kShared };

struct Store {
  void Close() {
    log.reset();
    votes.reset();
    neighbor.reset();
    node_log.reset();
  }

  Syncs syncs = Syncs::kOwn;
  std::unique_ptr<NodeLog> node_log = {};
  std::unique_ptr<RaftLog> neighbor = {};
  std::unique_ptr<RaftLog> log = {};
  std::unique_ptr<VoteFile> votes = {};

  Status Open(Environment& world) {
    Close();
    ASSIGN_OR_RETURN(log, RaftLog::Open(world, "/raft", {7, 1}, kOptions));
    ASSIGN_OR_RETURN(votes, VoteFile::Open(world.file_system(), "/raft", {7, 1}));
    if (syncs == Syncs::kOwn) {
      log->StateEnds();
      return OkStatus();
    }
    ASSIGN_OR_RETURN(neighbor, RaftLog::Open(world, "/neighbor", {7, 2}, kOptions));
    node_log = std::make_unique<NodeLog>(world, Logger([](LogLevel, std::string_view) {}),
                                         NodeLogOptions{"/", 7, 1024, [] {}});
    log->UseNodeLog(*node_log, [] {});
    neighbor->UseNodeLog(*node_log, [] {});
    log->StateEnds();
    return node_log->RemoveEarlierLogs();
  }

  // Lets the node log commit the buffered entries together with one of the neighbor.
  Status Share() const {
    const auto payload = std::make_shared<const std::string>(100, 'n');
    neighbor->Append({neighbor->last_index() + 1, 1, EntryKind::kData, payload}, 0);
    RETURN_IF_ERROR(neighbor->BeginSync());
    RETURN_IF_ERROR(log->BeginSync());
    node_log->Commit();
    return neighbor->Sync();
  }

  bool Matches(const Model& model) const {
    const LogPosition base = log->base();
    if (base.index < model.base_min || base.index > model.base_max ||
        log->last_index() != model.last() || log->commit() != model.commit ||
        votes->vote() != model.vote ||
        base.term !=
            (base.index == model.start.index ? model.start.term : model.At(base.index).term)) {
      return false;
    }
    const std::vector<EntryOutline> outline = log->Outline();
    std::uint64_t bytes = 0;
    for (std::uint64_t index = model.last(); index > base.index; --index) {
      const LogEntry& want = model.At(index);
      const Result<LogEntry> got = log->Read(index);
      bytes += RaftRecordSize(want.payload->size());
      if (!got.ok() || got->outline() != want.outline() || *got->payload != *want.payload ||
          outline[index - base.index - 1] != want.outline() || log->TermAt(index) != want.term ||
          log->BytesAfter(index - 1) != bytes) {
        return false;
      }
    }
    return true;
  }

  // Returns the one of the `allowed` models that the store holds.
  Result<Model> Recover(Environment& world, const std::vector<Model>& allowed) {
    RETURN_IF_ERROR(Open(world));
    for (Model model : allowed) {
      if (!Matches(model)) continue;
      model.base_min = model.base_max = log->base().index;
      return model;
    }
    return Error(Code::kCorruption,
                 fmt::format("recovered entries ({}, {}] and term {}, which no model allows",
                             log->base().index, log->last_index(), votes->vote().term));
  }
};

// The models that a power cut may leave, from the journal index `from` on.
struct Period {
  std::uint64_t from = 0;
  std::vector<Model> allowed;
};

using LogFiles = std::map<std::string, std::string>;  // the contents by path

LogFiles LogFilesOn(SimDisk& disk) {
  LogFiles files;
  const std::vector<std::uint64_t> numbers = *ListRaftFiles(disk, "/raft");
  for (const std::uint64_t number : numbers)
    files[RaftFilePath("/raft", number)] = disk.Contents(RaftFilePath("/raft", number));
  return files;
}

// Returns the files without any record or mark in the newest one.
LogFiles Zeroed(LogFiles files) {
  std::string& newest = files.rbegin()->second;
  std::fill(newest.begin() + kRaftFileHeaderSize, newest.end(), '\0');
  return files;
}

// Replaces the log's files in `cut`. The log must then have all entries, or name a file.
Status CheckIsCompleteOrRefused(const DiskImage& cut, const LogFiles& files, Syncs syncs,
                                Model model) {
  SimDisk disk(cut);
  for (const auto& [path, contents] : LogFilesOn(disk)) RETURN_IF_ERROR(disk.RemoveFile(path));
  for (const auto& [path, contents] : files) RETURN_IF_ERROR(disk.WriteFileSynced(path, contents));
  model.base_min = model.start.index;  // An older copy may still have dropped files.
  TestWorld world(disk);
  const Result<Model> found = Store{syncs}.Recover(world, {model});
  if (found.ok() || found.error().message().find(".raft at offset") != std::string::npos)
    return OkStatus();
  return found.error();
}

class Round {
 public:
  Round(const DiskImage& image, std::vector<Model> allowed, Random& random, Syncs syncs)
      : random_(random),
        disk_(image),
        // Each process needs another ID for its node log.
        world_(faults_, syncs == Syncs::kShared ? random.Next() : 1),
        store_{syncs},
        periods_{{0, std::move(allowed)}} {}

  Status Run(int operations) {
    RETURN_IF_ERROR(Reopen());
    older_ = LogFilesOn(disk_);
    for (int i = 0; i < operations; ++i) {
      if (random_.OneIn(shares() ? 12 : 4)) InjectFault();
      const bool done = Operate().ok();
      const bool injected = faults_.FaultCount() > faults_seen_;
      faults_seen_ = faults_.FaultCount();
      if (!done && !injected) return Error(Code::kIoError, "an operation failed without a fault");
      if (!done) store_.Close();
      faults_.Heal();
      if (!done || random_.OneIn(12)) RETURN_IF_ERROR(Reopen());
      if (!store_.Matches(live_)) return Error(Code::kCorruption, "the open log is wrong");
    }
    store_.Close();
    rests_.insert(disk_.event_count());
    return OkStatus();
  }

  // Checks a cut at every point, and stores one of the cuts in `image` and `allowed`.
  Status CutEverywhere(DiskImage& image, std::vector<Model>& allowed) {
    const DiskJournal journal = disk_.TakeJournal();
    DiskHistory history(journal);
    const std::size_t chosen = random_.Uniform(journal.events.size());
    std::size_t period = 0;
    for (std::size_t event = 0; event <= journal.events.size(); ++event) {
      while (period + 1 < periods_.size() && periods_[period + 1].from <= event) ++period;
      history.AdvanceTo(event);
      const CutPolicy policy{static_cast<DataFate>(random_.Uniform(9)),
                             static_cast<NameFate>(random_.Uniform(4))};
      const DiskImage cut = history.Cut(policy, random_.Next());
      SimDisk after(cut);
      TestWorld world(after);
      RETURN_IF_ERROR(Store{store_.syncs}
                          .Recover(world, periods_[period].allowed)
                          .WithContext(fmt::format("cut {} at {}: ", policy.ToString(), event)));
      if (rests_.contains(event)) {
        RETURN_IF_ERROR(DamageAtRest(cut, periods_[period].allowed.front())
                            .WithContext(fmt::format("damage at {}: ", event)));
      }
      if (event != chosen) continue;
      image = cut;
      allowed = periods_[period].allowed;
    }
    return OkStatus();
  }

 private:
  bool shares() const { return store_.syncs == Syncs::kShared; }
  void Allow(std::vector<Model> models) {
    periods_.push_back({disk_.event_count(), std::move(models)});
  }
  void Settle(const Model& model) {
    durable_ = model;
    Allow({model});
  }

  Status DamageAtRest(const DiskImage& cut, const Model& model) {
    SimDisk disk(cut);
    const LogFiles files = LogFilesOn(disk);
    RETURN_IF_ERROR(CheckIsCompleteOrRefused(cut, Zeroed(files), store_.syncs, model));
    return CheckIsCompleteOrRefused(cut, std::exchange(older_, files), store_.syncs, model);
  }

  Status Rest() {
    RETURN_IF_ERROR(store_.log->Settle());
    rests_.insert(disk_.event_count());
    return OkStatus();
  }

  Status Reopen() {
    ASSIGN_OR_RETURN(live_, store_.Recover(world_, periods_.back().allowed));
    buffered_.clear();
    Settle(live_);
    return OkStatus();
  }

  // Ends the process during the next operation, with a crash or with a failed sync.
  void InjectFault() {
    const std::uint64_t kind = random_.Uniform(3);
    if (kind == 0) faults_.FreezeAfter(random_.Uniform(6));
    if (kind == 1) faults_.Inject({.ops = {FileOp::kSyncDirectory}});
    if (kind == 2) {
      faults_.Inject({.ops = {FileOp::kSync}, .then = [this](const FileCall& call) {
                        disk_.DropDirty(call.path, SimDisk::Dropped::kStays);
                      }});
    }
  }

  Status Operate() {
    const std::uint64_t dice = random_.Uniform(20);
    if (dice < 13) Append();
    if (dice < 10) {
      RETURN_IF_ERROR(Sync());
      if (dice == 0) return Rest();
      return dice < 4 ? store_.log->MarkDurable() : OkStatus();
    }
    if (dice < 13) return store_.log->Reserve(2, random_.Uniform(3000));
    if (dice < 16) return Drop();
    if (dice < 18) return StoreVote();
    return dice < 19 ? store_.log->PrepareSpace() : Reset();
  }

  void Append() {
    std::uint64_t index = live_.last() + 1;
    if (random_.OneIn(3)) {
      index -= random_.Uniform(index - std::max(live_.commit, live_.base_max));
      ++term_;
    }
    for (std::uint64_t count = 1 + random_.Uniform(4); count > 0; --count, ++index) {
      const std::size_t size = random_.Uniform(random_.OneIn(12) ? 3000 : shares() ? 80 : 500);
      const LogEntry entry{
          index, term_, random_.OneIn(4) ? EntryKind::kMembers : EntryKind::kData,
          std::make_shared<const std::string>(size, static_cast<char>(random_.Next()))};
      const std::uint64_t commit = std::min(index, live_.commit + (random_.OneIn(3) ? 1 : 0));
      std::erase_if(buffered_, [&](const auto& old) { return old.first.index >= index; });
      buffered_.emplace_back(entry, commit);
      live_.Append(entry, commit);
      store_.log->Append(entry, commit);
    }
  }

  Status Sync() {
    std::vector<Model> models = {durable_};
    for (const auto& [entry, commit] : buffered_) {
      models.push_back(models.back());
      models.back().Append(entry, commit);
    }
    Allow(std::move(models));
    if (shares()) RETURN_IF_ERROR(store_.Share());
    bool readable = true;
    RETURN_IF_ERROR(store_.log->Sync([&] { readable = readable && store_.Matches(live_); }));
    if (!readable) return Error(Code::kCorruption, "the log is wrong between two pieces");
    buffered_.clear();
    Settle(live_);
    return OkStatus();
  }

  Status Drop() {
    const std::uint64_t index = live_.last() - random_.Uniform(live_.last() - live_.base_min + 1);
    Model during = durable_;
    during.base_max = std::min(index, durable_.last());
    Allow({during});
    RETURN_IF_ERROR(store_.log->DropThrough(index));
    live_.base_min = live_.base_max = std::min(index, store_.log->base().index);
    during.base_min = during.base_max = live_.base_min;
    Settle(during);
    return OkStatus();
  }

  Status StoreVote() {
    Model after = durable_;
    after.vote = live_.vote = {live_.vote.term + 1, random_.Next()};
    Allow({durable_, after});
    RETURN_IF_ERROR(store_.votes->Store(after.vote));
    Settle(after);
    return OkStatus();
  }

  Status Reset() {
    const std::uint64_t index = live_.commit + random_.Uniform(10);
    live_ = {{index, ++term_}, {}, index, index, index, live_.vote};
    Allow({durable_, live_});
    RETURN_IF_ERROR(store_.log->Reset(live_.start));
    buffered_.clear();
    Settle(live_);
    return OkStatus();
  }

  Random& random_;
  SimDisk disk_;
  FaultFileSystem faults_{disk_};
  TestWorld world_;
  Store store_;
  std::vector<Period> periods_;
  std::set<std::uint64_t> rests_;  // the journal indexes at which the log was settled or closed
  LogFiles older_;                 // of the previous rest
  Model durable_;
  Model live_;  // includes the buffered entries
  std::vector<std::pair<LogEntry, std::uint64_t>> buffered_;
  std::uint64_t term_ = 1;
  std::uint64_t faults_seen_ = 0;
};

Status RunRounds(std::uint64_t seed, int rounds, Syncs syncs = Syncs::kOwn) {
  Random random(seed);
  DiskImage image;
  std::vector<Model> allowed(1);
  for (int i = 0; i < rounds; ++i) {
    Round round(image, allowed, random, syncs);
    RETURN_IF_ERROR(round.Run(syncs == Syncs::kShared ? 60 : 25));
    RETURN_IF_ERROR(round.CutEverywhere(image, allowed));
  }
  return OkStatus();
}

TEST(RaftLogModelTest, EveryPowerCutLeavesWhatWasSynced) {
  const std::uint64_t first = SeedFromEnvironment(1);
  const char* seeds = std::getenv("BEACHDB_RAFT_SEEDS");
  const std::uint64_t count = seeds == nullptr ? 1 : std::strtoull(seeds, nullptr, 10);
  for (std::uint64_t seed = first; seed < first + count; ++seed) {
    for (const Syncs syncs : {Syncs::kOwn, Syncs::kShared})
      ASSERT_EQ(RunRounds(seed, 3, syncs).ToString(), "ok") << "replay with BEACHDB_SEED=" << seed;
  }
}

// Returns the seed at which the search for a violation starts. Some syncs are needed only in rare
// runs, and a seed that is known to produce one keeps the test short.
std::uint64_t FirstSeedFor(std::string_view sync) {
  if (sync == "raft_recover_directory_sync") return 13;
  if (sync == "raft_vote_directory_sync") return 5;
  return sync == "raft_vote_recover_sync" ? 16 : 1;
}

TEST(RaftLogModelTest, SkippingAnySyncIsNoticed) {
  for (const FailpointInfo& info : kFailpoints) {
    const bool shares = info.name.starts_with("node_log_");
    if (info.kind != FailpointKind::kSync || !(shares || info.name.starts_with("raft_"))) continue;
    ASSERT_TRUE(ArmFailpoint(info.name, {.action = FailpointAction::kSkip}).ok());
    Status outcome;
    std::uint64_t seed = FirstSeedFor(info.name) - 1;
    while (outcome.ok() && seed < 60)
      outcome = RunRounds(++seed, 1, shares ? Syncs::kShared : Syncs::kOwn);
    DisarmFailpoints();
    EXPECT_FALSE(outcome.ok()) << info.name << " can be skipped: give it a test, or remove it";
    std::puts(fmt::format("{}, seed {}: {}", info.name, seed, outcome.ToString()).c_str());
  }
}

}  // namespace
}  // namespace beachdb::cluster::raft_log_model_test
