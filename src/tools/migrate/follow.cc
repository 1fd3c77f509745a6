// Implements `beach follow`. The stored position moves through these phases:
//
//   from             to         function         the same write also
//   any but the last kCopying   SnapshotCopy     deletes all keys
//   kCopying         kFollowing SnapshotCopy     stores the last keys of the snapshot
//   kFollowing       kFollowing ApplyStream      applies the commands up to the new offset
//   any              kFinishing ending.h         (next, the TTLs are released)
//   kFinishing       kCopying   FinishMigration  (if Redis has been written in the meantime)
//
// The process keeps no other state than a SnapshotFile, so it may be killed at any moment.
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "beachdb/result.h"
#include "io/clock.h"
#include "protocol/request.h"
#include "protocol/words.h"
#include "rdb_keys/command_rewriter.h"
#include "service/keyspace.h"
#include "service/time_units.h"
#include "tools/cli/consent.h"
#include "tools/import/rdb_input.h"
#include "tools/migrate/ending.h"
#include "tools/migrate/follow_report.h"
#include "tools/migrate/follow_target.h"
#include "tools/migrate/migrate.h"
#include "tools/migrate/redis_connection.h"
#include "tools/migrate/replica_link.h"
#include "tools/migrate/snapshot_copy.h"
#include "tools/migrate/write_mark.h"
#include "types/transfer/chunk.h"

namespace beachdb::tools {
namespace {

// Collects the commands of Redis's replication stream, and applies them to beachd in batches.
//
// A batch consists of whole steps. A step is a transaction, or one command outside a transaction,
// so the stored position is never within a transaction. This class is not thread-safe.
class CommandBatch {
 public:
  // `position` is the stored position, and Flush keeps it up to date. It and `target` must outlive
  // this object.
  CommandBatch(FollowTarget& target, FollowPosition& position, IfUnsupported if_unsupported)
      : target_(target),
        position_(position),
        if_unsupported_(if_unsupported),
        database_(position.database) {}

  // Adds the command that ends at `offset` of the stream.
  Status Add(protocol::Arguments command, std::uint64_t offset);
  // Applies the complete steps. If a step fails and is not skipped, the steps before it are
  // applied, and the object must not be used again.
  Status Flush();

  bool has_steps() const { return !steps_.empty(); }
  bool is_full() const;
  std::uint64_t applied_commands() const { return applied_commands_; }

 private:
  struct Step {
    std::size_t end;  // the end of the step in commands_
    std::uint64_t offset;
    std::uint64_t database;
    std::uint64_t added_commands;
    std::uint64_t skipped;  // the commands of this step that were left out
  };

  // Returns kNotSupported with the reason if BeachDB cannot run the command.
  Status AddWrite(protocol::Arguments command);
  // Applies the steps in [first, end).
  Status ApplySteps(std::size_t first, std::size_t end);
  // Stores `next` without the commands of a refused step, and counts them in it. Returns an error
  // if they may not be skipped.
  Status SkipStep(std::string_view commands, FollowPosition& next, const Error& refusal);

