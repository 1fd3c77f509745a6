// Implements the commands that exchange data in the RDB format: DUMP and RESTORE for one key, and
// the part of Redis's replication protocol that `redis-cli --rdb` uses for all keys.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/strings.h"
#include "base/try.h"
#include "commands/hashes/hash_steps.h"
#include "commands/keys/expiry.h"
#include "commands/option_parser.h"
#include "commands/strings/string_reader.h"
#include "commands/table.h"
#include "commands/work_discount.h"
#include "rdb/payload.h"
#include "rdb_keys/read_value.h"
#include "rdb_keys/write_value.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/eviction/key_uses.h"
#include "service/notify/overwrite_events.h"
#include "service/session/session.h"
#include "types/transfer/chunk.h"

namespace beachdb::service {
namespace {

Status DumpCollection(Call& call, const Value& metadata) {
  ASSIGN_OR_RETURN(const types::Collection collection,
                   types::Collection::Open(call.records(), {call.args[1], metadata.bytes}));
  const std::uint64_t bytes_max = call.service.settings.max_request_size;
  std::string payload;
  // The format of a stream needs each entry and each pending entry twice.
  WorkDiscount discount(call, collection.metadata.type == types::Type::kStream ? 8 : 1);
  const auto append = [&](std::string_view piece) -> Status {
    discount.Apply();
    if (payload.size() + piece.size() > bytes_max) {
      call.service.metrics.too_large.Add();
      return call.AsLimit(
          InvalidArgument("the payload would have more than " + FormatBytes(bytes_max) +
                          " (max-request-size): use `beach export`, or raise that option"));
    }
    RETURN_IF_ERROR(call.Spend(piece.size()));
    // The buffer doubles when it grows.
    RETURN_IF_ERROR(call.records().Hold(2 * piece.size()));
    payload += piece;
    return OkStatus();
  };
  RETURN_IF_ERROR(rdb_keys::WritePayload(collection, append, FieldClockOf(call)));
  return call.ReplyValue(Value{payload});
}

Status Dump(Call& call) {
  ASSIGN_OR_RETURN(const Found stored, call.GetAny(1));
  StringReader reader(call);
  ASSIGN_OR_RETURN(const Found value, reader.Resolve(call.args[1], stored));
  if (!value) return call.ReplyValue({});
  if (value->is_metadata) return DumpCollection(call, *value);
  ASSIGN_OR_RETURN(std::string* const payload, call.NewBuffer(value->bytes.size()));
  *payload = rdb::EncodeStringPayload(value->bytes);
  return call.ReplyValue(Value{*payload});
}

Status RestoreString(Call& call, std::uint64_t expiry_ms) {
  const auto invalid = [] {
    return InvalidArgument("Bad data format, or the value exceeds max-value-size");
  };
  const std::string_view payload = call.args[3];
  const std::size_t bytes_max = call.service.settings.max_value_size;
  Result<std::string*> buffer = call.NewBuffer(std::min(payload.size(), bytes_max));
  RETURN_IF_ERROR(buffer);
  const auto make_space = [&](std::size_t bytes) -> Status {
    if (bytes > bytes_max) return call.AsLimit(invalid());
    buffer = call.NewBuffer(bytes - std::min(bytes, payload.size()));
    return buffer.ok() ? OkStatus() : buffer.error();
  };
  Result<std::string> value =
      rdb::PayloadReader(payload, {.bytes_max = SIZE_MAX, .before_decompression = make_space})
          .ReadString();
  RETURN_IF_ERROR(buffer);
  if (!value.ok()) return invalid();
  **buffer = *std::move(value);
  ASSIGN_OR_RETURN(const auto old_type, TypeForOverwriteEvents(call, call.args[1]));
  ASSIGN_OR_RETURN(const Found existing, call.Inspect(1));
  if (existing) RETURN_IF_ERROR(RemoveForReplacement(call, call.args[1], *existing));
  RETURN_IF_ERROR(call.Put(call.args[1], {**buffer, expiry_ms}));
  RETURN_IF_ERROR(call.Notify(kGenericEvent, "restore", call.args[1]));
  return NotifyAfterOverwrite(call, call.args[1], old_type);
}

Status RestoreCollection(Call& call, std::uint64_t expiry_ms) {
  const auto now_ms = static_cast<std::uint64_t>(call.now_ms());
  ASSIGN_OR_RETURN(const rdb_keys::DecodedCollection decoded,
                   rdb_keys::DecodeCollection(call.args[3], call.records()));
  const types::Chunk chunk{.type = decoded.type, .rows = decoded.rows};
  RETURN_IF_ERROR(call.CheckValueSize(chunk.DocumentText().size()));
  ASSIGN_OR_RETURN(const auto old_type, TypeForOverwriteEvents(call, call.args[1]));
  ASSIGN_OR_RETURN(const bool existed, call.Remove(1));
  if (expiry_ms != 0 && expiry_ms <= now_ms)
    return existed ? call.Notify(kGenericEvent, "del", call.args[1]) : OkStatus();
  types::Collection collection(call.records(), call.args[1], decoded.type);
  collection.expires_at_ms = expiry_ms;
  RETURN_IF_ERROR(types::AddChunk(std::move(collection), chunk, TtlHoldOf(call)));
  RETURN_IF_ERROR(call.Notify(kGenericEvent, "restore", call.args[1]));
  return NotifyAfterOverwrite(call, call.args[1], old_type);
}

// Consumes and validates RESTORE's IDLETIME or FREQ option, and returns a syntax error for any
// other option.
Result<EvictionHint> TakeEvictionHint(const Call& call, OptionParser& options,
                                      OptionParser::Group& group) {
  const bool is_frequency = options.TakeValue("freq", &group);
  if (!is_frequency && !options.TakeValue("idletime", &group)) return SyntaxError();
  ASSIGN_OR_RETURN(const std::int64_t number, call.Integer(options.index()));
  if (is_frequency && (number < 0 || number > 255))
    return InvalidArgument("Invalid FREQ value, must be >= 0 and <= 255");
  if (number < 0) return InvalidArgument("Invalid IDLETIME value, must be >= 0");
  return is_frequency ? EvictionHint{.frequency = static_cast<std::uint8_t>(number)}
                      : EvictionHint{.idle_seconds = static_cast<std::uint64_t>(number)};
}

Status Restore(Call& call) {
  bool replaces = false;
  TimeForm form = kPx;
  OptionParser::Group hints;
  EvictionHint hint;
  for (OptionParser options(call.args, 4); !options.done();) {
    if (options.TakeFlag("replace")) {
      replaces = true;
    } else if (options.TakeFlag("absttl")) {
      form = kPxAt;
    } else {
      ASSIGN_OR_RETURN(hint, TakeEvictionHint(call, options, hints));
    }
  }
  ASSIGN_OR_RETURN(const Found existing, replaces ? Found() : call.Inspect(1));
  if (existing) return InvalidArgument("BUSYKEY Target key name already exists.");
  ASSIGN_OR_RETURN(const std::int64_t ttl, call.Integer(2));
  if (ttl < 0) return InvalidArgument("Invalid TTL value, must be >= 0");
  ASSIGN_OR_RETURN(const std::uint64_t expiry_ms, ttl == 0 ? 0 : ParseExpiry(call, 2, form));
  if (!rdb::HasValidChecksum(call.args[3]))
    return InvalidArgument("DUMP payload version or checksum are wrong");
  call.reply.Ok();
  RETURN_IF_ERROR(rdb::HoldsString(call.args[3]) ? RestoreString(call, expiry_ms)
                                                 : RestoreCollection(call, expiry_ms));
  ApplyEvictionHint(call, call.args[1], hint);
  return OkStatus();
}

Error NoReplicas() {
  return InvalidArgument(
      "BeachDB cannot be the primary of a Redis or Valkey replica, because it has no stream of "
      "commands. Copy a snapshot with redis-cli --rdb (version 6.2 or later), or replicate with a "
      "BeachDB cluster");
}

Status ReplConf(Call& call) {
  if (call.args.size() % 2 == 0) return SyntaxError();
  Session::Sync sync = call.session().sync;
  for (std::size_t i = 1; i < call.args.size(); i += 2) {
    if (call.Is(i, "capa")) {
      sync.accepts_end_mark = sync.accepts_end_mark || call.Is(i + 1, "eof");
    } else if (call.Is(i, "rdb-only")) {
      ASSIGN_OR_RETURN(const std::int64_t flag, call.Integer(i + 1));
      sync.wants_only_rdb = flag != 0;
    } else if (call.Is(i, "rdb-for")) {
      sync.is_for_valkey = call.Is(i + 1, "valkey");
      if (!sync.is_for_valkey && !call.Is(i + 1, "redis"))
        return InvalidArgument("rdb-for must be redis or valkey");
    } else if (!call.Is(i, "listening-port") && !call.Is(i, "ip-address") &&
               !call.Is(i, "version") && !call.Is(i, "rdb-no-compress") &&
               !call.Is(i, "rdb-no-checksum")) {
      return InvalidArgument("Unrecognized REPLCONF option: " + EscapeBytes(call.args[i]));
    }
  }
  call.session().sync = sync;
  return call.ReplyOk();
}

// A replica tries SYNC after PSYNC has failed. It would discard its data for a snapshot that no
// updates follow, so only a client that has asked for nothing more gets one. The connection then
// sends the file in place of a reply (see daemon/rdb_sender.h).
Status SendSnapshot(Call& call) {
  Session::Sync& sync = call.session().sync;
  if (!protocol::IsResp(call.pipeline.client.dialect))
    return InvalidArgument("SYNC is only available over RESP, not over the native protocol");
  if (!sync.wants_only_rdb || !sync.accepts_end_mark) return NoReplicas();
  sync.is_requested = true;
  return OkStatus();
}

Status RefuseReplica(Call& /*call*/) { return NoReplicas(); }

}  // namespace

std::span<const CommandRow> RdbCommands() {
  using enum Route;
  static constexpr CommandRow kCommands[] = {
      {{.name = "dump",
        .arity = 2,
        .route = kRead,
        .keys = kOneKey,
        .run = Dump,
        .flags = kReadsBodies},
       {.syntax = "key",
        .summary = "Returns a value in the format that RESTORE reads.",
        .cost = "O(b) for b bytes in the value or the collection",
        .group = "generic",
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "restore", .arity = -4, .route = kWrite, .keys = kOneKey, .run = Restore},
       {.syntax = "key ms payload [REPLACE] [ABSTTL] [IDLETIME seconds|FREQ frequency]",
        .summary = "Stores a value from the output of DUMP.",
        .cost = "O(b) for a string of b bytes, and O(n log n) for a collection of n elements",
        .group = "generic",
        .flags = kDocWrites | kDocDangerous,
        .key_flags = kReplacesValue}},
      {{.name = "replconf", .arity = -1, .route = kSession, .run = ReplConf},
       {.syntax = "[option value ...]",
        .summary = "Prepares the connection for SYNC.",
        .cost = "O(1)",
        .flags = kDocDangerous}},
      {{.name = "sync",
        .arity = 1,
        .route = kSession,
        .run = SendSnapshot,
        .flags = kReadsAllKeys | kCopiesData},
       {.summary = "Sends a snapshot of all databases as an RDB file, for redis-cli --rdb.",
        .cost = kAllValuesCost,
        .flags = kDocDangerous}},
      {{.name = "psync", .arity = -3, .route = kSession, .run = RefuseReplica},
       {.syntax = "replication-id offset",
        .summary = "Always fails, because the server cannot have a Redis replica.",
        .cost = "O(1)",
        .flags = kDocDangerous}},
  };
  return kCommands;
}

}  // namespace beachdb::service
