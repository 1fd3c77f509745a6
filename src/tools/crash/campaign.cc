#include "tools/crash/campaign.h"

#include <algorithm>
#include <string_view>

#include <fmt/format.h>

#include "base/random.h"

namespace beachdb::tools::crash {
namespace {

// Some failpoints are in error-handling code, so they are reached only after another failure has
// occurred. A Prelude describes how to cause that first failure. To test the failpoint `point`, the
// harness also arms the failpoints in `failpoints`. It arms them in the test cycle with index
// `from` and in the cycles after that.
struct Prelude {
  std::string_view point;
  std::string_view failpoints;
  std::size_t from = 0;
};
constexpr Prelude kPreludes[] = {
    // The engine rolls back a MANIFEST edit only if appending it fails, so simulate a full disk.
    {"manifest_append_undo", "manifest_append=error:enospc:1:1", 0},
    {"manifest_append_undo_sync", "manifest_append=error:enospc:1:1", 0},
    // These failpoints are reached only if the database cannot write a new MANIFEST while it opens,
    // so simulate a full disk.
    {"manifest_rewrite", "manifest_snapshot_write=error:enospc:1", 1},
    {"manifest_recover_sync", "manifest_snapshot_write=error:enospc:1", 1},
    {"current_recover_directory_sync", "manifest_snapshot_write=error:enospc:1", 1},
    {"manifest_discard", "manifest_snapshot_write=error:enospc:1", 1},
    // These failpoints are in the code that removes the partial files of a failed job, so make the
    // job fail.
    {"sst_discard", "sst_write_error=error:enospc:1", 0},
    {"publish_discard", "sst_publish_error=error:enospc:1", 0},
    {"recovery_discard", "sst_write_error=error:enospc:1:1", 2},
    {"checkpoint_discard", "checkpoint_link=error:eio:1:1", 0},
    {"ingest_discard", "ingest_link=error:eio:1:1", 0},
    {"ingest_note_remove", "ingest_link=error:eio:1", 0},
    {"table_file_discard", "table_file_directory_sync=error:eio:1:1", 0},
    {"backup_copy_discard", "backup_copy_sync=error:eio:1", 0},
    {"restore_discard", "restore_copy_sync=error:eio:1", 0},
};

std::string PreludeOf(const std::string& point, std::size_t cycle) {
  for (const Prelude& prelude : kPreludes) {
    if (prelude.point != point) continue;
    return cycle >= prelude.from ? std::string(prelude.failpoints) + ";" : "";
  }
  return {};
}

class Planner {
 public:
  explicit Planner(const CampaignOptions& options) : options_(options), random_(options.seed) {}

  // Returns a scenario that tests one failpoint. The scenario starts with an empty directory and
  // has four cycles, each of which opens the database and writes to it. The first cycle closes the
  // database normally. The second cycle is killed and leaves WAL files, and the third cycle
  // recovers those files. The failpoint is armed in these three cycles, but not in the fourth.
  Scenario ForPoint(const std::string& point, const std::string& order) {
    Scenario scenario = Begin(point + "=" + order, point);
    for (std::size_t i = 0; i < 4; ++i) {
      Cycle cycle = NextCycle(scenario);
      if (i < 3) cycle.failpoints = fmt::format("{}{}={}", PreludeOf(point, i), point, order);
      if (i == 1) cycle.ending = Ending::kKillAtEnd;
      scenario.cycles.push_back(std::move(cycle));
    }
    // Crash during a flush, so that the next recovery finds an orphaned table file.
    if (point == "recovery_remove_orphan") {
      scenario.cycles[1].failpoints = "flush_after_file_sync=crash";
    }
    // Leave enough data in the WAL that recovery writes more than one table.
    if (point == "recovery_discard") {
      scenario.cycles[1].failpoints.clear();
      scenario.cycles[1].settings.write_buffer = 2u << 20;
      scenario.cycles[2].settings.write_buffer = 64u << 10;
      std::erase_if(scenario.cycles[1].ops, [](const Op& op) {
        return op.kind == OpKind::kFlush || op.kind == OpKind::kCompact ||
               op.kind == OpKind::kCheckpoint || op.kind == OpKind::kLoad ||
               op.kind == OpKind::kIngest;
      });
    }
    return scenario;
  }

  // Returns a scenario that crashes when the failpoint is reached for the N-th time, for a random N
  // of at least 2. The workload may reach the failpoint fewer than N times, so the scenario passes
  // even if the crash never happens.
  Scenario ForLaterPass(const std::string& point) {
    Scenario scenario = ForPoint(point, fmt::format("crash:{}", 2 + random_.Uniform(12)));
    scenario.point.clear();
    return scenario;
  }

  Scenario RandomKills(std::uint64_t cycles) {
    Scenario scenario = Begin("random kills", "");
    for (std::uint64_t i = 0; i < cycles; ++i) {
      Cycle cycle = NextCycle(scenario);
      const std::uint64_t dice = random_.Uniform(10);
      cycle.ending = dice == 0   ? Ending::kClose
                     : dice == 1 ? Ending::kKillAtStart
                     : dice == 2 ? Ending::kKillAtEnd
                                 : Ending::kKillAtAck;
      cycle.answers = 1 + random_.Uniform(cycle.ops.size());
      cycle.delay_micros = random_.Uniform(cycle.ending == Ending::kKillAtStart ? 30'000 : 2'000);
      scenario.cycles.push_back(std::move(cycle));
    }
    return scenario;
  }