  FollowTarget& target_;
  FollowPosition& position_;
  const IfUnsupported if_unsupported_;
  rdb_keys::CommandRewriter rewriter_;
  std::uint64_t database_;
  bool in_transaction_ = false;
  std::string commands_;
  std::vector<Step> steps_;
  std::uint64_t added_commands_ = 0;
  std::uint64_t skipped_in_step_ = 0;
  std::uint64_t applied_commands_ = 0;
};

bool CommandBatch::is_full() const {
  constexpr std::size_t kCommandsMax = 1024;
  constexpr std::size_t kBytesMax = 1u << 20;
  return has_steps() && (steps_.back().added_commands - applied_commands_ >= kCommandsMax ||
                         steps_.back().end >= kBytesMax);
}

Status CommandBatch::AddWrite(protocol::Arguments command) {
  ASSIGN_OR_RETURN(const protocol::Arguments words,
                   rewriter_.Rewrite(command, SystemClock().WallMicros() / 1000));
  if (words.empty()) return OkStatus();
  ASSIGN_OR_RETURN(const bool exists, target_.HasCommand(words[0]));
  if (!exists) return Error(Code::kNotSupported, "beachd does not have this command");
  const bool needs_database =
      !protocol::Is(words[0], "flushall") && !protocol::Is(words[0], "function") &&
      !protocol::Is(words[0], "publish") && !protocol::Is(words[0], "spublish");
  if (needs_database && database_ >= service::kDatabases)
    return Error(Code::kNotSupported, "BeachDB has only the databases 0 to 15");
  AppendFollowedCommand(commands_, needs_database ? database_ : 0, words);
  ++added_commands_;
  return OkStatus();
}

Status CommandBatch::Add(protocol::Arguments command, std::uint64_t offset) {
  if (protocol::Is(command[0], "multi")) {
    in_transaction_ = true;
  } else if (protocol::Is(command[0], "exec")) {
    in_transaction_ = false;
  } else if (protocol::Is(command[0], "select") && command.size() == 2) {
    const std::int64_t number = protocol::ParseInteger(command[1]).value_or(-1);
    if (number < 0) return Error(Code::kInvalidArgument, "Redis has selected an invalid database");
    database_ = static_cast<std::uint64_t>(number);
  } else if (const Status added = AddWrite(command); !added.ok()) {
    const std::string what =
        fmt::format("{} {} in database {}, at offset {}: {}", EscapeBytes(command[0]),
                    command.size() > 1 ? EscapeBytes(command[1]) : "", database_, offset,
                    added.error().message());
    if (added.error().code() != Code::kNotSupported)
      return Error(added.error().code(), "cannot apply " + what);
    if (if_unsupported_ == IfUnsupported::kRefuse) {
      return Error(Code::kInvalidArgument,
                   "cannot apply " + what + "; --skip-unsupported continues without it");
    }
    Say("beach", "skipped " + what);
    ++skipped_in_step_;
  }
  if (!in_transaction_) {
    steps_.push_back(
        {commands_.size(), offset, database_, added_commands_, std::exchange(skipped_in_step_, 0)});
  }
  return OkStatus();
}

Status CommandBatch::SkipStep(std::string_view commands, FollowPosition& next,
                              const Error& refusal) {
  const std::string write = fmt::format("the write that ends at offset {}", next.offset);
  // Other errors, such as a full disk, are not caused by the step.
  if (refusal.code() != Code::kInvalidArgument && refusal.code() != Code::kNotSupported)
    return RefusedWrite(refusal, write, "; the next run starts with this write");
  if (if_unsupported_ == IfUnsupported::kRefuse) {
    return RefusedWrite(refusal, write,
                        "; all earlier writes are applied, and the next run starts with this one: "
                        "remove the cause, skip the write with --skip-unsupported, or end the "
                        "migration with --detach");
  }
  // The report comes first, so that no step is skipped silently if the process is killed.
  Say("beach", RefusedWrite(refusal, write, "").message());
  RETURN_IF_ERROR(types::Chunk{.rows = commands}.VisitRows([&](types::Row row) -> Result<bool> {
    ++next.skipped;
    Say("beach",
        fmt::format("skipped {} {} in database {}; its keys may now differ from Redis",
                    EscapeBytes(row[1]), row.size() > 2 ? EscapeBytes(row[2]) : "", row[0]));
    return true;
  }));
  return target_.Apply("", next);
}

Status CommandBatch::ApplySteps(std::size_t first, std::size_t end) {
  const std::size_t begin = first == 0 ? 0 : steps_[first - 1].end;
  const Step& last = steps_[end - 1];
  FollowPosition next = position_;
  next.offset = last.offset;
  next.database = last.database;
  for (std::size_t i = first; i < end; ++i) next.skipped += steps_[i].skipped;
  const std::string_view commands = std::string_view(commands_).substr(begin, last.end - begin);
  Status applied = target_.Apply(commands, next);
  if (!applied.ok() && applied.error().code() != Code::kBusy && end - first == 1)
    applied = SkipStep(commands, next, applied.error());
  if (applied.ok()) {
    position_ = std::move(next);
    applied_commands_ = last.added_commands;
    return OkStatus();
  }
  if (applied.error().code() == Code::kBusy || end - first == 1) return applied;
  // The steps may exceed a limit only together. Otherwise the halving finds the step that fails.
  const std::size_t middle = first + (end - first) / 2;
  RETURN_IF_ERROR(ApplySteps(first, middle));
  return ApplySteps(middle, end);
}

Status CommandBatch::Flush() {
  if (steps_.empty()) return OkStatus();
  const Status applied = ApplySteps(0, steps_.size());
  commands_.erase(0, steps_.back().end);
  steps_.clear();
  return applied;
}

// Asks Redis once per second for its replication offset, to measure the lag of the follower, and to
// detect when the applications have stopped writing. This class is not thread-safe.
class SourceWatch {
 public:
  // `id` is the replication ID of the stream that the follower reads.
  SourceWatch(RedisConnection connection, std::string id)
      : connection_(std::move(connection)), id_(std::move(id)) {}

