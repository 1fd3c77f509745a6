#include "tests/cluster/archive/archive_sim.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "archive/restore/restore.h"
#include "base/try.h"
#include "server_base/standalone_log.h"
#include "types/checker.h"
#include "types/snapshot_records.h"

namespace beachdb::cluster_test {
namespace {

constexpr const char* kStepScript = R"(
local n = redis.call('GET', 'steps')
redis.call('RPUSH', 'list', n)
redis.call('HSET', 'hash', n, n)
redis.call('SADD', 'set', n)
redis.call('ZADD', 'zset', n, n)
redis.call('XADD', 'stream', n .. '-1', 'n', n)
redis.call('SETBIT', 'bits', n, 1)
redis.call('SET', 'lease', n, 'EX', 1000000)
redis.call('HSET', 'fields', 'f', n)
redis.call('HEXPIRE', 'fields', 1000000, 'FIELDS', 1, 'f')
redis.call('DEL', 'blob:' .. (n - 1))
redis.call('SET', 'blob:' .. n, string.rep('x', tonumber(ARGV[1])))
)";

// Expects the server to hold exactly the state after `n` steps, where `n` is at least 1.
void ExpectStateAfterSteps(RespClient& client, std::uint64_t n) {
  const std::string number = std::to_string(n);
  for (const char* count : {"STRLEN text", "LLEN list", "HLEN hash", "SCARD set", "ZCARD zset",
                            "XLEN stream", "BITCOUNT bits"})
    EXPECT_EQ(client.Ask(count), number) << count;
  for (const std::string& read :
       std::vector<std::string>{"LINDEX list -1", "HGET hash " + number, "ZSCORE zset " + number,
                                "GET lease", "HGET fields f"})
    EXPECT_EQ(client.Ask(read), '"' + number + '"') << read;
  EXPECT_EQ(client.Ask("EXISTS blob:" + number + "\nDBSIZE"), "1, 11");
  EXPECT_EQ(client.Ask("PERSIST lease\nHPERSIST fields FIELDS 1 f"), "1, [1]");
  EXPECT_EQ(client.Ask("SELECT 3\nGET steps"), "OK, \"" + number + '"');
}

}  // namespace

ArchiveSim::ArchiveSim(std::uint64_t seed) : SimCluster(seed) {
  settings.archive = "sim://bucket";
  settings.inline_elements = 8;
  open_store = [this](int i) -> Result<std::unique_ptr<objects::ObjectStore>> {
    auto store = std::make_unique<SimStore>(bucket, machine(i));
    store->SetFaults(store_faults);
    store->BeforeRequest([this, i](const StoreRequest& request) -> Status {
      if (refuses_pieces && request.name.find("/pieces/") != std::string::npos)
        return Error(Code::kIoError, "the store refuses pieces");
      if (!machine(i).crashed() && !without_store.contains(i)) return OkStatus();
      return Error(Code::kIoError, "the store is unreachable");
    });
    return std::unique_ptr<objects::ObjectStore>(std::move(store));
  };
}

// ---- the servers and the workload ---------------------------------------------------------------

void ArchiveSim::StartServer() {
  node(AddNode()).settings.cluster = service::kClusterOff;
  Start(0);
  AwaitRestorable(0);
}

void ArchiveSim::StartCluster() {
  slack_ms_ = 120;
  Form(3);
  AwaitRestorable(Leader());
}

void ArchiveSim::AwaitRestorable(int i, std::uint64_t time_ms) {
  WaitUntil(
      fmt::format("the archive of node {} reaches the time {}", i, time_ms),
      [&] {
        if (!IsRunning(i)) return false;
        const ArchiveStatus status = ArchiveOf(i);
        return status.problem.empty() && status.restorable_to_ms >= time_ms;
      },
      // The pauses of a task that keeps meeting the store's random errors grow to five minutes.
      1800 * kSecond);
}

void ArchiveSim::AwaitArchived(int i) {
  Pass(3 * slack_ms_ + 1);
  ASSERT_TRUE(TryStep(i));
  AwaitRestorable(i, acks.back().sent_ms - slack_ms_);
}

bool ArchiveSim::TryStep(int i) {
  const std::uint64_t sent_ms = WallMs(i);
  RespClient client = Connect(i, 5 * kSecond);
  client.Send("MULTI\nINCR steps\nAPPEND text x\nSELECT 3\nINCR steps\nSELECT 0")
      .SendBytes(RespRequest({"EVAL", kStepScript, "0", std::to_string(blob_bytes)}))
      .Send("EXEC");
  std::string reply;
  for (int n = 0; n < 8 && reply != RespClient::kSilent; ++n) reply = client.Read();
  if (!reply.starts_with('[')) {
    Note("a step has failed: " + reply);
    return false;
  }
  EXPECT_THAT(reply, testing::EndsWith(" OK nil]"));
  acks.push_back({std::stoull(reply.substr(1)), sent_ms, WallMs(i)});
  return true;
}

