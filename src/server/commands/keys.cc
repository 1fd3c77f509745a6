// Implements the commands that work on keys regardless of their values, such as DEL, RENAME, COPY,
// DUMP and RESTORE.
#include <algorithm>
#include <string>

#include "base/strings.h"
#include "base/try.h"
#include "commands/expiry.h"
#include "commands/option_parser.h"
#include "commands/subcommands.h"
#include "commands/table.h"
#include "protocol/dump_payload.h"
#include "service/call.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

Status Del(Call& call) {
  std::int64_t count = 0;
  for (std::size_t i = 1; i < call.args.size(); ++i) {
    ASSIGN_OR_RETURN(const bool exists, call.Exists(i));
    if (!exists) continue;
    RETURN_IF_ERROR(call.Delete(call.args[i]));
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
  ASSIGN_OR_RETURN(const Found value, call.Get(1));
  return Call::Replied(call.reply.Word(value ? "string" : "none"));
}

Status Rename(Call& call) {
  const bool only_if_absent = call.command.spec->name == "renamenx";
  ASSIGN_OR_RETURN(const Found value, call.Get(1));
  if (!value) return InvalidArgument("no such key");
  ASSIGN_OR_RETURN(const Found existing, only_if_absent ? call.Get(2) : Found());
  if (existing) return call.ReplyInteger(0);
  only_if_absent ? call.reply.Integer(1) : call.reply.Ok();
  if (call.args[1] == call.args[2]) return OkStatus();
  RETURN_IF_ERROR(call.Put(call.args[2], *value));
  return call.Delete(call.args[1]);
}

// Copies the key in argument 1 to `key` in `database`. Returns false if the source does not exist,
// or if the target exists and `replaces` is false.
Result<bool> CopyTo(Call& call, int database, std::string_view key, bool replaces) {
  RETURN_IF_ERROR(CheckKey(database, key));
  const std::string target = StoredKey(database, key);
  if (target == call.args[1]) return InvalidArgument("source and destination objects are the same");
  ASSIGN_OR_RETURN(const Found value, call.Get(1));
  ASSIGN_OR_RETURN(const Found existing, replaces ? Found() : call.Find(target));
  if (call.command.spec->name == "copy") call.CountRead(value);
  if (!value || existing) return false;
  RETURN_IF_ERROR(call.Put(target, *value));
  return true;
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
  ASSIGN_OR_RETURN(const bool copied, CopyTo(call, database, ClientKey(call.args[2]), replaces));
  return call.ReplyInteger(copied ? 1 : 0);
}

Status Move(Call& call) {
  ASSIGN_OR_RETURN(const std::uint8_t database, call.Database(2));
  ASSIGN_OR_RETURN(const bool copied,
                   CopyTo(call, database, ClientKey(call.args[1]), /*replaces=*/false));
  if (copied) RETURN_IF_ERROR(call.Delete(call.args[1]));
  return call.ReplyInteger(copied ? 1 : 0);
}

Status Dump(Call& call) {
  ASSIGN_OR_RETURN(const Found value, call.Get(1));
  if (!value) return call.ReplyValue({});
  ASSIGN_OR_RETURN(std::string* const payload, call.NewBuffer(value->bytes.size()));
  *payload = protocol::EncodeDump(value->bytes);
  return call.ReplyValue(Value{*payload});
}

// Consumes and validates RESTORE's IDLETIME or FREQ option, and returns a syntax error for any
// other option. Redis uses these values to choose keys to evict. BeachDB never evicts keys, so it
// ignores them.
Status TakeEvictionHint(const Call& call, OptionParser& options, OptionParser::Group& group) {
  const bool is_frequency = options.TakeValue("freq", &group);
  if (!is_frequency && !options.TakeValue("idletime", &group)) return SyntaxError();
  ASSIGN_OR_RETURN(const std::int64_t number, call.Integer(options.index()));
  if (is_frequency && (number < 0 || number > 255))
    return InvalidArgument("Invalid FREQ value, must be >= 0 and <= 255");
  return number < 0 ? InvalidArgument("Invalid IDLETIME value, must be >= 0") : OkStatus();
}

Status Restore(Call& call) {
  bool replaces = false;
  TimeForm form = kPx;
  OptionParser::Group hint;
  for (OptionParser options(call.args, 4); !options.done();) {
    if (options.TakeFlag("replace")) {
      replaces = true;
    } else if (options.TakeFlag("absttl")) {
      form = kPxAt;
    } else {
      RETURN_IF_ERROR(TakeEvictionHint(call, options, hint));
    }
  }
  ASSIGN_OR_RETURN(const Found existing, replaces ? Found() : call.Get(1));
  if (existing) return InvalidArgument("BUSYKEY Target key name already exists.");
  ASSIGN_OR_RETURN(const std::int64_t ttl, call.Integer(2));
  if (ttl < 0) return InvalidArgument("Invalid TTL value, must be >= 0");
  ASSIGN_OR_RETURN(const std::uint64_t expiry_ms, ttl == 0 ? 0 : ParseExpiry(call, 2, form));
  const std::size_t bytes_max = call.service.settings.max_value_size;
  ASSIGN_OR_RETURN(std::string* const value,
                   call.NewBuffer(std::min(protocol::DumpValueBytesMax(call.args[3]), bytes_max)));
  ASSIGN_OR_RETURN(*value, protocol::DecodeDump(call.args[3], bytes_max));
  call.reply.Ok();
  return call.Put(call.args[1], {*value, expiry_ms});
}

Status FlushKeys(Call& call) {
  if (call.args.size() > (call.Is(1, "sync") || call.Is(1, "async") ? 2 : 1)) return SyntaxError();
  for (int database = 0; database < kDatabases; ++database) {
    if (database != call.command.database && call.command.spec->name == "flushdb") continue;
    RETURN_IF_ERROR(call.DeleteRange(database, {}));
  }
  return call.ReplyOk();
}

// Returns the encoding that Redis would report for this value after a SET. The answer exists only
// for compatibility, because BeachDB stores every value as plain bytes.
std::string_view EncodingOf(std::string_view value) {
  constexpr std::size_t kEmbeddedBytesMax = 44;
  if (value.size() > kEmbeddedBytesMax) return "raw";
  return protocol::ParseInteger(value) ? "int" : "embstr";
}

Status Object(Call& call) {
  if (call.Is(1, "idletime") || call.Is(1, "freq"))
    return InvalidArgument(
        "access times and frequencies are not tracked, because no key is ever evicted");
  ASSIGN_OR_RETURN(const std::string_view subcommand, CheckSubcommand(call));
  if (subcommand == "help") return ReplyHelp(call);
  ASSIGN_OR_RETURN(const Found value, call.Get(2));
  if (!value) return call.ReplyValue({});
  return subcommand == "encoding" ? call.ReplyValue(Value{EncodingOf(value->bytes)})
                                  : call.ReplyInteger(1);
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
  for (OptionParser options(call.args, 3); !options.done();) {
    if (!options.TakeValue("samples")) return SyntaxError();
    ASSIGN_OR_RETURN(const std::int64_t samples, call.Integer(options.index()));
    if (samples < 0) return SyntaxError();
  }
  ASSIGN_OR_RETURN(const Found value, call.Get(2));
  return value ? call.ReplyInteger(std::ssize(call.args[2]) + std::ssize(value->bytes))
               : call.ReplyValue({});
}

}  // namespace

