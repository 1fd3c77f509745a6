// Implements the commands that concern the whole server, such as TIME, WAIT and ROLE.
#include <algorithm>
#include <optional>
#include <string>

#include "base/try.h"
#include "commands/modules.h"
#include "commands/subcommands.h"
#include "commands/table.h"
#include "service/call.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

Status Time(Call& call) {
  const std::uint64_t micros = call.service.clock.WallMicros();
  return Call::Replied(call.reply.Array(2)
                           .Bytes(std::to_string(micros / 1'000'000))
                           .Bytes(std::to_string(micros % 1'000'000)));
}

Status CheckWaitTimeout(const Call& call) {
  const std::optional<std::int64_t> timeout = protocol::ParseInteger(call.args.back());
  if (!timeout) return InvalidArgument("timeout is not an integer or out of range");
  return *timeout < 0 ? InvalidArgument("timeout is negative") : OkStatus();
}

// Returns the number of other nodes that have all acknowledged writes on disk.
std::uint64_t DurableReplicas(const Shard& shard) {
  const cluster::ShardingControl* const sharding = shard.service.sharding;
  const auto status = sharding != nullptr ? sharding->status() : nullptr;
  if (status == nullptr)
    return shard.group == nullptr ? 0 : shard.group->status()->durable_replicas;
  // The client may have written to any shard, so the one with the smallest majority counts.
  std::optional<std::uint64_t> fewest;
  for (const cluster::ShardingStatus::Shard& each : status->shards) {
    const auto voters = static_cast<std::uint64_t>(
        std::ranges::count(each.members, true, &cluster::ShardMember::voter));
    if (voters > 0) fewest = std::min(fewest.value_or(voters), voters / 2);
  }
  return fewest.value_or(0);
}

// Runs WAIT. The reply comes at once, because a write is acknowledged only when a majority has it.
Status WaitForReplicas(Call& call) {
  RETURN_IF_ERROR(call.Integer(1));
  RETURN_IF_ERROR(CheckWaitTimeout(call));
  return call.ReplyInteger(DurableReplicas(call.shard()));
}

Status WaitForLog(Call& call) {
  ASSIGN_OR_RETURN(const std::int64_t local, call.Integer(1));
  if (local < 0 || local > 1) return InvalidArgument("value is out of range, must be 0 or 1");
  if (protocol::ParseInteger(call.args[2]).value_or(-1) < 0)
    return InvalidArgument("value is out of range, must be positive");
  RETURN_IF_ERROR(CheckWaitTimeout(call));
  call.reply.Array(2).Integer(1).Integer(DurableReplicas(call.shard()));
  return call.Write({Change::What::kSync});
}

Status Role(Call& call) {
  return Call::Replied(call.reply.Array(3).Bytes("master").Integer(0).Array(0));
}

Status Module(Call& call) {
  ASSIGN_OR_RETURN(const std::string_view subcommand, CheckSubcommand(call));
  return subcommand == "help" ? ReplyHelp(call) : Call::Replied(ReplyModules(call.reply));
}

// Replies to READONLY and READWRITE. The session switches its mode when it admits the command.
Status AllowStaleReads(Call& call) { return call.ReplyOk(); }

}  // namespace

std::span<const CommandRow> ServerCommands() {
  using enum Route;
  static constexpr CommandRow kCommands[] = {
      {{.name = "time", .arity = 1, .route = kRead, .run = Time},
       {.summary = "Returns the server's Unix time in seconds and microseconds.",
        .cost = "O(1)",
        .flags = kDocFast}},
      {{.name = "wait", .arity = 3, .route = kRead, .run = WaitForReplicas},
       {.syntax = "replicas timeout",
        .summary = "Returns at once how many other nodes have the acknowledged writes on disk.",
        .cost = "O(1)",
        .group = "connection"}},
      {{.name = "waitaof", .arity = 4, .route = kWrite, .run = WaitForLog, .flags = kOnlyReads},
       {.syntax = "local replicas timeout",
        .summary = "Makes all buffered writes durable.",
        .cost = "One sync of the log",
        .group = "connection"}},
      {{.name = "module", .arity = -2, .route = kRead, .run = Module, .flags = kNotInScripts},
       {.syntax = "subcommand",
        .summary = "Describes the built-in modules. The server cannot load others.",
        .cost = "O(1)"}},
      {{.name = "role", .arity = 1, .route = kRead, .run = Role},
       {.summary = "Reports that the server is a master without replicas.",
        .cost = "O(1)",
        .flags = kDocFast}},
      {{.name = "readonly",
        .arity = 1,
        .route = kRead,
        .run = AllowStaleReads,
        .special = Special::kReadOnly},
       {.summary = "Lets a node of a cluster answer reads from its own copy, which may be stale. "
                   "It has no effect on a standalone server.",
        .cost = "O(1)",
        .group = "connection",
        .flags = kDocFast}},
      {{.name = "readwrite",
        .arity = 1,
        .route = kRead,
        .run = AllowStaleReads,
        .special = Special::kReadWrite},
       {.summary = "Ends the effect of READONLY.",
        .cost = "O(1)",
        .group = "connection",
        .flags = kDocFast}},
  };
  return kCommands;
}

}  // namespace beachdb::service
