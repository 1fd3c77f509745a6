#include "sharding/backup_run.h"

#include <algorithm>
#include <cstdlib>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "archive/backup_log.h"
#include "archive/encryption/data_keys.h"
#include "archive/long_job_store.h"
#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "beachdb/backup.h"
#include "objects/open_store.h"
#include "service/errors.h"
#include "sharding/node_sender.h"

namespace beachdb::sharding {
namespace {

using service::kMillisecond;

// The limit of each attempt's hold. Only slow disks or links need the longer ones.
constexpr std::uint64_t kHoldMsOfAttempts[] = {700, 700, 700, 2000, kHoldMsMax};
constexpr std::uint64_t kBackupRepeatNanos = 100 * kMillisecond;
// This pause lets the clients catch up, and the map show what has interrupted an attempt.
constexpr std::uint64_t kBackupPauseNanos = 500 * kMillisecond;

// In this class, kConflict means that another attempt may succeed.
class BackupRun {
 public:
  BackupRun(const ShardingContext& context, const cluster::ShardingRequest& request,
            const OperatorCall::Hooks& hooks, BackupDesk& desk, net::Poller& timer)
      : context_(context), request_(request), hooks_(hooks), desk_(desk), timer_(timer) {}

  Result<std::string> Run() {
    RETURN_IF_ERROR(CheckDirectory());
    ASSIGN_OR_RETURN(store_, context_.open_store(request_.address));
    RETURN_IF_ERROR(PrepareEncryption());
    store_ = archive::ForLongJob(std::move(store_), context_.service.clock,
                                 {.say =
                                      [this](const std::string& text) {
                                        context_.service.logger.Warning("backup: " + text);
                                      },
                                  .may_wait = [this] { return CheckWanted(); }});
    std::string obstacle;
    for (const std::uint64_t hold_ms : kHoldMsOfAttempts) {
      if (!obstacle.empty()) context_.service.clock.SleepNanos(kBackupPauseNanos);
      RETURN_IF_ERROR(FindLeaders());
      message_ = {.attempt = context_.service.environment.Seed(),
                  .address = request_.address,
                  .hold_ms = hold_ms};
      const Status stored = StoreShards();
      Ask(BackupStep::kEnd);
      if (stored.ok()) return Complete();
      if (stored.error().code() != Code::kConflict) return stored.error();
      obstacle = stored.error().message();
      context_.service.logger.Info("an attempt of a backup was interrupted: " + obstacle);
    }
    return service::TryAgain(fmt::format(
        "five attempts have failed, the last at {}; see: beach cluster status", obstacle));
  }

 private:
  struct Leader {
    cluster::ShardNumber shard = 0;
    cluster::NodeId node = 0;
    std::uint64_t heard_at = 0;
    BackupReply reply = {};
  };

  Status CheckDirectory() const {
    const std::string& address = request_.address;
    if (objects::IsUrl(address)) return OkStatus();
    FileSystem& fs = context_.service.environment.file_system();
    ASSIGN_OR_RETURN(const bool has_backups, archive::HoldsLogDescription(fs, address));
    if (has_backups) return OkStatus();
    ASSIGN_OR_RETURN(const std::string name, archive::FindForeignName(fs, address));
    if (name.empty()) return OkStatus();
    return service::InvalidArgument(
        fmt::format("{} is neither empty ({}) nor a directory of a sharded cluster's backups: name "
                    "a new directory that all nodes share",
                    EscapeBytes(address, 1000), EscapeBytes(name)));
  }

  // Stores the data key before any upload, so that a node without the key file refuses its part.
  Status PrepareEncryption() const {
    const archive::KeySource keys = archive::KeysFromFile(
        context_.service.environment.file_system(), context_.service.settings.archive_key_file);
    if (!keys) return OkStatus();
    ASSIGN_OR_RETURN(const archive::KeyFile file, keys());
    RETURN_IF_ERROR(archive::EstablishDataKeys(*store_, file, nullptr));
    return OkStatus();
  }

  Status CheckWanted() const {
    if (hooks_.is_cancelled()) return service::TryAgain("the server is stopping; ask another node");
    // A client may close its side of the connection after the request, and still read the reply.
    if (context_.Now() - began_at_ > service::kSecond && request_.is_abandoned &&
        request_.is_abandoned())
      return service::TryAgain("the client has stopped waiting");
    return OkStatus();
  }

  // Waits until each shard has a leader, and lists them in the order of their slots.
  Status FindLeaders() {
    for (const std::uint64_t deadline = context_.Now() + kBackupSilenceNanos;;) {
      RETURN_IF_ERROR(CheckWanted());
      const std::shared_ptr<const ShardMap> map = hooks_.map();
      const auto settings = context_.root.members().sharding;
      leaders_.clear();
      for (const auto& [number, shard] : map->shards()) {
        if (!shard.is_sealed) leaders_.push_back({number, shard.leader});
      }
      std::ranges::sort(leaders_, {},
                        [](const Leader& one) { return cluster::SlotsOf(one.shard).first; });
      const auto missing = std::ranges::find(leaders_, cluster::NodeId{0}, &Leader::node);
      if (missing == leaders_.end() && settings) {
        list_ = {.layout = settings->layout, .replicas = settings->replicas};
        return OkStatus();
      }
      if (context_.Now() >= deadline) {
        return service::TryAgain((settings ? fmt::format("shard {} has no leader", missing->shard)
                                           : "this node has not caught up with the root") +
                                 "; see: beach cluster status");
      }
      context_.service.clock.SleepNanos(kBackupRepeatNanos);
    }
  }