  // Takes a sample if one is due, and returns whether it did. Returns kIoError if Redis has begun
  // another history, whose offsets mean nothing to the follower.
  Result<bool> Sample();
  // Returns the lag of a follower that has stored `offset`. Redis counts as quiet if no client has
  // changed its data between the latest two samples. Keys may still expire.
  FollowLag LagOf(std::uint64_t offset);
  // Returns a mark of the writes so far, or nullopt if Redis was written after the latest sample.
  Result<std::optional<WriteMark>> MarkIfUnchanged();
  // Returns the INFO of the latest sample.
  const std::string& info() const { return info_; }

 private:
  struct Offset {
    std::uint64_t offset;
    std::uint64_t nanos;
  };

  RedisConnection connection_;
  const std::string id_;
  std::deque<Offset> ahead_;  // the samples that the follower has not reached, oldest first
  std::uint64_t due_nanos_ = 0;
  std::string info_;
  bool is_quiet_ = false;
};

Result<bool> SourceWatch::Sample() {
  if (SystemClock().MonotonicNanos() < due_nanos_) return false;
  ASSIGN_OR_RETURN(std::string info, connection_.Info());
  if (const std::string_view id = InfoField(info, "master_replid"); !id.empty() && id != id_)
    return Error(Code::kIoError, "the replication ID of Redis has changed");
  const std::uint64_t now = SystemClock().MonotonicNanos();
  due_nanos_ = now + service::kSecond;
  const std::int64_t offset =
      protocol::ParseInteger(InfoField(info, "master_repl_offset")).value_or(-1);
  const std::string_view writes = InfoField(info, "rdb_changes_since_last_save");
  if (offset < 0 || writes.empty()) {
    return Error(Code::kInvalidArgument,
                 "the INFO of Redis lacks master_repl_offset or rdb_changes_since_last_save, so "
                 "the lag cannot be measured; copy this server with `beach copy --live`");
  }
  ahead_.push_back({static_cast<std::uint64_t>(offset), now});
  // A replica without its primary does not see the writes.
  is_quiet_ = HaveSameChanges(info_, info) && InfoField(info, "master_link_status") != "down";
  info_ = std::move(info);
  return true;
}

Result<std::optional<WriteMark>> SourceWatch::MarkIfUnchanged() {
  ASSIGN_OR_RETURN(WriteMark mark, WriteMark::Take(connection_));
  is_quiet_ = is_quiet_ && HaveSameChanges(info_, mark.info);
  return is_quiet_ ? std::optional(std::move(mark)) : std::nullopt;
}

FollowLag SourceWatch::LagOf(std::uint64_t offset) {
  while (!ahead_.empty() && ahead_.front().offset <= offset) ahead_.pop_front();
  FollowLag lag{.offset = offset, .is_source_quiet = is_quiet_};
  if (ahead_.empty()) return lag;
  lag.bytes = ahead_.back().offset - offset;
  lag.seconds = (SystemClock().MonotonicNanos() - ahead_.front().nanos) / service::kSecond;
  return lag;
}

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
        "\nbeach: interrupted; run the command again to resume. BeachDB refuses writes, and its "
        "keys do not expire, "
        "until `beach follow --finish` has succeeded.\n";
    // There is nowhere to report a failure of this write.
    [[maybe_unused]] const ssize_t written =
        ::write(STDERR_FILENO, kWarning.data(), kWarning.size());
    ::raise(signal);
  }

  struct sigaction interrupt_ {};
  struct sigaction terminate_ {};
};

// Returns whether the snapshot that Redis offers includes the writes of the copy. It does not if
// Redis has lost data in a restart, or has failed over to a replica that was behind.
bool ContinuesHistory(const FollowPosition& copy, const ReplicaLink& link, std::string_view info) {
  if (link.id() == copy.id) return link.offset() >= copy.offset;
  return HasInheritedHistory(info, copy.id, copy.offset);
}