 private:
  Scenario Begin(std::string name, std::string point) {
    static constexpr std::uint32_t kThreads[] = {1, 3};
    next_op_ = 1;
    return {.name = std::move(name),
            .point = std::move(point),
            .seed = options_.seed,
            .threads = options_.threads != 0 ? options_.threads : kThreads[random_.Uniform(2)],
            .cycles = {}};
  }

  Cycle NextCycle(const Scenario& scenario) {
    static constexpr std::uint64_t kBuffers[] = {64u << 10, 96u << 10, 256u << 10, 2u << 20};
    static constexpr std::uint64_t kBlocks[] = {256, 1024, 4096};
    Cycle cycle;
    cycle.settings = {.write_buffer = kBuffers[random_.Uniform(4)],
                      .table_size = 64u << 10,
                      .block_size = kBlocks[random_.Uniform(3)],
                      .compaction_threads = 1 + random_.Uniform(2),
                      .radix_tree = !random_.OneIn(3),
                      .compressed = random_.OneIn(2),
                      .direct_writes = !random_.OneIn(4)};
    // These failpoints are reachable only with particular settings.
    if (scenario.point == "sst_truncate") cycle.settings.direct_writes = true;
    if (scenario.point == "wal_prewrite") cycle.settings.write_buffer = 2u << 20;
    // This limit holds two small WAL files, so the third flush removes one.
    if (scenario.point.starts_with("feed_")) cycle.settings.change_retention = 160u << 10;
    WorkloadShape shape{.threads = scenario.threads, .ops = options_.ops != 0 ? options_.ops : 200};
    // A collection needs value tables in which some values are dead.
    const bool collects = scenario.point.starts_with("collection_");
    if (collects) {
      shape.keys = 20;
      shape.large_one_in = 5;
      shape.large_value = 3000;
    }
    cycle.ops = MakeOps(shape, next_op_, random_);
    // Some failpoints need an operation that the random workload rarely or never includes, such as
    // a checkpoint or a backup. Add that operation to the cycle.
    const auto end_with = [&](OpKind kind) {
      cycle.ops.back().kind = kind;
      cycle.ops.back().changes.clear();
    };
    if (collects) end_with(OpKind::kCompact);
    if (scenario.point.starts_with("checkpoint_")) end_with(OpKind::kCheckpoint);
    if (scenario.point.starts_with("backup_") || scenario.point.starts_with("restore_")) {
      end_with(OpKind::kBackup);
    }
    if (scenario.point.starts_with("ingest_") || scenario.point.starts_with("table_file_")) {
      // Turn one of the last two operations into an ingestion. Choose the operation with an even
      // ID, because for an even ID the worker moves the file into the database (IngestMode::kMove).
      Op& op = cycle.ops[cycle.ops.size() - 1 - (next_op_ + cycle.ops.size() - 1) % 2];
      op.kind = OpKind::kIngest;
      op.sync = true;
      op.changes = {{fmt::format("t{}/ingested", op.thread), std::to_string(op.id)}};
    }
    next_op_ += cycle.ops.size();
    return cycle;
  }

  const CampaignOptions& options_;
  Random random_;
  std::uint64_t next_op_ = 1;
};

bool Can(const FailpointInfo& info, std::string_view order) {
  if (!info.in_engine()) return false;  // The worker process runs no server.
  const bool step = info.kind == FailpointKind::kStep || info.kind == FailpointKind::kSync;
  if (order == "crash") return step || info.kind == FailpointKind::kCrash;
  if (order == "crash_after") return step;
  return step || info.kind == FailpointKind::kError;
}

std::vector<std::string> PointsThatCan(std::string_view order) {
  std::vector<std::string> names;
  for (const FailpointInfo& info : kFailpoints) {
    if (Can(info, order)) names.emplace_back(info.name);
  }
  return names;
}

}  // namespace

std::vector<std::string> CrashPoints() { return PointsThatCan("crash"); }
std::vector<std::string> FaultPoints() { return PointsThatCan("error"); }

std::vector<Scenario> PlanCampaign(const CampaignOptions& options) {
  const bool all = options.crash_points.empty() && options.fault_points.empty();
  const bool full = options.profile == Profile::kFull;
  const auto wanted = [&](const std::vector<std::string>& chosen, std::string_view name) {
    return all || std::find(chosen.begin(), chosen.end(), name) != chosen.end();
  };
  Planner planner(options);
  std::vector<Scenario> scenarios;
  for (const FailpointInfo& info : kFailpoints) {
    const std::string point(info.name);
    const auto add = [&](const std::string& order) {
      scenarios.push_back(planner.ForPoint(point, order));
    };
    if (wanted(options.crash_points, point)) {
      if (Can(info, "crash")) add("crash");
      if (Can(info, "crash_after")) add("crash_after");
      if (full && Can(info, "crash")) scenarios.push_back(planner.ForLaterPass(point));
    }
    if (wanted(options.fault_points, point) && Can(info, "error")) {
      add("error:eio:1");
      // Add a separate scenario for a full disk. Unlike with other I/O errors, the database then
      // resumes writing without being reopened.
      if (info.kind == FailpointKind::kStep || info.kind == FailpointKind::kError) {
        add("error:enospc:2");
      }
    }
  }
  std::uint64_t kills = options.random_kills;
  if (kills == 0 && all) kills = full ? 300 : 20;
  constexpr std::uint64_t kCyclesPerDatabase = 20;
  for (; kills > 0; kills -= std::min(kills, kCyclesPerDatabase)) {
    scenarios.push_back(planner.RandomKills(std::min(kills, kCyclesPerDatabase)));
  }
  return scenarios;
}

}  // namespace beachdb::tools::crash