std::span<const CommandSpec> KeyCommands() {
  using enum Route;
  constexpr KeySpec kAfterSubcommand{2, 2};
  static constexpr CommandSpec kCommands[] = {
      {"del", -2, kWrite, kAllKeys, Del, "key [key ...]"},
      {"unlink", -2, kWrite, kAllKeys, Del, "key [key ...]"},
      {"exists", -2, kRead, kAllKeys, Exists, "key [key ...]"},
      {"touch", -2, kRead, kAllKeys, Exists, "key [key ...]"},
      {"type", 2, kRead, kOneKey, TypeOf, "key"},
      {"rename", 3, kWrite, kTwoKeys, Rename, "key newkey"},
      {"renamenx", 3, kWrite, kTwoKeys, Rename, "key newkey"},
      {"copy", -3, kWrite, kTwoKeys, Copy, "source destination [DB db] [REPLACE]", kKeepsSource},
      {"move", 3, kWrite, kOneKey, Move, "key db"},
      {"dump", 2, kRead, kOneKey, Dump, "key"},
      {"restore", -4, kWrite, kOneKey, Restore, "key ms payload [REPLACE] [ABSTTL]"},
      {"flushdb", -1, kWrite, kNoKey, FlushKeys, "[ASYNC|SYNC]"},
      {"flushall", -1, kWrite, kNoKey, FlushKeys, "[ASYNC|SYNC]"},
      {"object", -2, kRead, kAfterSubcommand, Object, "subcommand [key]"},
      {"memory", -2, kRead, kAfterSubcommand, Memory, "subcommand [argument ...]"},
  };
  return kCommands;
}

}  // namespace beachdb::service
