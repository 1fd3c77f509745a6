// Implements `beach follow`. The stored position moves through these phases:
//
//   from             to         function      the same write also
//   any but the last kCopying   CopySnapshot  deletes all keys
//   kCopying         kFollowing CopySnapshot  stores the last keys of the snapshot
//   kFollowing       kFollowing ApplyStream   applies the commands up to the new offset
//   any              kFinishing Finish        (next, Finish releases the TTLs)
//
// The process keeps no other state, so it may be killed at any moment.
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "io/clock.h"
#include "service/time_units.h"
#include "text/numbers.h"
#include "tools/cli/progress.h"
#include "tools/import/rdb_input.h"
#include "tools/migrate/command_batch.h"
#include "tools/migrate/follow_report.h"
#include "tools/migrate/follow_target.h"
#include "tools/migrate/migrate.h"
#include "tools/migrate/replica_link.h"
#include "tools/migrate/source_watch.h"
#include "types/transfer/follow_state.h"

namespace beachdb::tools {
namespace {

// While this object exists, SIGINT and SIGTERM print a warning before they end the process.
class InterruptWarning {
 public:
  InterruptWarning() {
    struct sigaction action {};
    action.sa_handler = Warn;
    action.sa_flags = static_cast<int>(SA_RESETHAND);
    ::sigaction(SIGINT, &action, &interrupt_);
    ::sigaction(SIGTERM, &action, &terminate_);
  }
  ~InterruptWarning() {
    ::sigaction(SIGINT, &interrupt_, nullptr);
    ::sigaction(SIGTERM, &terminate_, nullptr);
  }
  InterruptWarning(const InterruptWarning&) = delete;
  InterruptWarning& operator=(const InterruptWarning&) = delete;

 private:
  static void Warn(int signal) {
    constexpr std::string_view kWarning =
        "\nbeach: interrupted; run the command again to resume. Keys in BeachDB do not expire "
        "until `beach follow --finish` has succeeded, so do not switch to it before that.\n";
    // There is nowhere to report a failure of this write.
    [[maybe_unused]] const ssize_t written =
        ::write(STDERR_FILENO, kWarning.data(), kWarning.size());
    ::raise(signal);
  }

  struct sigaction interrupt_ {};
  struct sigaction terminate_ {};
};

void AppendSnapshotPiece(std::string& commands, const RdbPiece& piece) {
  const std::string expiry = std::to_string(types::HoldExpiry(piece.expires_at_ms));
  Client::Words words = {"SET", piece.key, piece.bytes};
  if (piece.is_chunk) {
    words = {"BEACH.IMPORT", piece.key, expiry, piece.bytes};
  } else if (piece.expires_at_ms != 0) {
    words.insert(words.end(), {"PXAT", expiry});
  }
  AppendFollowedCommand(commands, static_cast<std::uint64_t>(piece.database), words);
}

class Follower {
 public:
  Follower(const FollowArguments& arguments, FollowTarget target, FollowReport& report,
           const Console& console)
      : arguments_(arguments), target_(std::move(target)), report_(report), console_(console) {}

  Status Run() {
    ASSIGN_OR_RETURN(position_, target_.ReadPosition());
    if (arguments_.detach || position_.phase == Phase::kFinishing) return Detach();
    if (position_.phase == Phase::kNone) RETURN_IF_ERROR(CheckMayDelete());
    for (std::string reported;;) {
      const Status followed = FollowOneConnection();
      if (followed.ok()) break;
      report_.Erase();
      // An address that has never worked is more likely to be wrong than to be down.
      if (followed.error().code() != Code::kIoError || !has_answered_) return followed;
      if (std::exchange(has_connected_, false) || reported != followed.error().message())
        Say("beach", followed.error().message() + "; trying again");
      reported = followed.error().message();
      SystemClock().SleepNanos(kRetryNanos << std::min(failures_++, kRetryDoublingsMax));
    }
    RETURN_IF_ERROR(Finish());
    return report_.Event(
        "finished",
        fmt::format("safe to switch: BeachDB has all writes of Redis up to offset {}, and Redis "
                    "has received no further write for a second",
                    position_.offset));
  }