// Redis does not replicate the settings that a new stream takes from these options, so such a
// stream gets those of beachd. The check is optional, because Redis may refuse CONFIG.
Status CheckIdmpOptions(RedisConnection& redis, Client& beachd, Consent consent) {
  const auto value_in = [](const Answer& answer) {
    return answer.items.size() == 2 ? answer.items[1].bytes.value_or("") : "";
  };
  for (const std::string_view name : {"stream-idmp-duration", "stream-idmp-maxsize"}) {
    const Client::Words request = {"CONFIG", "GET", name};
    const Result<Answer> answer = redis.Ask(request);
    const std::string wanted = answer.ok() ? value_in(*answer) : "";
    if (wanted.empty()) break;
    const std::string found = value_in(beachd.Call(request));
    if (found.empty() || found == wanted) continue;
    RETURN_IF_ERROR(consent.Ask(
        fmt::format("{} is {} in Redis and {} in BeachDB, so a new stream remembers other messages "
                    "of XADD IDMP than in Redis",
                    name, EscapeBytes(wanted), found),
        fmt::format("send CONFIG SET {} {} to BeachDB", name, EscapeBytes(wanted))));
  }
  return OkStatus();
}

class Follower {
 public:
  Follower(const FollowArguments& arguments, FollowTarget target, FollowReport& report)
      : arguments_(arguments), target_(std::move(target)), report_(report) {}

  Outcome Run() {
    ASSIGN_OR_RETURN(position_, target_.ReadPosition());
    if (position_.is_live() && !arguments_.detach) {
      return Error(Code::kInvalidArgument,
                   "beachd is the target of a live copy: end that with `beach copy REDIS --finish` "
                   "or --detach");
    }
    if (arguments_.detach || position_.phase == Phase::kFinishing) {
      RETURN_IF_ERROR(Detach());
      return kExitDone;
    }
    if (position_.phase == Phase::kNone) RETURN_IF_ERROR(CheckMayDelete());
    RETURN_IF_ERROR(ResumeSnapshot());
    Result<WriteMark> mark = FollowUntilQuiet();
    if (!mark.ok()) {
      // A run that has changed nothing must not leave the server read-only.
      if (has_claimed_ && position_.phase == Phase::kNone && mark.error().code() != Code::kBusy)
        RETURN_IF_ERROR(target_.End());
      return mark.error();
    }
    const MarkedSource source{arguments_.source, *std::move(mark)};
    const std::string success = fmt::format(
        "BeachDB has all writes of Redis up to offset {}, and Redis has received no further write "
        "for a second",
        position_.offset);
    return FinishMigration(target_, position_,
                           {.sources = {&source, 1},
                            .evidence = WriteEvidence::kChangesFirst,
                            .if_unsupported = if_unsupported(),
                            .success = success,
                            .retry = "run this command again"},
                           report_);
  }

 private:
  using Phase = FollowPosition::Phase;
  // The delay grows, because each attempt may make Redis save a snapshot.
  static constexpr std::uint64_t kRetryNanos = 100 * service::kMillisecond;
  static constexpr std::uint64_t kRetryDoublingsMax = 6;

  IfUnsupported if_unsupported() const {
    return arguments_.skip_unsupported ? IfUnsupported::kSkip : IfUnsupported::kRefuse;
  }
  SnapshotCopy NewSnapshotCopy() { return {target_, position_, if_unsupported(), report_}; }

  // Loads the rest of a saved snapshot first, because Redis may be gone.
  Status ResumeSnapshot() {
    if (position_.phase != Phase::kCopying || position_.source != arguments_.source.address ||
        arguments_.replace)
      return OkStatus();
    ASSIGN_OR_RETURN(const bool is_saved, SnapshotFile(position_).Open());
    if (!is_saved) return OkStatus();
    ASSIGN_OR_RETURN(position_, target_.Claim());
    has_claimed_ = true;
    return NewSnapshotCopy().Resume();
  }

