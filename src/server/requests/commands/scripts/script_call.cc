#include "commands/scripts/script_call.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "commands/scripts/request_rights.h"
#include "protocol/words.h"
#include "service/errors.h"
#include "service/limits/work.h"

namespace beachdb::service {
namespace {

bool IsAllowedInScripts(const CommandSpec& spec) {
  // FUNCTION has neither flag, because every user may list the libraries, and BEACH.FOLLOW runs it.
  if (spec.has(kScripting) || spec.has(kNotInScripts) || spec.name == "function") return false;
  if (spec.is(Special::kSelect) || spec.is(Special::kPing) || spec.is(Special::kSet)) return true;
  // These run outside the sequencer only so that they do not wait for it.
  if (spec.name == "pubsub" || spec.name == "slowlog") return true;
  // The other special commands control transactions or the state of the connection.
  return spec.is(Special::kNone) &&
         (IsBatchable(spec.route) || (spec.route == Route::kScan && spec.has(kInMulti)));
}

Error WrongArityInScript() {
  return InvalidArgument("Wrong number of args calling command from script");
}

}  // namespace

ScriptCall::ScriptCall(Call& call, Kind kind)
    : call_(call),
      runtime_(ScriptRuntime::Of(call.shard())),
      interpreter_(kind == Kind::kScript ? runtime_.Acquire(call.user().name)
                                         : runtime_.libraries().interpreter()),
      began_nanos_(call.service.clock.MonotonicNanos()),
      began_work_(call.work()),
      reply_mark_(call.reply.mark()),
      database_(call.command.database) {}

ScriptCall::~ScriptCall() {
  runtime_.Release(interpreter_);
  if (claimed_bytes_ != 0) call_.service.running_script_bytes -= claimed_bytes_;
}

Result<scripts::Invocation> ScriptCall::Prepare(scripts::Writes writes, std::int64_t key_count) {
  const bool only_reads = call_.command.spec->has(kOnlyReads);
  if (only_reads && writes == scripts::Writes::kYes)
    return InvalidArgument("Can not execute a script with write flag using *_ro command.");
  if (only_reads || writes == scripts::Writes::kNo) may_write_ = false;
  const auto count = static_cast<std::size_t>(key_count);
  keys_.reserve(count);
  for (const std::string_view key : call_.args.subspan(3, count)) keys_.push_back(ClientKey(key));
  return scripts::Invocation{*this, call_.service.settings.script_memory, keys_,
                             call_.args.subspan(3 + count)};
}

Status ScriptCall::Finish(const Result<scripts::Outcome>& outcome) {
  if (!outcome.ok()) return outcome.error();
  // An error of the script is a reply, not a failed status, so that its earlier writes stay.
  if (*outcome == scripts::Outcome::kErrorReply) {
    call_.service.metrics.Of(*call_.command.spec).failed.Add();
    call_.service.metrics.info.AddErrorReply(call_.reply.ErrorSince(reply_mark_));
  }
  return OkStatus();
}

std::uint64_t ScriptCall::ElapsedNanos() {
  return call_.service.clock.MonotonicNanos() - began_nanos_;
}

std::uint64_t ScriptCall::Seed() { return call_.records().random().Next(); }

Status ScriptCall::Spend(std::uint64_t units) {
  if (!call_.Spend(units).ok()) {
    return Error(Code::kNotSupported,
                 "ERR the script exceeded the work limit of " +
                     FormatBytes(LongCommandWork(call_.service.settings)) +
                     " (16 times max-request-size), and its writes were undone: split it, or "
                     "raise that option");
  }
  // The work counts as time too, because the simulation's clock stands still while a script runs.
  const std::uint64_t nanos_max = call_.service.settings.script_time;
  if (std::max(ElapsedNanos(), call_.work() - began_work_) <= nanos_max) return OkStatus();
  return Error(Code::kNotSupported,
               fmt::format("ERR the script ran for more than {} ms (script-time), and its writes "
                           "were undone: split it, or raise that option",
                           nanos_max / kMillisecond));
}

// The scripts of all shards together may have the memory that one script and its garbage may have.
// A script that runs alone meets only its own limit, so a retry can succeed.
Status ScriptCall::ClaimMemory(std::size_t bytes) {
  claimed_bytes_ += bytes;
  const std::uint64_t of_all = call_.service.running_script_bytes += bytes;
  const std::uint64_t bytes_max = 2 * call_.service.settings.script_memory;
  if (of_all == claimed_bytes_ || of_all <= bytes_max) return OkStatus();
  return TryAgain("the running scripts of this node's shards need more than " +
                  FormatBytes(bytes_max) +
                  " (twice script-memory), so the writes of this one were undone; retry, or raise "
                  "that option");
}

Status ScriptCall::CheckCallable(const CommandSpec& spec, Arguments args) const {
  if (!FitsArity(spec.arity, args)) return WrongArityInScript();
  if (!IsAllowedInScripts(spec))
    return InvalidArgument("This Redis command is not allowed from script");
  if (spec.writes() && !may_write_)
    return InvalidArgument("Write commands are not allowed from read-only scripts.");
  return OkStatus();
}

Status ScriptCall::Select(Arguments args, protocol::Reply& reply) {
  RETURN_IF_ERROR(call_.user().CheckRule("select"));
  const std::optional<std::int64_t> number = protocol::ParseInteger(args[1]);
  if (!number) return InvalidArgument("value is not an integer or out of range");
  if (*number != 0 && call_.service.in_redis_cluster_mode())
    return InvalidArgument("SELECT is not allowed in cluster mode");
  if (*number < 0 || *number >= kDatabases) return InvalidArgument("DB index is out of range");
  database_ = static_cast<std::uint8_t>(*number);
  return Call::Replied(reply.Ok());
}

void ScriptCall::FreezeTime(protocol::Reply& reply, std::size_t mark) {
  if (!time_micros_) time_micros_ = call_.service.clock.WallMicros();
  reply.Rewind(mark);
  reply.Array(2)
      .Bytes(std::to_string(*time_micros_ / 1'000'000))
      .Bytes(std::to_string(*time_micros_ % 1'000'000));
}

Status ScriptCall::RunCommand(Arguments args, protocol::Reply& reply) {
  const CommandSpec* const spec = FindEnabledCommand(call_.service, args[0]);
  if (spec == nullptr)
    return Call::Replied(reply.Failure(InvalidArgument("Unknown command called from script")));
  CommandMetrics& metrics = call_.service.metrics.Of(*spec);
  if (const Status callable = CheckCallable(*spec, args); !callable.ok()) {
    metrics.rejected.Add();
    return Call::Replied(reply.Failure(callable.error()));
  }
  const std::size_t mark = reply.mark();
  Status done = spec->is(Special::kSelect) ? Select(args, reply)
                                           : call_.RunNested(*spec, args, database_, reply);
  if (!done.ok() && EndsEnclosingCommand(done.error())) return done;
  metrics.calls.Add();
  if (done.ok() && spec->name == "time") FreezeTime(reply, mark);
  if (done.ok()) return done;
  metrics.failed.Add();
  LogIfDenied(call_, *spec, DenialContext::kScript, done.error());
  return Call::Replied(reply.Failure(done.error()));
}

Result<bool> ScriptCall::MayRun(Arguments args) {
  const CommandSpec* const spec = FindEnabledCommand(call_.service, args[0]);
  if (spec == nullptr) return InvalidArgument("Invalid command passed to server.acl_check_cmd()");
  if (!FitsArity(spec->arity, args)) return WrongArityInScript();
  return MayRunRequest(call_.user(), *spec, args);
}

void ScriptCall::Log(scripts::Severity severity, std::string_view line) {
  LogLevel level = LogLevel::kDebug;
  if (severity == scripts::Severity::kNotice) level = LogLevel::kInfo;
  if (severity == scripts::Severity::kWarning) level = LogLevel::kWarning;
  if (call_.service.settings.hide_user_data_from_log != 0) line = "(hidden)";
  std::string text = fmt::format("script of user {}: {}", call_.user().name, line);
  // A control character could forge another line of the log.
  std::replace_if(
      text.begin(), text.end(), [](unsigned char c) { return c < ' ' || c == 127; }, ' ');
  // A script may run several times, but only one run commits.
  call_.AfterCommit(
      [&logger = call_.service.logger, level, text = std::move(text)] { logger.Log(level, text); });
}

Status CheckKeyCount(const Call& call, std::int64_t count) {
  if (count < 0) return InvalidArgument("Number of keys can't be negative");
  if (std::cmp_greater(count, call.args.size() - 3))
    return InvalidArgument("Number of keys can't be greater than number of args");
  return OkStatus();
}

}  // namespace beachdb::service