 private:
  using Phase = FollowPosition::Phase;
  // The delay grows, because each attempt may make Redis save a snapshot.
  static constexpr std::uint64_t kRetryNanos = 100 * service::kMillisecond;
  static constexpr std::uint64_t kRetryDoublingsMax = 6;

  IfUnsupported if_unsupported() const {
    return arguments_.skip_unsupported ? IfUnsupported::kSkip : IfUnsupported::kRefuse;
  }

  // Checks that a snapshot would replace only an earlier copy of the same source.
  Status CheckMayDelete() {
    if (arguments_.replace || position_.source == arguments_.source.address) return OkStatus();
    // A copy of another source counts even if it is empty, because its follower may add keys at any
    // moment, and would then have been stopped by a command that is refused after all.
    if (position_.phase == Phase::kNone) {
      ASSIGN_OR_RETURN(const std::vector<int> databases, DatabasesWithKeys(target_.server()));
      if (databases.empty()) return OkStatus();
    }
    const std::string held =
        position_.phase == Phase::kNone ? "keys" : "what it has copied from " + position_.source;
    return Error(Code::kInvalidArgument,
                 fmt::format("beachd holds {}, which a copy of {} would delete: use an empty "
                             "beachd, or allow the deletion with --replace",
                             held, arguments_.source.address));
  }

  // Connects to Redis, sends PSYNC for position_, and returns the result of ReplicaLink::Start.
  Result<bool> StartLink(std::optional<ReplicaLink>& link) {
    ASSIGN_OR_RETURN(RedisConnection connection, RedisConnection::Connect(arguments_.source));
    ASSIGN_OR_RETURN(const std::string info, connection.Info());
    if (InfoField(info, "cluster_enabled") == "1") {
      return Error(Code::kInvalidArgument,
                   "the source is a node of a Redis Cluster, and has only a part of the keys: load "
                   "the RDB file of each primary with `beach load` instead");
    }
    has_answered_ = true;
    if (!has_claimed_) {
      ASSIGN_OR_RETURN(position_, target_.ReadPosition());
    }
    if (position_.phase == Phase::kFinishing)
      return Error(Code::kBusy, "another `beach follow` was finishing: run the command again");
    link.emplace(std::move(connection));
    const bool has_data = position_.phase == Phase::kFollowing;
    ASSIGN_OR_RETURN(const bool resumes,
                     link->Start(has_data ? position_.id : "", position_.offset));
    if (!resumes) RETURN_IF_ERROR(CheckMayDelete());
    return resumes;
  }

  // Returns OK when it is time to finish, and kIoError if the connection is lost.
  Status FollowOneConnection() {
    std::optional<ReplicaLink> link;
    ASSIGN_OR_RETURN(bool resumes, StartLink(link));
    // The claim stops a running follower, so it comes after all checks that may refuse this one.
    if (!has_claimed_) {
      ASSIGN_OR_RETURN(const FollowPosition claimed, target_.Claim());
      has_claimed_ = true;
      if (std::exchange(position_, claimed) != claimed) {
        // The other follower has advanced since this one has read the position.
        ASSIGN_OR_RETURN(resumes, StartLink(link));
      }
    }
    const bool has_data = position_.phase == Phase::kFollowing;
    has_connected_ = true;
    if (resumes) {
      FollowPosition resumed = position_;
      resumed.id = link->id();
      resumed.source = arguments_.source.address;
      RETURN_IF_ERROR(Store("", resumed));
      RETURN_IF_ERROR(
          report_.Event("resumed", fmt::format("resumed at offset {}", link->offset())));
    } else {
      RETURN_IF_ERROR(report_.Event(
          "copying", has_data ? "Redis no longer has the missing writes, so a new snapshot "
                                "replaces the copy; a larger repl-backlog-size avoids this"
                              : "copying a snapshot of Redis"));
      RETURN_IF_ERROR(CopySnapshot(*link));
    }
    return ApplyStream(*link);
  }