void ArchiveSim::WriteSteps(int i, int count) {
  for (int n = 0; n < count; ++n) {
    ASSERT_TRUE(TryStep(i));
    EXPECT_LT(acks.back().acked_ms - acks.back().sent_ms, 900u) << "the write was delayed";
    Pass(100);
  }
}

// ---- restoring ----------------------------------------------------------------------------------

std::vector<archive::LogSurvey> ArchiveSim::Survey() {
  SimStore store(bucket, scratch_);
  Result<std::vector<archive::LogSurvey>> logs = archive::SurveyArchive(store);
  if (logs.ok()) return *std::move(logs);
  ADD_FAILURE() << logs.error().ToString();
  return {};
}

Status ArchiveSim::RestoreTo(SimMachine& target, const archive::RestoreRequest& request) {
  const std::vector<archive::LogSurvey> logs = Survey();
  // The clocks of the nodes may be ahead of that of the target.
  const std::uint64_t now_ms = target.clock().WallMicros() / 1000 + 3'600'000;
  ASSIGN_OR_RETURN(const archive::RestorePlan plan, archive::PlanRestore(logs, request, now_ms));
  archive::RestoreOptions options;
  options.database.memory_budget = 8u << 20;
  options.database.log = [](LogLevel, std::string_view) {};
  options.database.environment = &target;
  options.network = &target.network();
  SimStore store(bucket, target);
  RETURN_IF_ERROR(archive::RestoreFromArchive(store, plan, "/db", options));
  return OkStatus();
}

std::uint64_t ArchiveSim::CheckRestoredServer() {
  service::Settings own = settings;
  own.archive.clear();
  own.port = Port(0) - 1;
  StandaloneLog log(scratch_.clock());
  server::Server restored(own, server::ServerContext{scratch_, scratch_.network(), log,
                                                     [](LogLevel, std::string_view) {}, [] {},
                                                     [] { return service::ProcessUsage(); }});
  if (const Status started = restored.Start({}); !started.ok()) {
    ADD_FAILURE() << "the restored database does not start: " << started.ToString();
    return 0;
  }
  types::SnapshotRecords records(*restored.service().shard().db.Current());
  const Result<types::CollectionsReport> collections = types::CheckAllCollections(records);
  EXPECT_TRUE(collections.ok() && collections->problems.empty());

  RespClient client(clients, own.port);
  const std::string steps = client.Ask("GET steps");
  if (!steps.starts_with('"')) {
    EXPECT_EQ(client.Ask("DBSIZE\nSELECT 3\nDBSIZE"), "0, OK, 0") << steps;
    return 0;
  }
  const std::uint64_t number = std::stoull(steps.substr(1));
  ExpectStateAfterSteps(client, number);
  return number;
}

std::uint64_t ArchiveSim::RestoredSteps(const archive::RestoreRequest& request) {
  scratch_.ReplaceDisk();
  const Status restored = RestoreTo(scratch_, request);
  EXPECT_EQ(restored.ToString(), "ok");
  return restored.ok() ? CheckRestoredServer() : 0;
}

void ArchiveSim::ExpectRestoreAt(std::uint64_t timeline, std::uint64_t time_ms) {
  SCOPED_TRACE(fmt::format("restoring the time {}", time_ms));
  std::uint64_t last_acked = 0;
  std::uint64_t first_unsent = UINT64_MAX;
  for (const Ack& ack : acks) {
    if (ack.acked_ms + slack_ms_ <= time_ms) last_acked = std::max(last_acked, ack.number);
    if (ack.sent_ms > time_ms + slack_ms_) first_unsent = std::min(first_unsent, ack.number);
  }
  const std::uint64_t restored = RestoredSteps({.time_ms = time_ms, .timeline = timeline});
  EXPECT_GE(restored, last_acked) << "an acknowledged step is missing";
  EXPECT_LT(restored, first_unsent) << "a later step was restored";
}

void ArchiveSim::ExpectRestores() {
  constexpr std::size_t kSamples = 4;
  for (const archive::LogSurvey& log : Survey()) {
    EXPECT_TRUE(log.problems.empty()) << log.problems.front().message;
    for (const archive::RestorableRange& range : log.ranges) {
      std::set<std::uint64_t> times = {range.from_ms, range.to_ms};
      for (std::size_t i = 0; i < kSamples && !acks.empty(); ++i) {
        const Ack& ack = acks[(2 * i + 1) * acks.size() / (2 * kSamples)];
        times.insert(std::clamp(ack.acked_ms + slack_ms_, range.from_ms, range.to_ms));
      }
      for (const std::uint64_t time_ms : times)
        ExpectRestoreAt(log.description.id.timeline, time_ms);
    }
  }
}

void ArchiveSim::ExpectOneTimeline(std::size_t ranges) {
  const std::vector<archive::LogSurvey> logs = Survey();
  ASSERT_EQ(logs.size(), 1u);
  ASSERT_EQ(logs[0].ranges.size(), ranges);
  EXPECT_FALSE(logs[0].ranges.back().gap.has_value()) << "the archive ends in a gap";
  ExpectRestores();
}

}  // namespace beachdb::cluster_test