  void Ask(BackupStep step) {
    message_.step = step;
    for (const Leader& leader : leaders_) {
      message_.shard = leader.shard;
      SendToNode(context_.root.links(), leader.node, EncodeNodeMessage(message_));
    }
    context_.root.links().Flush();
  }

  static Error ErrorOf(const Leader& leader, Code code, std::string_view problem) {
    return {code, fmt::format("shard {} on node {}: {}", leader.shard, cluster::IdText(leader.node),
                              problem)};
  }

  Status TakeReplies() {
    using enum BackupReply::State;
    for (BackupReply& reply : desk_.TakeReplies()) {
      const auto leader = std::ranges::find(leaders_, reply.shard, &Leader::shard);
      if (reply.attempt != message_.attempt || leader == leaders_.end()) continue;
      if (reply.state != kWorking) {
        const Code code = reply.state == kInterrupted ? Code::kConflict
                          : reply.state == kRefused   ? Code::kInvalidArgument
                                                      : Code::kIoError;
        return ErrorOf(*leader, code, reply.problem);
      }
      leader->heard_at = context_.Now();
      if (reply.next > leader->reply.next) leader->reply = std::move(reply);
    }
    return OkStatus();
  }

  // Asks for the step until all leaders have taken it. A step without a limit may take any time, as
  // long as the leaders answer.
  Status TakeStep(BackupStep step, std::uint64_t nanos_max = service::kForever) {
    const std::uint64_t began_at = context_.Now();
    for (Leader& leader : leaders_) leader.heard_at = began_at;
    for (std::uint64_t ask_at = 0;; timer_.AwaitWake(kBackupRepeatNanos / 4)) {
      RETURN_IF_ERROR(CheckWanted());
      RETURN_IF_ERROR(TakeReplies());
      const std::uint64_t now = context_.Now();
      bool is_done = true;
      for (const Leader& leader : leaders_) {
        if (leader.reply.next > step) continue;
        is_done = false;
        if (now - began_at > nanos_max || now - leader.heard_at > kBackupSilenceNanos)
          return ErrorOf(leader, Code::kConflict, "it has not answered in time");
      }
      if (is_done) return OkStatus();
      if (now < ask_at) continue;
      ask_at = now + kBackupRepeatNanos;
      Ask(step);
    }
  }

  // Returns this node's system time, corrected if a majority of the voters contradicts it.
  std::uint64_t MajorityTimeMs() const {
    const std::shared_ptr<const cluster::ClusterStatus> root = context_.root.status();
    std::uint64_t time_ms = context_.service.clock.WallMicros() / 1000;
    for (const cluster::MemberStatus& node : root->members) {
      const std::int64_t error_ms = node.clock_offset_ms + root->clock_lead_ms;
      if (node.member.id == root->self && std::abs(error_ms) >= cluster::kClockDifferenceMsMin)
        time_ms -= static_cast<std::uint64_t>(error_ms);
    }
    return time_ms;
  }

  Status StoreShards() {
    RETURN_IF_ERROR(TakeStep(BackupStep::kFlush));
    RETURN_IF_ERROR(TakeStep(BackupStep::kHold, message_.hold_ms * kMillisecond * 3 / 4));
    message_.time_ms = MajorityTimeMs();
    RETURN_IF_ERROR(TakeStep(BackupStep::kConfirm));
    return TakeStep(BackupStep::kUpload);
  }

  Result<std::string> Complete() {
    BackupInfo info{.created_micros = message_.time_ms * 1000,
                    .database = leaders_.front().reply.database};
    std::vector<std::uint64_t> shards;
    for (const Leader& leader : leaders_) {
      const BackupReply& reply = leader.reply;
      if (reply.database != info.database)
        return ErrorOf(leader, Code::kCorruption, "it belongs to another database than the others");
      list_.shards.push_back({leader.shard, reply.base, reply.files, reply.bytes, reply.new_bytes});
      shards.push_back(leader.shard);
      info.files += reply.files;
      info.bytes += reply.bytes;
      info.new_files += reply.new_files;
      info.new_bytes += reply.new_bytes;
    }
    ASSIGN_OR_RETURN(
        const archive::LogId log,
        archive::RegisterBackups(*store_, info.database, cluster::kRootShard, message_.time_ms));
    ASSIGN_OR_RETURN(info.id, archive::RecordShardedBackup(*store_, log, message_.time_ms, list_));
    std::string json = info.ToJson();
    json.back() = ',';
    return json + JsonObject().Add("shards", shards).Text().substr(1);
  }

  const ShardingContext& context_;
  const cluster::ShardingRequest& request_;
  const OperatorCall::Hooks& hooks_;
  BackupDesk& desk_;
  net::Poller& timer_;
  const std::uint64_t began_at_ = context_.Now();
  std::unique_ptr<objects::ObjectStore> store_;

  // These fields belong to the current attempt.
  std::vector<Leader> leaders_;
  BackupRequest message_;
  archive::ShardList list_;
};

}  // namespace

Result<std::string> RunBackup(const ShardingContext& context,
                              const cluster::ShardingRequest& request,
                              const OperatorCall::Hooks& hooks, BackupDesk& desk) {
  ASSIGN_OR_RETURN(const std::unique_ptr<net::Poller> timer, context.network.NewPoller());
  if (!desk.Enter(*timer))
    return service::TryAgain("this node is making a backup; retry when it has finished");
  Result<std::string> made = BackupRun(context, request, hooks, desk, *timer).Run();
  desk.Leave();
  return made;
}

}  // namespace beachdb::sharding