  Status Store(std::string_view commands, const FollowPosition& position) {
    RETURN_IF_ERROR(target_.Apply(commands, position));
    position_ = position;
    return OkStatus();
  }

  // Stores the commands in `commands` that lie between consecutive `bounds`. They may exceed a
  // limit of the server only together, so a refused batch is halved. Only the last part stores
  // `position`.
  Status StoreSnapshotBatch(std::string_view commands, std::span<const std::size_t> bounds,
                            const FollowPosition& position) {
    const Status stored =
        Store(commands.substr(bounds.front(), bounds.back() - bounds.front()), position);
    if (stored.ok() || stored.error().code() == Code::kBusy) return stored;
    if (bounds.size() <= 2) return RefusedWrite(stored.error(), "a key of the snapshot", "");
    const std::size_t middle = bounds.size() / 2;
    RETURN_IF_ERROR(StoreSnapshotBatch(commands, bounds.first(middle + 1),
                                       {.phase = Phase::kCopying, .source = position.source}));
    return StoreSnapshotBatch(commands, bounds.subspan(middle), position);
  }

  Status CopySnapshot(ReplicaLink& link) {
    // A full chunk has hundreds of rows, so it counts as many pieces. This keeps refusals rare.
    constexpr std::size_t kPiecesMax = 2048;
    constexpr std::size_t kPiecesOfFullChunk = 64;
    const std::size_t bytes_max = std::min<std::uint64_t>(1u << 20, target_.bytes_max() / 8);
    ASSIGN_OR_RETURN(const std::uint64_t size, link.AwaitSnapshot());
    std::uint64_t received = 0, keys = 0;
    const auto read = [&](std::span<char> out) {
      Result<std::size_t> got = link.ReadSnapshot(out);
      if (got.ok()) received += *got;
      return got;
    };
    // No hash field counts as expired, because Redis may still extend its TTL.
    RdbInput input("the snapshot of Redis", read, if_unsupported(), /*now_ms=*/0);
    FollowPosition position{.phase = Phase::kCopying, .source = arguments_.source.address};
    std::string commands;
    AppendFollowedCommand(commands, 0, Client::Words{"FLUSHALL"});
    std::vector<std::size_t> bounds = {0, commands.size()};
    {
      Progress progress(console_, "copying", "keys");
      for (std::size_t pieces = 0;;) {
        ASSIGN_OR_RETURN(const bool more, input.Next());
        if (!more) break;
        if (pieces >= kPiecesMax || commands.size() + input.piece().bytes.size() > bytes_max) {
          RETURN_IF_ERROR(StoreSnapshotBatch(commands, bounds, position));
          commands.clear();
          bounds = {0};
          progress.Show(keys, received, size);
          pieces = 0;
        }
        AppendSnapshotPiece(commands, input.piece());
        bounds.push_back(commands.size());
        pieces += input.piece().more ? kPiecesOfFullChunk : 1;
        keys += input.piece().more ? 0 : 1;
      }
    }
    position = {Phase::kFollowing, link.id(), link.offset(), input.stream_database(),
                position.source};
    RETURN_IF_ERROR(StoreSnapshotBatch(commands, bounds, position));
    for (const std::string& note : input.Notes()) Say("beach", note);
    return report_.Event(
        "copied", fmt::format("copied {} ({})", Counted(keys, "key"), FormatBytes(received)));
  }

  // Adds commands to the batch until it is full or none has arrived. Waits briefly for the first.
  static Status Gather(ReplicaLink& link, CommandBatch& batch) {
    constexpr std::uint64_t kWaitMs = 100;
    while (!batch.is_full()) {
      ASSIGN_OR_RETURN(const protocol::Arguments command, link.NextCommand());
      if (!command.empty()) {
        RETURN_IF_ERROR(batch.Add(command, link.offset()));
        continue;
      }
      ASSIGN_OR_RETURN(const bool has_more, link.Receive(batch.has_steps() ? 0 : kWaitMs));
      if (!has_more) break;
    }
    return OkStatus();
  }