  Result<WriteMark> FollowUntilQuiet() {
    for (std::string reported;;) {
      Result<WriteMark> mark = FollowOneConnection();
      if (mark.ok()) return mark;
      report_.Erase();
      // An address that has never worked is more likely to be wrong than to be down.
      if (mark.error().code() != Code::kIoError || !has_answered_) return mark;
      const std::string& message = mark.error().message();
      if (std::exchange(has_connected_, false)) {
        Say("beach",
            message +
                "; trying again (if this repeats, raise the limits for replicas in Redis's "
                "client-output-buffer-limit)");
      } else if (reported != message) {
        Say("beach", message + "; trying again");
      }
      reported = message;
      SystemClock().SleepNanos(kRetryNanos << std::min(failures_++, kRetryDoublingsMax));
    }
  }

  // Checks that a snapshot would replace only an earlier copy of the same source.
  Status CheckMayDelete() {
    if (may_replace_ || position_.source == arguments_.source.address) return OkStatus();
    // A copy of another source counts even if it is empty, because its follower may add keys at any
    // moment, and would then have been stopped by a command that is refused after all.
    if (position_.phase == Phase::kNone) {
      ASSIGN_OR_RETURN(const bool has_data, target_.HasData());
      if (!has_data) return OkStatus();
    }
    return RefusedDeletion(position_, arguments_.source.address);
  }

  // Checks that the snapshot which follows on the link is not older than the copy.
  Status CheckHistory(const ReplicaLink& link, std::string_view info) {
    if (may_replace_ || position_.phase == Phase::kNone || ContinuesHistory(position_, link, info))
      return OkStatus();
    ASSIGN_OR_RETURN(const bool has_data, target_.HasData());
    if (!has_data) return OkStatus();
    return Error(Code::kInvalidArgument,
                 "Redis no longer has the history that was copied, as after a restart or a "
                 "failover, so BeachDB may hold data that Redis has lost: keep the copy with "
                 "--detach, or replace it with a new snapshot with --replace");
  }

  Status CheckMayFinish(std::string_view info) const {
    const Status is_primary = arguments_.finish ? CheckIsPrimary(info) : OkStatus();
    if (is_primary.ok()) return is_primary;
    return Error(Code::kInvalidArgument,
                 is_primary.error().message() +
                     ": run --finish with the address of the primary, where the copy continues");
  }

  // Connects to Redis, sends PSYNC for position_, and returns the result of ReplicaLink::Start.
  Result<bool> StartLink(std::optional<ReplicaLink>& link) {
    ASSIGN_OR_RETURN(RedisConnection connection, RedisConnection::Connect(arguments_.source));
    ASSIGN_OR_RETURN(const std::string info, connection.Info());
    if (InfoField(info, "cluster_enabled") == "1") {
      return Error(Code::kInvalidArgument,
                   "the source is a node of a Redis Cluster, and has only a part of the keys: use "
                   "`beach copy --live`, which reads all primaries");
    }
    RETURN_IF_ERROR(CheckMayFinish(info));
    if (!std::exchange(has_answered_, true)) {
      RETURN_IF_ERROR(CheckIdmpOptions(connection, target_.remote().client(),
                                       Consent(arguments_.skip_unsupported, "--skip-unsupported")));
    }
    if (!has_claimed_) {
      ASSIGN_OR_RETURN(position_, target_.ReadPosition());
    }
    if (position_.phase == Phase::kFinishing)
      return Error(Code::kBusy, "another `beach follow` was finishing: run the command again");
    link.emplace(std::move(connection));
    const bool has_data = position_.phase == Phase::kFollowing;
    ASSIGN_OR_RETURN(const bool resumes,
                     link->Start(has_data ? position_.id : "", position_.offset));
    if (first_id_.empty()) first_id_ = link->id();
    may_replace_ = may_replace_ && link->id() == first_id_;
    if (resumes) return true;
    RETURN_IF_ERROR(CheckMayDelete());
    RETURN_IF_ERROR(CheckHistory(*link, info));
    return false;
  }

