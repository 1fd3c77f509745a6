// Implements the commands that work on keys regardless of their values, such as DEL, RENAME and
// COPY.
#include <string>

#include "base/strings.h"
#include "base/try.h"
#include "commands/destination.h"
#include "commands/option_parser.h"
#include "commands/strings/string_editor.h"
#include "commands/strings/string_reader.h"
#include "commands/subcommands.h"
#include "commands/table.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/eviction/access_table.h"
#include "service/notify/overwrite_events.h"
#include "service/search/index_updates.h"
#include "types/body_size.h"
#include "types/receipt.h"
#include "types/transfer/contents.h"

namespace beachdb::service {
namespace {

Status Del(Call& call) {
  std::int64_t count = 0;
  for (std::size_t i = 1; i < call.args.size(); ++i) {
    ASSIGN_OR_RETURN(const bool existed, call.Remove(i));
    if (!existed) continue;
    RETURN_IF_ERROR(call.Notify(kGenericEvent, "del", call.args[i]));
    ++count;
  }
  return call.ReplyInteger(count);
}

Status Exists(Call& call) {
  return call.ForEachKey(
      [](Call& exists, std::size_t i) { return exists.Exists(i); },
      [](Call& exists, std::int64_t count) { return exists.ReplyInteger(count); });
}

Status TypeOf(Call& call) {
  ASSIGN_OR_RETURN(const Found value, call.Inspect(1));
  if (!value || !value->is_metadata)
    return Call::Replied(call.reply.Word(value ? "string" : "none"));
  ASSIGN_OR_RETURN(const types::Metadata metadata, types::DecodeMetadata(value->bytes));
  return Call::Replied(call.reply.Word(types::NameOf(metadata.type)));
}

enum class Source : std::uint8_t { kKeep, kRemove };

// Moves or copies the key in argument 1 to the stored key `target`. Returns false if the source
// does not exist, or if the target exists and `replaces` is false.
Result<bool> Transfer(Call& call, std::string_view target, bool replaces, Source source) {
  ASSIGN_OR_RETURN(const bool exists, call.Exists(1));
  if (!exists) return false;
  ASSIGN_OR_RETURN(const Found existing, call.InspectKey(target));
  if (existing && !replaces) return false;
  if (existing) RETURN_IF_ERROR(RemoveForReplacement(call, target, *existing));
  ASSIGN_OR_RETURN(const Found value, call.GetAny(1));
  if (!value) return false;
  if (value->is_metadata) {
    ASSIGN_OR_RETURN(types::Collection collection,
                     types::Collection::Open(call.records(), RecordOf(call.args[1], *value)));
    RETURN_IF_ERROR(source == Source::kKeep ? CopyCollection(call, collection, target)
                                            : collection.MoveTo(target));
    return true;
  }
  RETURN_IF_ERROR(PutStoredValue(call, target, *value));
  if (source == Source::kRemove) RETURN_IF_ERROR(call.Delete(call.args[1]));
  return true;
}

Status Rename(Call& call) {
  const bool replaces = call.command.spec->name == "rename";
  ASSIGN_OR_RETURN(const bool exists, call.Exists(1));
  if (!exists) return InvalidArgument("no such key");
  ASSIGN_OR_RETURN(const auto old_type, TypeForOverwriteEvents(call, call.args[2]));
  ASSIGN_OR_RETURN(const bool moved, call.args[1] == call.args[2]
                                         ? Result<bool>(false)
                                         : Transfer(call, call.args[2], replaces, Source::kRemove));
  replaces ? call.reply.Ok() : call.reply.Integer(moved ? 1 : 0);
  if (!moved) return OkStatus();
  RETURN_IF_ERROR(call.Notify(kGenericEvent, "rename_from", call.args[1]));
  RETURN_IF_ERROR(call.Notify(kGenericEvent, "rename_to", call.args[2]));
  return NotifyAfterOverwrite(call, call.args[2], old_type);
}

// Returns the stored form of the key that COPY or MOVE writes.
Result<std::string> TargetOf(const Call& call, int database, std::string_view key) {
  RETURN_IF_ERROR(call.AsLimit(CheckKey(database, key)));
  std::string target = StoredKey(database, key);
  if (target == call.args[1]) return InvalidArgument("source and destination objects are the same");
  return target;
}

Status Copy(Call& call) {
  std::uint8_t database = call.command.database;
  bool replaces = false;
  for (OptionParser options(call.args, 3); !options.done();) {
    if (options.TakeFlag("replace")) {
      replaces = true;
    } else if (options.TakeValue("db")) {
      ASSIGN_OR_RETURN(database, call.Database(options.index()));
    } else {
      return SyntaxError();
    }
  }
  ASSIGN_OR_RETURN(const std::string target, TargetOf(call, database, ClientKey(call.args[2])));
  ASSIGN_OR_RETURN(const bool exists, call.Exists(1));
  call.CountRead(exists ? Found(Value()) : Found());
  ASSIGN_OR_RETURN(const auto old_type, TypeForOverwriteEvents(call, target));
  ASSIGN_OR_RETURN(const bool copied, Transfer(call, target, replaces, Source::kKeep));
  call.reply.Integer(copied ? 1 : 0);
  if (!copied) return OkStatus();
  RETURN_IF_ERROR(call.Notify(kGenericEvent, "copy_to", target));
  return NotifyAfterOverwrite(call, target, old_type);
}

Status Move(Call& call) {
  ASSIGN_OR_RETURN(const std::uint8_t database, call.Database(2));
  ASSIGN_OR_RETURN(const std::string target, TargetOf(call, database, ClientKey(call.args[1])));
  ASSIGN_OR_RETURN(const bool moved, Transfer(call, target, /*replaces=*/false, Source::kRemove));
  call.reply.Integer(moved ? 1 : 0);
  if (!moved) return OkStatus();
  RETURN_IF_ERROR(call.Notify(kGenericEvent, "move_from", call.args[1]));
  return call.Notify(kGenericEvent, "move_to", target);
}

// The counter of IDs stays, so that no ID is used twice. If it is absent, there has never been a
// body.
Status DeleteAllBodies(Call& call) {
  ASSIGN_OR_RETURN(const Found counter, call.Find(types::kLastIdKey));
  if (!counter) return OkStatus();
  for (const std::string_view prefix :
       {types::kBodyPrefix, types::kOwnerPrefix, types::kCleanupPrefix, types::kStagePrefix}) {
    const KeyRange range = KeyRange::OfPrefix(prefix);
    RETURN_IF_ERROR(call.records().DeleteRange(range.from, range.to));
  }
  return OkStatus();
}

Status FlushKeys(Call& call) {
  if (call.args.size() > (call.Is(1, "sync") || call.Is(1, "async") ? 2 : 1)) return SyntaxError();
  ASSIGN_OR_RETURN(const Found last_receipt, call.Find(types::kLastReceiptKey));
  for (int database = 0; database < kDatabases; ++database) {
    if (database != call.command.database && call.command.spec->name == "flushdb") continue;
    RETURN_IF_ERROR(call.DeleteRange(database, {}));
    RETURN_IF_ERROR(DropIndexesOf(call, database));
    if (!last_receipt) continue;
    RETURN_IF_ERROR(call.records().DeleteRange(types::ReceiptKey(database, 0),
                                               types::ReceiptKey(database + 1, 0)));
  }
  if (call.command.spec->name == "flushall") RETURN_IF_ERROR(DeleteAllBodies(call));
  return call.ReplyOk();
}

// Returns the encoding that Redis would report for a similar value. The answer exists only for
// compatibility, but it tells whether a collection is packed into its metadata.
Result<std::string_view> EncodingOf(const Value& value) {
  using enum types::Type;
  constexpr std::size_t kEmbeddedBytesMax = 44;
  if (!value.is_metadata) {
    if (value.size() > kEmbeddedBytesMax) return std::string_view("raw");
    return std::string_view(protocol::ParseInteger(value.bytes) ? "int" : "embstr");
  }
  ASSIGN_OR_RETURN(const types::Metadata metadata, types::DecodeMetadata(value.bytes));
  if (metadata.type == kString || metadata.type == kJson || metadata.type == kBloom)
    return std::string_view("raw");
  return std::string_view(metadata.type == kStream      ? "stream"
                          : metadata.id == 0            ? "listpack"
                          : metadata.type == kList      ? "quicklist"
                          : metadata.type == kSortedSet ? "skiplist"
                                                        : "hashtable");
}

Status ReplyIdleTime(Call& call, std::string_view key) {
  AccessTable& table = *call.service.accesses;
  if (table.order() == AccessOrder::kFrequency)
    return InvalidArgument("An LFU maxmemory policy is selected, so use OBJECT FREQ instead");
  table.Request(static_cast<std::uint16_t>(1u << DatabaseOf(key)));
  const std::uint64_t nanos = table.IdleNanos(key, call.service.clock.MonotonicNanos());
  return call.ReplyInteger(static_cast<std::int64_t>(nanos / kSecond));
}

Status ReplyFrequency(Call& call, std::string_view key) {
  AccessTable& table = *call.service.accesses;
  if (table.order() == AccessOrder::kLastWrite)
    return InvalidArgument("An LRM maxmemory policy is selected, so reads are not counted");
  table.Request(static_cast<std::uint16_t>(1u << DatabaseOf(key)));
  return call.ReplyInteger(
      table.FrequencyOf(AccessTable::HashOf(key), call.service.clock.MonotonicNanos()));
}

Status Object(Call& call) {
  ASSIGN_OR_RETURN(const std::string_view subcommand, CheckSubcommand(call));
  if (subcommand == "help") return ReplyHelp(call);
  ASSIGN_OR_RETURN(const Found value, call.Inspect(2));
  if (!value) return call.ReplyValue({});
  if (subcommand == "idletime") return ReplyIdleTime(call, call.args[2]);
  if (subcommand == "freq") return ReplyFrequency(call, call.args[2]);
  if (subcommand != "encoding") return call.ReplyInteger(1);
  ASSIGN_OR_RETURN(const std::string_view encoding, EncodingOf(*value));
  return call.ReplyValue(Value{encoding});
}

Status Memory(Call& call) {
  ASSIGN_OR_RETURN(const std::string_view subcommand, CheckSubcommand(call));
  if (subcommand == "help") return ReplyHelp(call);
  if (subcommand == "doctor") {
    return Call::Replied(call.reply.Text(
        "Clients hold " + FormatBytes(call.service.memory.used()) + " of " +
        FormatBytes(call.service.settings.client_memory) + " (client-memory). The limit refused " +
        std::to_string(call.service.memory.refusals()) +
        " requests. MEMORY STATS shows the memory of the engine.\n"));
  }
  if (subcommand == "stats") {
    const Stats stats = call.db()->GetStats();
    call.reply.Map(4);
    call.reply.Bytes("memtables").Integer(stats.memtable_bytes);
    call.reply.Bytes("block.cache").Integer(stats.block_cache_bytes);
    call.reply.Bytes("indexes").Integer(stats.table_memory_bytes);
    return Call::Replied(call.reply.Bytes("clients.normal").Integer(call.service.memory.used()));
  }
  std::uint64_t samples = types::kDefaultSizeSamples;
  for (OptionParser options(call.args, 3); !options.done();) {
    if (!options.TakeValue("samples")) return SyntaxError();
    ASSIGN_OR_RETURN(const std::int64_t count, call.Integer(options.index()));
    if (count < 0) return SyntaxError();
    samples = count == 0 ? UINT64_MAX : static_cast<std::uint64_t>(count);
  }
  ASSIGN_OR_RETURN(const Found value, call.Inspect(2));
  if (!value) return call.ReplyValue({});
  std::uint64_t body_bytes = 0;
  if (value->is_metadata) {
    ASSIGN_OR_RETURN(const types::Collection collection,
                     types::Collection::Open(call.records(), RecordOf(call.args[2], *value)));
    ASSIGN_OR_RETURN(body_bytes, types::EstimateBodySize(collection, samples));
  }
  return call.ReplyInteger(
      static_cast<std::int64_t>(call.args[2].size() + value->size() + body_bytes));
}

}  // namespace

std::span<const CommandRow> KeyCommands() {
  using enum Route;
  constexpr KeySpec kAfterSubcommand{2, 2};
  static constexpr CommandRow kCommands[] = {
      {{.name = "del",
        .arity = -2,
        .route = kWrite,
        .keys = kAllKeys,
        .run = Del,
        .flags = kNoTouch},
       {.syntax = "key [key ...]",
        .summary = "Deletes keys and returns how many existed.",
        .cost = "O(k) for k keys, whatever the size of a collection",
        .flags = kDocWrites,
        .key_flags = kRemovesKey}},
      {{.name = "unlink",
        .arity = -2,
        .route = kWrite,
        .keys = kAllKeys,
        .run = Del,
        .flags = kNoTouch},
       {.syntax = "key [key ...]",
        .summary = "Is an alias of DEL.",
        .cost = "O(k) for k keys, whatever the size of a collection",
        .flags = kFastWrite,
        .key_flags = kRemovesKey}},
      {{.name = "exists",
        .arity = -2,
        .route = kRead,
        .keys = kAllKeys,
        .run = Exists,
        .flags = kNoTouch},
       {.syntax = "key [key ...]",
        .summary = "Returns how many of the keys exist.",
        .cost = "O(k) for k keys",
        .flags = kFastRead,
        .key_flags = kInspectsKey}},
      {{.name = "touch", .arity = -2, .route = kRead, .keys = kAllKeys, .run = Exists},
       {.syntax = "key [key ...]",
        .summary = "Marks keys as used, and returns how many of them exist.",
        .cost = "O(k) for k keys",
        .flags = kFastRead,
        .key_flags = kInspectsKey}},
      {{.name = "type",
        .arity = 2,
        .route = kRead,
        .keys = kOneKey,
        .run = TypeOf,
        .flags = kNoTouch},
       {.syntax = "key",
        .summary = "Returns string, hash, list, set, zset or stream, or none if the key is absent.",
        .cost = "O(1)",
        .flags = kFastRead,
        .key_flags = kInspectsKey}},
      {{.name = "rename", .arity = 3, .route = kWrite, .keys = kTwoKeys, .run = Rename},
       {.syntax = "key newkey",
        .summary = "Moves a value and its TTL to another key.",
        .cost = kRewriteCost,
        .flags = kDocWrites,
        .key_flags = kTakesValue,
        .second_key_flags = kReplacesValue}},
      {{.name = "renamenx", .arity = 3, .route = kWrite, .keys = kTwoKeys, .run = Rename},
       {.syntax = "key newkey",
        .summary = "Moves a value and its TTL to a key that is absent.",
        .cost = kRewriteCost,
        .flags = kFastWrite,
        .key_flags = kTakesValue,
        .second_key_flags = kCreatesKey}},
      {{.name = "copy",
        .arity = -3,
        .route = kWrite,
        .keys = kTwoKeys,
        .run = Copy,
        .flags = kKeepsSource},
       {.syntax = "source destination [DB db] [REPLACE]",
        .summary = "Copies a value and its TTL to another key or database.",
        .cost = "O(b) for b bytes in the value or the collection",
        .flags = kDocWrites,
        .key_flags = kReadsValue,
        .second_key_flags = kReplacesValue}},
      {{.name = "move", .arity = 3, .route = kWrite, .keys = kOneKey, .run = Move},
       {.syntax = "key db",
        .summary = "Moves a key to a database in which it is absent.",
        .cost = kRewriteCost,
        .flags = kFastWrite,
        .key_flags = kExchangesValue}},
      {{.name = "flushdb", .arity = -1, .route = kWrite, .run = FlushKeys},
       {.syntax = "[ASYNC|SYNC]",
        .summary = "Deletes every key of the selected database.",
        .cost = kRangeDeleteCost,
        .flags = kDocWrites | kDocDangerous}},
      {{.name = "flushall", .arity = -1, .route = kWrite, .run = FlushKeys},
       {.syntax = "[ASYNC|SYNC]",
        .summary = "Deletes every key of every database.",
        .cost = kRangeDeleteCost,
        .flags = kDocWrites | kDocDangerous}},
      {{.name = "object",
        .arity = -2,
        .route = kRead,
        .keys = kAfterSubcommand,
        .run = Object,
        .flags = kNoTouch},
       {.syntax = "subcommand [key]", .summary = "Describes the value of a key.", .cost = "O(1)"}},
      {{.name = "memory",
        .arity = -2,
        .route = kRead,
        .keys = kAfterSubcommand,
        .run = Memory,
        .flags = kNoTouch | kReadsBodies},
       {.syntax = "subcommand [argument ...]",
        .summary = "Reports memory usage.",
        .cost = "O(1)",
        .group = "server"}},
  };
  return kCommands;
}

}  // namespace beachdb::service