  Status ApplyStream(ReplicaLink& link) {
    ASSIGN_OR_RETURN(RedisConnection second, RedisConnection::Connect(arguments_.source));
    failures_ = 0;
    SourceWatch watch(std::move(second));
    CommandBatch batch(target_, position_, if_unsupported());
    RETURN_IF_ERROR(link.Acknowledge(position_.offset));
    for (bool has_caught_up = false;;) {
      const Status gathered = Gather(link, batch);
      const bool is_idle = !batch.has_steps();
      RETURN_IF_ERROR(batch.Flush());
      RETURN_IF_ERROR(gathered);
      RETURN_IF_ERROR(link.Acknowledge(position_.offset));
      ASSIGN_OR_RETURN(const bool has_sampled, watch.Sample());
      FollowLag lag = watch.LagOf(position_.offset);
      lag.commands = batch.applied_commands();
      if (arguments_.finish && lag.is_source_quiet && lag.bytes == 0) return OkStatus();
      if (lag.bytes == 0 && !std::exchange(has_caught_up, true)) {
        RETURN_IF_ERROR(report_.Event(
            "caught_up", arguments_.finish
                             ? "caught up; waiting until Redis receives no more writes"
                             : "caught up; to switch, stop the applications that write to Redis, "
                               "and run this command with --finish"));
      }
      if (!has_sampled) continue;
      // This write lets an idle follower notice that another one has taken over.
      if (is_idle) RETURN_IF_ERROR(target_.Apply("", position_));
      RETURN_IF_ERROR(report_.Lag(lag));
    }
  }

  Status Finish() {
    RETURN_IF_ERROR(report_.Event("finishing", "starting the TTLs"));
    Progress progress(console_, "starting the TTLs", "steps");
    std::uint64_t steps = 0;
    return target_.Finish([&] { progress.Show(++steps, 0, 0); });
  }

  Status Detach() {
    ASSIGN_OR_RETURN(const bool has_record, target_.HasRecord());
    if (!has_record)
      return Error(Code::kInvalidArgument, "this beachd is not following a Redis server");
    ASSIGN_OR_RETURN(position_, target_.Claim());
    if (position_.phase == Phase::kCopying)
      Say("beach", "note: the snapshot was incomplete, so BeachDB has only some keys of Redis");
    RETURN_IF_ERROR(Finish());
    return report_.Event("detached",
                         "BeachDB no longer follows Redis, and may lack its latest writes; `beach "
                         "compare` checks that");
  }

  const FollowArguments& arguments_;
  FollowTarget target_;
  FollowReport& report_;
  const Console& console_;
  FollowPosition position_;     // the position that the server has stored
  std::uint64_t failures_ = 0;  // the attempts since the latest one that reached the commands
  bool has_answered_ = false;   // true once Redis has answered INFO
  bool has_claimed_ = false;
  bool has_connected_ = false;  // true if PSYNC has succeeded since the latest reported error
};

}  // namespace

Outcome Follow(const Common& common, const FollowArguments& arguments, Console& console) {
  RETURN_IF_ERROR(CheckWholeServer(common, "follow"));
  if (common.read_only) {
    return Error(Code::kInvalidArgument,
                 "this command changes the database: remove --read-only to run it");
  }
  ASSIGN_OR_RETURN(FollowTarget target, FollowTarget::Connect(common));
  const InterruptWarning warning;
  FollowReport report(console,
                      common.json ? FollowReport::Format::kJson : FollowReport::Format::kText);
  RETURN_IF_ERROR(Follower(arguments, std::move(target), report, console).Run());
  return kExitDone;
}

}  // namespace beachdb::tools