  // Returns a mark when it is time to finish, and kIoError if the connection is lost.
  Result<WriteMark> FollowOneConnection() {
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
      // Other clients could write until the claim.
      if (position_.phase == Phase::kNone) RETURN_IF_ERROR(CheckMayDelete());
    }
    has_connected_ = true;
    RETURN_IF_ERROR(resumes ? Continue(*link) : CopySnapshot(*link));
    return ApplyStream(*link);
  }

  Status Continue(const ReplicaLink& link) {
    may_replace_ = false;
    FollowPosition resumed = position_;
    resumed.id = link.id();
    resumed.source = arguments_.source.address;
    RETURN_IF_ERROR(target_.Apply("", resumed));
    position_ = std::move(resumed);
    return report_.Event("resumed", fmt::format("resumed at offset {}", link.offset()));
  }

  Status CopySnapshot(ReplicaLink& link) {
    RETURN_IF_ERROR(report_.Event(
        "copying", position_.phase == Phase::kFollowing
                       ? "Redis no longer has the missing writes, so a new snapshot replaces the "
                         "copy; a larger repl-backlog-size avoids this"
                       : "copying a snapshot of Redis"));
    SnapshotSource source{.read = [&link](std::span<char> out) { return link.ReadSnapshot(out); },
                          .may_be_empty = may_replace_};
    ASSIGN_OR_RETURN(source.size, link.AwaitSnapshot());
    // Redis drops a silent replica once it has sent the snapshot. The load needs no connection, so
    // a failure is reported only after it.
    Status connected;
    std::uint64_t due_nanos = 0;
    source.keep_alive = [&] {
      const std::uint64_t now = SystemClock().MonotonicNanos();
      if (!connected.ok() || now < due_nanos) return;
      due_nanos = now + service::kSecond / 4;
      connected = link.Acknowledge(0);
    };
    RETURN_IF_ERROR(NewSnapshotCopy().Copy(
        source, {Phase::kFollowing, link.id(), link.offset(), 0, arguments_.source.address}));
    may_replace_ = false;
    return connected;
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

  Result<WriteMark> ApplyStream(ReplicaLink& link) {
    ASSIGN_OR_RETURN(RedisConnection second, RedisConnection::Connect(arguments_.source));
    failures_ = 0;
    SourceWatch watch(std::move(second), link.id());
    CommandBatch batch(target_, position_, if_unsupported());
    RETURN_IF_ERROR(link.Acknowledge(position_.offset));
    for (bool has_caught_up = false;;) {
      const Status gathered = Gather(link, batch);
      const bool is_idle = !batch.has_steps();
      RETURN_IF_ERROR(batch.Flush());
      RETURN_IF_ERROR(gathered);
      RETURN_IF_ERROR(link.Acknowledge(position_.offset));
      ASSIGN_OR_RETURN(const bool has_sampled, watch.Sample());
      RETURN_IF_ERROR(CheckMayFinish(watch.info()));
      FollowLag lag = watch.LagOf(position_.offset);
      lag.commands = batch.applied_commands();
      if (arguments_.finish && lag.is_source_quiet && lag.bytes == 0) {
        ASSIGN_OR_RETURN(std::optional<WriteMark> mark, watch.MarkIfUnchanged());
        if (mark) return *std::move(mark);
      }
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

  Status Detach() {
    ASSIGN_OR_RETURN(const bool has_record, target_.HasRecord());
    if (!has_record)
      return Error(Code::kInvalidArgument, "this beachd is not following a Redis server");
    ASSIGN_OR_RETURN(position_, target_.Claim());
    RETURN_IF_ERROR(NewSnapshotCopy().Resume());
    return DetachMigration(target_, position_, report_);
  }

  const FollowArguments& arguments_;
  FollowTarget target_;
  FollowReport& report_;
  // --replace permits one snapshot, of the history that the run has met first. Redis may lose its
  // data days later.
  bool may_replace_ = arguments_.replace;
  std::string first_id_;
  FollowPosition position_;     // the position that the server has stored
  std::uint64_t failures_ = 0;  // the attempts since the latest one that reached the commands
  bool has_answered_ = false;   // true once Redis has answered INFO
  bool has_claimed_ = false;
  bool has_connected_ = false;  // true if PSYNC has succeeded since the latest reported error
};

}  // namespace

Outcome Follow(const Common& common, const FollowArguments& arguments, Console& console) {
  RETURN_IF_ERROR(CheckWritableServer(common, "follow"));
  ASSIGN_OR_RETURN(FollowTarget target, FollowTarget::Connect(common));
  if (target.is_sharded()) {
    return Error(Code::kInvalidArgument,
                 "a sharded cluster cannot follow Redis, because no write covers all shards: use "
                 "`beach copy --live`");
  }
  const InterruptWarning warning;
  FollowReport report(common, console);
  return Follower(arguments, std::move(target), report).Run();
}

}  // namespace beachdb::tools
