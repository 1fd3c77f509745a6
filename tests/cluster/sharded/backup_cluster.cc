#include "tests/cluster/sharded/backup_cluster.h"

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <numeric>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "archive/restore/removal.h"
#include "archive/restore/verify.h"
#include "base/try.h"

namespace beachdb::cluster_test {
namespace {

using StoreResult = Result<std::unique_ptr<objects::ObjectStore>>;

StoreResult OpenBucketOn(SimMachine& machine, SimBucket& bucket) {
  auto store = std::make_unique<SimStore>(bucket, machine);
  store->SetFaults({.latency_nanos = 10 * kMillisecond});
  store->BeforeRequest([&machine](const StoreRequest& /*request*/) -> Status {
    return machine.crashed() ? Error(Code::kIoError, "the store is unreachable") : OkStatus();
  });
  return std::unique_ptr<objects::ObjectStore>(std::move(store));
}

archive::RestoreOptions RestoreOptionsOn(SimMachine& machine) {
  archive::RestoreOptions options;
  options.database.memory_budget = 8u << 20;
  options.database.log = [](LogLevel, std::string_view) {};
  options.database.environment = &machine;
  options.network = &machine.network();
  return options;
}

Result<archive::TimelinePlan> PlanIn(SimStore& store, const archive::RestoreRequest& request) {
  ASSIGN_OR_RETURN(const std::vector<archive::LogSurvey> logs, archive::SurveyArchive(store));
  return archive::PlanTimeline(logs, request, UINT64_MAX);
}

std::uint64_t LengthOfPrefix(const std::vector<std::uint64_t>& counters) {
  EXPECT_TRUE(std::ranges::is_sorted(counters, std::greater()) &&
              counters.front() <= counters.back() + 1)
      << fmt::format("the counters {} are no prefix of the writes", counters);
  return std::accumulate(counters.begin(), counters.end(), std::uint64_t{0});
}

}  // namespace

// ---- the cluster that is backed up --------------------------------------------------------------

BackupCluster::BackupCluster(SimBucket& objects)
    : ShardedCluster(SeedFromEnvironment(1)), bucket(objects) {
  open_store = [this](int i) {
    return OpenBucketOn(machine(i), without_shared_store == i ? other_bucket_ : bucket);
  };
}

BackupCluster::Writer::Writer(BackupCluster& sim, int via)
    : thread_(sim.Spawn([this, &sim, via] {
        for (RespClient client = sim.Connect(via); !stops_; sim.Pass(10)) sim.WriteOne(client);
      })) {}

void BackupCluster::WriteOne(RespClient& client) {
  const std::uint64_t began_ms = NowMs();
  const std::string reply = client.Ask("INCR " + tags_[writes % tags_.size()] + "counter");
  if (reply != std::to_string(writes / tags_.size() + 1)) {
    ADD_FAILURE() << "write " << writes << " has the reply " << reply;
    Abandon();
  }
  ++writes;
  longest_pause_ms = std::max(longest_pause_ms, NowMs() - began_ms);
}

void BackupCluster::Write(int via, int count) {
  RespClient client = Connect(via);
  for (int n = 0; n < count; ++n) WriteOne(client);
}

void BackupCluster::BackUp(int via) {
  constexpr std::string_view kStart = R"("{"id":)";
  const std::uint64_t before = writes;
  const std::string reply = Ask(via, "BEACH.BACKUP /backups");
  Note("the backup: " + reply);
  if (!reply.starts_with(kStart)) {
    ADD_FAILURE() << "the backup has failed: " << reply;
    Abandon();
  }
  backups.push_back({std::stoull(reply.substr(kStart.size())), before, writes + 1});
}

void BackupCluster::ExpectPrefixes() {
  for (const Backup& backup : backups) {
    SCOPED_TRACE(fmt::format("backup {}", backup.id));
    EXPECT_THAT(RestoredWrites({.base = backup.id}),
                testing::AllOf(testing::Ge(backup.writes_min), testing::Le(backup.writes_max)));
  }
}

std::uint64_t BackupCluster::RestoredWrites(const archive::RestoreRequest& request) {
  std::vector<std::uint64_t> counters(tags_.size());
  const auto restore = [&]() -> Status {
    SimStore store(bucket, scratch_);
    const archive::RestoreOptions options = RestoreOptionsOn(scratch_);
    ASSIGN_OR_RETURN(const archive::TimelinePlan plan, PlanIn(store, request));
    EXPECT_THAT(plan.warnings, testing::IsEmpty());
    for (const auto& [shard, one] : plan.shards) {
      scratch_.ReplaceDisk();
      RETURN_IF_ERROR(archive::RestoreFromArchive(store, one, "/db", options));
      ASSIGN_OR_RETURN(const Db db, Db::OpenReadOnly("/db", options.database));
      for (std::size_t i = 0; i < tags_.size(); ++i) {
        if (!cluster::SlotsOf(shard).Contains(cluster::HashSlot(tags_[i]))) continue;
        ASSIGN_OR_RETURN(const std::optional<std::string> value, db.Get(tags_[i] + "counter"));
        counters[i] = std::stoull(value.value_or("0"));
      }
    }
    return OkStatus();
  };
  EXPECT_EQ(restore().ToString(), "ok");
  return LengthOfPrefix(counters);
}

std::vector<archive::LogSurvey> BackupCluster::Survey() {
  SimStore store(bucket, scratch_);
  return archive::SurveyArchive(store).value();
}

std::vector<std::string> BackupCluster::Verify() {
  scratch_.ReplaceDisk();
  SimStore store(bucket, scratch_);
  const Result<archive::ArchiveCheckReport> report = archive::VerifyArchive(
      store, Survey(), {.restore = RestoreOptionsOn(scratch_), .scratch = "/trial"});
  if (!report.ok()) return {report.error().ToString()};
  std::vector<std::string> problems = report->warnings;
  for (const archive::ArchiveProblem& problem : report->problems)
    problems.push_back(problem.message);
  return problems;
}

Status BackupCluster::Prune(std::uint64_t keep) {
  SimStore store(bucket, scratch_);
  const archive::LogId log{Survey().front().description.id.timeline, 0};
  RETURN_IF_ERROR(archive::RemoveOldBackups(store, log, keep, {&scratch_.network()}));
  return OkStatus();
}

// ---- the restored cluster -----------------------------------------------------------------------

RestoredCluster::RestoredCluster(SimBucket& objects)
    : SimCluster(SeedFromEnvironment(1) + 1), bucket_(objects) {
  settings.memory = 1u << 30;
  settings.write_buffer = 1u << 20;
  settings.raft_log_size = 256u << 10;
  open_store = [this](int i) { return OpenBucketOn(machine(i), bucket_); };
}

Result<archive::PartReport> RestoredCluster::TryToRestore(int i, const archive::PartChoice& choice,
                                                          const archive::RestoreRequest& request) {
  SimStore store(bucket_, machine(i));
  ASSIGN_OR_RETURN(const archive::TimelinePlan plan, PlanIn(store, request));
  return archive::RestorePartFromArchive(store, plan, choice, "/db", RestoreOptionsOn(machine(i)));
}

int RestoredCluster::AddPart(std::uint32_t number, std::uint32_t count,
                             const archive::RestoreRequest& request) {
  const int i = AddNode();
  node(i).settings.cluster = service::kClusterJoin;
  const Result<archive::PartReport> report = TryToRestore(i, {number, count, cluster_id}, request);
  if (!report.ok()) {
    ADD_FAILURE() << "part " << number << ": " << report.error().ToString();
    Abandon();
  }
  cluster_id = report->node.cluster;
  return i;
}

void RestoredCluster::AwaitReplicas(int i, std::size_t count) {
  const auto is_complete = [count](const cluster::ShardingStatus::Shard& shard) {
    return shard.leader != 0 && !shard.is_sealed && shard.members.size() == count &&
           std::ranges::all_of(shard.members, &cluster::ShardMember::voter);
  };
  WaitUntil(
      fmt::format("each shard has {} voters", count),
      [&] {
        const auto status = ShardingOf(i);
        return status != nullptr && std::ranges::all_of(status->shards, is_complete);
      },
      120 * kSecond);
}

std::uint64_t RestoredCluster::WritesOn(int i) {
  std::vector<std::uint64_t> counters;
  for (const std::string& tag : TagsOfShards(8)) {
    const std::string reply = Ask(i, "INCRBY " + tag + "counter 0");
    EXPECT_THAT(reply, testing::MatchesRegex("[0-9]+"));
    counters.push_back(std::strtoull(reply.c_str(), nullptr, 10));
  }
  return LengthOfPrefix(counters);
}

}  // namespace beachdb::cluster_test
