// Implements BEACH.FOLLOW, through which `beach follow` applies the replication stream of a Redis
// server. Unlike EXEC, its APPLY is undone if any command fails, and stores the follower's position
// in the same write.
//
// Each write replaces the stored token, and must name the previous one. A request that arrives
// twice is therefore applied once, and a follower that another one has replaced can no longer
// write.
#include <optional>
#include <string>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "commands/hashes/hash_steps.h"
#include "commands/table.h"
#include "search/catalog.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/write/follow_guard.h"
#include "types/transfer/chunk.h"
#include "types/transfer/follow_state.h"

namespace beachdb::service {
namespace {

struct FollowRecord {
  std::string token;
  std::string position;
};

Result<std::optional<FollowRecord>> ReadFollowRecord(Call& call) {
  ASSIGN_OR_RETURN(const Found found, call.Find(types::kFollowKey));
  if (!found) return std::optional<FollowRecord>();
  const std::size_t space = found->bytes.find(' ');
  if (space == std::string_view::npos)
    return Error(Code::kCorruption, "the record of the follower has no token");
  return std::optional(FollowRecord{std::string(found->bytes.substr(0, space)),
                                    std::string(found->bytes.substr(space + 1))});
}

Status WriteFollowRecord(Call& call, std::string_view token, std::string_view position) {
  if (token.find(' ') != std::string_view::npos)
    return InvalidArgument("a token must not contain a space");
  return call.Write({Change::What::kPut, types::kFollowKey, fmt::format("{} {}", token, position)});
}

// Checks that argument 2 is the stored token.
Status CheckFollowToken(const Call& call, const std::optional<FollowRecord>& stored) {
  if (stored && stored->token == call.args[2]) return OkStatus();
  return Error(Code::kConflict, "another follower has taken over or finished the migration");
}

// Returns whether a command about an index has nothing to do. Redis replicates such commands with a
// condition, and the snapshot before them had no indexes that BeachDB can read.
// REQUIRES: `args` fits the arity of the command.
Result<bool> IsRedundantIndexCommand(Call& call, int database, std::string_view command,
                                     Arguments args) {
  if (!command.starts_with("ft.") || args.size() < 2) return false;
  ASSIGN_OR_RETURN(const std::optional<search::Index> named,
                   search::FindIndex(call.records(), database, args[1]));
  if (command == "ft.create") return named.has_value();
  // Without the index, DD cannot find its documents, so it must fail.
  if (command == "ft.dropindex" || command == "ft.aliasdel") return !named && args.size() == 2;
  if (command == "ft.alter") {
    // FT.ALTER index SCHEMA ADD identifier [AS name] type ...
    const std::size_t field = args.size() > 6 && protocol::Is(args[5], "as") ? 6 : 4;
    return !named || (field < args.size() && named->schema.FindField(args[field]).has_value());
  }
  if (command != "ft.aliasadd" && command != "ft.aliasupdate") return false;
  ASSIGN_OR_RETURN(const std::optional<search::Index> target,
                   search::FindIndex(call.records(), database, args.back()));
  // An alias must not stay with its old index, so that update fails.
  return named ? command == "ft.aliasadd" : !target;
}

// Runs one command. The row holds the number of the database, and then the command's words.
Status RunFollowedCommand(Call& call, types::Row row) {
  const std::int64_t database = protocol::ParseInteger(row[0]).value_or(-1);
  if (row.size() < 2 || database < 0 || database >= kDatabases)
    return InvalidArgument("expected a database from 0 to 15, followed by a command");
  const Arguments args = row.subspan(1);
  const CommandSpec* const spec = call.service.commands.Find(args[0]);
  const bool may_run = spec != nullptr && IsBatchable(spec->route) && !spec->has(kScripting) &&
                       !spec->has(kNotInScripts) &&
                       (spec->is(Special::kNone) || spec->is(Special::kSet));
  if (!may_run)
    return InvalidArgument(fmt::format("the command {} is not supported", EscapeBytes(args[0])));
  RETURN_IF_ERROR(spec->CheckArity(args));
  ASSIGN_OR_RETURN(const bool is_redundant,
                   IsRedundantIndexCommand(call, static_cast<int>(database), spec->name, args));
  if (is_redundant) return OkStatus();
  std::string unused;
  protocol::Reply reply(unused, protocol::Dialect::kUnframed,
                        call.service.settings.max_request_size);
  Status done = call.RunNested(*spec, args, static_cast<std::uint8_t>(database), reply);
  if (done.ok() || done.error().code() == Code::kBusy) return done;
  std::string_view why = done.error().message();
  if (why.starts_with("ERR ")) why.remove_prefix(4);
  // The protocol puts "ERR" only before the message of an invalid argument.
  return Error(
      done.error().code(),
      fmt::format("{}{} '{}': {}", done.error().code() == Code::kNotSupported ? "ERR " : "",
                  EscapeBytes(args[0]), args.size() > 1 ? EscapeBytes(args[1]) : "", why));
}

Status ApplyFollowedCommands(Call& call, const std::optional<FollowRecord>& stored) {
  call.reply.Ok();
  if (stored && stored->token == call.args[3]) return OkStatus();
  RETURN_IF_ERROR(CheckFollowToken(call, stored));
  const types::Chunk commands{.rows = call.args[5]};
  RETURN_IF_ERROR(commands.VisitRows([&](types::Row row) -> Result<bool> {
    RETURN_IF_ERROR(RunFollowedCommand(call, row));
    return true;
  }));
  return WriteFollowRecord(call, call.args[3], call.args[4]);
}

// Gives a key its real expiry time, or deletes the key if that time has passed.
Status ReleaseHeldKey(Call& call, std::string_view key) {
  ASSIGN_OR_RETURN(const Found value, call.Find(key));
  if (!value) return OkStatus();
  const std::uint64_t expires_at_ms = types::ReleaseExpiry(value->expires_at_ms);
  if (!call.HasExpired(expires_at_ms))
    return call.Put(key, {value->bytes, expires_at_ms, value->is_metadata});
  RETURN_IF_ERROR(call.Remove(key, *value));
  return call.Notify(kExpiredEvent, "expired", key);
}

// Releases the held expiry times of some keys, from the stored key `from` on. Replies with the key
// at which to continue, or with a null after the last key.
Status ReleaseHeldKeys(Call& call, std::string_view from) {
  constexpr std::size_t kKeysMax = 4096;
  constexpr std::uint64_t kWorkMax = 8u << 20;
  const std::uint64_t work_end = call.work() + kWorkMax;
  std::optional<std::string> next;
  std::size_t seen = 0;
  const auto visit = [&](const types::Record& record) -> Result<bool> {
    if (seen == kKeysMax || (seen > 0 && call.work() > work_end)) {
      next = record.key;
      return false;
    }
    ++seen;
    RETURN_IF_ERROR(ReleaseFieldTtls(call, record));
    if (types::IsHeldExpiry(record.expires_at_ms))
      RETURN_IF_ERROR(ReleaseHeldKey(call, std::string(record.key)));
    return true;
  };
  for (KeyRange range : {KeyRange{std::string(1, '\0'), std::string(kReservedPrefix)},
                         KeyRange::OfPrefix(std::string(kReservedPrefix) + 'd')}) {
    range.NarrowTo({std::string(from), ""});
    RETURN_IF_ERROR(call.records().ScanKeys(range.from, range.to, ScanOrder::kForward, visit));
    if (next) return Call::Replied(call.reply.Bytes(*next));
  }
  return Call::Replied(call.reply.Null());
}

Status Follow(Call& call) {
  ASSIGN_OR_RETURN(const std::optional<FollowRecord> stored, ReadFollowRecord(call));
  if (call.IsSubcommand("position", 0, 0))
    return Call::Replied(stored ? call.reply.Bytes(stored->position) : call.reply.Null());
  if (call.IsSubcommand("claim", 1, 1)) {
    const std::string position = stored ? stored->position : "";
    call.reply.Bytes(position);
    BeginMigration(call);
    return WriteFollowRecord(call, call.args[2], position);
  }
  if (call.IsSubcommand("apply", 4, 4)) return ApplyFollowedCommands(call, stored);
  if (call.IsSubcommand("release", 2, 2)) {
    RETURN_IF_ERROR(CheckFollowToken(call, stored));
    return ReleaseHeldKeys(call, call.args[3]);
  }
  if (!call.IsSubcommand("end", 1, 1)) return call.NoSubcommand();
  call.reply.Ok();
  if (!stored) return OkStatus();
  RETURN_IF_ERROR(CheckFollowToken(call, stored));
  EndMigration(call);
  return call.Delete(types::kFollowKey);
}

}  // namespace

std::span<const CommandRow> FollowCommands() {
  static constexpr CommandRow kCommands[] = {
      {{.name = "beach.follow",
        .arity = -2,
        .route = Route::kWrite,
        .run = Follow,
        .flags = kAdmin | kNotInScripts},
       {.syntax = "POSITION|CLAIM token|APPLY token next-token position commands|RELEASE token "
                  "key|END token",
        .summary = "Applies the replication stream of a Redis server. The program beach uses it to "
                   "follow that server.",
        .cost = "O(c) for c applied commands, plus their own costs",
        .flags = kDocWrites | kDocDangerous}},
  };
  return kCommands;
}

}  // namespace beachdb::service
