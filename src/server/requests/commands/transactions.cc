// Implements the commands that apply several writes atomically: WATCH, EXEC and BEACH.WRITE. MULTI,
// DISCARD and UNWATCH access no keys, so the session handles them itself.
#include <algorithm>
#include <string>

#include "base/strings.h"
#include "base/try.h"
#include "commands/hashes/hash_steps.h"
#include "commands/strings/string_reader.h"
#include "commands/table.h"
#include "protocol/batch_steps.h"
#include "service/auth/login.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/eviction/key_uses.h"

namespace beachdb::service {
namespace {

Status SayOk(Call& call) { return call.ReplyOk(); }

Status WatchKey(Call& call, std::size_t i) {
  ASSIGN_OR_RETURN(const Found value, call.Inspect(i));
  // Count the cost of adding the key to the table of watched keys against the command's work limit.
  RETURN_IF_ERROR(call.Spend(4 * kEntryWork));
  Watch& watch = *call.command.watch;
  if (value && value->expires_at_ms != 0)
    watch.first_expiry_ms = std::min(watch.first_expiry_ms, value->expires_at_ms);
  if (value) {
    ASSIGN_OR_RETURN(const std::uint64_t field_ms, NextFieldExpiry(call, call.args[i], *value));
    if (field_ms != 0) watch.first_expiry_ms = std::min(watch.first_expiry_ms, field_ms);
  }
  return call.writes().WatchKey(watch, call.args[i],
                                value ? Watches::KeyState::kPresent : Watches::KeyState::kAbsent);
}

Status WatchKeys(Call& call) {
  for (std::size_t i = 1; i < call.args.size(); ++i) RETURN_IF_ERROR(WatchKey(call, i));
  return call.ReplyOk();
}

// BEACH.REPLACE does not count expiry as a change. It could otherwise never replace a large hash
// whose fields expire all the time.
bool IgnoresExpiry(const Call& exec) {
  if (exec.command.members != 1) return false;
  const CommandSpec* const spec = exec.pipeline.commands()[exec.index() + 1].spec;
  return spec != nullptr && spec->name == "beach.replace";
}

// Runs the queued commands of a transaction, unless a watched key has changed or expired. As in
// Redis, a command that fails does not undo the others. However, the whole transaction fails if its
// commands together exceed a limit.
Status Exec(Call& call) {
  const Watch* const watch = call.command.watch.get();
  if (watch != nullptr && watch->lost) return LostWatchError();
  if (watch != nullptr && (watch->touches > 0 || watch->broken ||
                           (call.HasExpired(watch->first_expiry_ms) && !IgnoresExpiry(call)))) {
    return Call::Replied(call.reply.NullArray());
  }
  call.reply.Array(call.command.members);
  for (std::size_t i = 0; i < call.command.members && !call.reply.overflowed(); ++i)
    RETURN_IF_ERROR(call.RunMember(i));
  return OkStatus();
}

Status TakeStep(Call& call, const protocol::BatchStep& step) {
  using enum protocol::BatchStep::What;
  const int database = call.command.database;
  if (step.what == kDeleteRange) {
    RETURN_IF_ERROR(call.user().CheckRule("beach.delrange"));
    if (FindEnabledCommand(call.service, "beach.delrange") == nullptr) {
      return InvalidArgument(
          "range deletes are disabled, because rename-command disables BEACH.DELRANGE, DEL, "
          "FLUSHDB or FLUSHALL");
    }
    return call.DeleteRange(database, {std::string(step.key), std::string(step.value)});
  }
  RETURN_IF_ERROR(call.AsLimit(CheckKey(database, step.key)));
  RETURN_IF_ERROR(call.user().Check(step.what >= kPut ? Right::kWrite : Right::kRead, step.key));
  const std::string key = StoredKey(database, step.key);
  if (step.what == kPut) return call.Put(key, {step.value, step.expires_at_ms});
  if (step.what == kDelete) return call.Delete(key);
  ASSIGN_OR_RETURN(const Found stored,
                   step.what == kRequireAbsent ? call.InspectKey(key) : call.Find(key));
  if (stored) NoteKeyRead(call, key);
  StringReader reader(call);
  ASSIGN_OR_RETURN(const Found value,
                   step.what == kRequireAbsent ? stored : reader.Resolve(key, stored));
  if (step.what == kRequireAbsent ? !value
                                  : value && !value->is_metadata && value->bytes == step.value)
    return OkStatus();
  const char* has = step.what == kRequireAbsent ? "a value" : value ? "another value" : "no value";
  return Error(Code::kConflict, "key '" + EscapeBytes(step.key) + "' has " + has);
}

Status WriteBatchBytes(Call& call) {
  call.reply.Ok();
  return protocol::VisitBatch(
      call.args[1], [&](const protocol::BatchStep& step) { return TakeStep(call, step); });
}

}  // namespace

std::span<const CommandRow> TransactionCommands() {
  using enum Route;
  static constexpr CommandRow kCommands[] = {
      {{.name = "multi", .arity = 1, .route = kRead, .run = SayOk, .special = Special::kMulti},
       {.summary = "Starts a transaction, whose commands are queued until EXEC.",
        .cost = "O(1)",
        .flags = kDocFast}},
      {{.name = "exec",
        .arity = 1,
        .route = kWrite,
        .run = Exec,
        .flags = kNotQueued,
        .special = Special::kExec},
       {.summary = "Runs the queued commands atomically.",
        .cost = "The sum of the queued commands"}},
      {{.name = "discard",
        .arity = 1,
        .route = kRead,
        .run = SayOk,
        .flags = kNotQueued,
        .special = Special::kDiscard},
       {.summary = "Drops the queued commands.",
        .cost = "O(k) for k watched keys",
        .flags = kDocFast}},
      {{.name = "watch",
        .arity = -2,
        .route = kWrite,
        .keys = kAllKeys,
        .run = WatchKeys,
        .flags = kNoTouch | kOnlyReads,
        .special = Special::kWatch},
       {.syntax = "key [key ...]",
        .summary = "Makes the next EXEC fail if one of the keys changes.",
        .cost = "O(k) for k keys",
        .flags = kDocFast,
        .key_flags = kInspectsKey}},
      {{.name = "unwatch", .arity = 1, .route = kRead, .run = SayOk, .special = Special::kUnwatch},
       {.summary = "Stops watching all keys.",
        .cost = "O(k) for k watched keys",
        .flags = kDocFast}},
      {{.name = "beach.write", .arity = 2, .route = kWrite, .run = WriteBatchBytes},
       {.syntax = "batch",
        .summary = "Applies a batch if its preconditions hold.",
        .cost = "O(b) for a batch of b bytes",
        .group = "beach",
        .flags = kDocWrites}},
  };
  return kCommands;
}

}  // namespace beachdb::service
