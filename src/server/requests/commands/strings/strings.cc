// Implements the commands that read or replace whole values: GET, SET and their variants,
// compare-and-set, and counters.
#include <cmath>
#include <optional>
#include <string>

#include "base/try.h"
#include "commands/keys/expiry.h"
#include "commands/option_parser.h"
#include "commands/strings/string_reader.h"
#include "commands/table.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/notify/overwrite_events.h"

namespace beachdb::service {
namespace {

struct SetOptions {
  enum class If : std::uint8_t { kAlways, kAbsent, kPresent, kEqual, kNotEqual };
  If condition = If::kAlways;
  std::string_view operand = {};
  bool get = false;
  bool keep_ttl = false;
  std::uint64_t expires_at_ms = 0;

  bool needs_old_value() const { return condition != If::kAlways || get || keep_ttl; }
  bool compares() const { return condition >= If::kEqual; }
  bool HoldsFor(const Found& old) const {
    if (compares()) return (old && old->bytes == operand) == (condition == If::kEqual);
    return condition == If::kAlways || old.has_value() == (condition == If::kPresent);
  }
  std::uint64_t ExpiryAfter(const Found& old) const {
    return keep_ttl && old ? old->expires_at_ms : expires_at_ms;
  }
};

// Parses the options of SET or MSETEX, starting at argument `first`. As in Redis, a syntax error
// takes precedence over an invalid time.
Result<SetOptions> ParseSetOptions(const Call& call, std::size_t first) {
  SetOptions parsed;
  OptionParser::Group condition, ttl;
  std::optional<ExpiryOption> expiry;
  for (OptionParser options(call.args, first); !options.done();) {
    if (const std::optional<ExpiryOption> taken = TakeExpiryOption(options, ttl)) {
      expiry = taken;
    } else if (options.TakeFlag("nx", &condition)) {
      parsed.condition = SetOptions::If::kAbsent;
    } else if (options.TakeFlag("xx", &condition)) {
      parsed.condition = SetOptions::If::kPresent;
    } else if (options.TakeValue("ifeq", &condition)) {
      parsed.condition = SetOptions::If::kEqual;
      parsed.operand = options.value();
    } else if (options.TakeValue("ifne", &condition)) {
      parsed.condition = SetOptions::If::kNotEqual;
      parsed.operand = options.value();
    } else if (options.TakeFlag("get")) {
      parsed.get = true;
    } else if (options.TakeFlag("keepttl", &ttl)) {
      parsed.keep_ttl = true;
    } else {
      return SyntaxError();
    }
  }
  if (!expiry) return parsed;
  ASSIGN_OR_RETURN(parsed.expires_at_ms, ParseExpiry(call, expiry->index, expiry->form));
  return parsed;
}

Status Get(Call& call) {
  StringReader reader(call);
  ASSIGN_OR_RETURN(const Found value, reader.Get(1));
  return call.ReplyValue(value);
}

Status MGet(Call& call) {
  call.reply.Array(call.args.size() - 1);
  return call.ForEachKey(
      [](Call& mget, std::size_t i) -> Result<bool> {
        ASSIGN_OR_RETURN(const Found stored, mget.GetAny(i));
        StringReader reader(mget);
        ASSIGN_OR_RETURN(const Found value, reader.Resolve(mget.args[i], stored));
        RETURN_IF_ERROR(mget.ReplyValue(value && !value->is_metadata ? value : Found()));
        return true;
      },
      [](Call& /*mget*/, std::int64_t /*count*/) { return OkStatus(); });
}

Status Store(Call& call, std::size_t i, Value value, const SetOptions& options) {
  if ((call.shard().keyspace_events & kOverwriteEvents) != 0 &&
      !call.HasExpired(value.expires_at_ms))
    RETURN_IF_ERROR(NotifyBeforeOverwrite(call, call.args[i], types::Type::kString));
  RETURN_IF_ERROR(call.Put(call.args[i], value));
  RETURN_IF_ERROR(call.Notify(kStringEvent, "set", call.args[i]));
  return options.expires_at_ms != 0 ? call.Notify(kGenericEvent, "expire", call.args[i])
                                    : OkStatus();
}

Status DeleteString(Call& call) {
  RETURN_IF_ERROR(call.Remove(1));
  return call.Notify(kGenericEvent, "del", call.args[1]);
}

Status SetWith(Call& call, std::string_view value, const SetOptions& options) {
  StringReader reader(call);
  ASSIGN_OR_RETURN(const Found old, options.get || options.compares() ? reader.Get(1)
                                    : options.needs_old_value()       ? call.Inspect(1)
                                                                      : Found());
  if (options.get) call.CountRead(old);
  const bool holds = options.HoldsFor(old);
  if (holds) RETURN_IF_ERROR(Store(call, 1, {value, options.ExpiryAfter(old)}, options));
  if (options.get) return call.ReplyValue(old);
  return holds ? call.ReplyOk() : call.ReplyValue({});
}

Status Set(Call& call) {
  ASSIGN_OR_RETURN(const SetOptions options, ParseSetOptions(call, 3));
  return SetWith(call, call.args[2], options);
}

template <const TimeForm& kForm>
Status SetEx(Call& call) {
  ASSIGN_OR_RETURN(const std::uint64_t expiry_ms, ParseExpiry(call, 2, kForm));
  return SetWith(call, call.args[3], {.expires_at_ms = expiry_ms});
}

Status GetSet(Call& call) { return SetWith(call, call.args[2], {.get = true}); }

Status GetDel(Call& call) {
  StringReader reader(call);
  ASSIGN_OR_RETURN(const Found value, reader.Get(1));
  call.CountRead(value);
  RETURN_IF_ERROR(call.ReplyValue(value));
  return value ? DeleteString(call) : OkStatus();
}

// Runs GETEX. If an option is repeated, its last value applies. Different options are mutually
// exclusive.
Status GetEx(Call& call) {
  OptionParser::Group ttl;
  std::optional<ExpiryOption> expiry;
  for (OptionParser options(call.args, 2); !options.done();) {
    expiry = TakeExpiryOption(options, ttl);
    if (!expiry && !options.TakeFlag("persist", &ttl)) return SyntaxError();
  }
  StringReader reader(call);
  ASSIGN_OR_RETURN(const Found value, reader.Get(1));
  call.CountRead(value);
  if (!value || ttl.taken.empty()) return call.ReplyValue(value);
  ASSIGN_OR_RETURN(const std::uint64_t expiry_ms,
                   expiry ? ParseExpiry(call, expiry->index, expiry->form) : 0);
  RETURN_IF_ERROR(call.ReplyValue(value));
  if (value->expires_at_ms == 0 && expiry_ms == 0) return OkStatus();
  // A string in chunks keeps its layout, so the TTL goes to the record as it is stored.
  ASSIGN_OR_RETURN(const Found stored, call.Get(1));
  return stored ? ChangeExpiry(call, *stored, expiry_ms) : OkStatus();
}

// Stores all key-value pairs of the command and returns true. If the condition in `options` fails
// for any key, stores nothing and returns false.
Result<bool> SetPairs(Call& call, const SetOptions& options) {
  const CommandSpec& spec = *call.command.spec;
  const std::size_t end = spec.KeysOf(call.args).end;
  if ((end - spec.keys.first) % 2 != 0) return WrongArity(spec.name);
  for (std::size_t i = spec.keys.first; i < end && options.needs_old_value(); i += 2) {
    ASSIGN_OR_RETURN(const Found old, call.Inspect(i));
    if (!options.HoldsFor(old)) return false;
  }
  for (std::size_t i = spec.keys.first; i < end; i += 2) {
    ASSIGN_OR_RETURN(const Found old, options.keep_ttl ? call.Inspect(i) : Found());
    RETURN_IF_ERROR(Store(call, i, {call.args[i + 1], options.ExpiryAfter(old)}, options));
  }
  return true;
}

Status MSet(Call& call) {
  RETURN_IF_ERROR(SetPairs(call, {}));
  return call.ReplyOk();
}

Status MSetNx(Call& call) {
  ASSIGN_OR_RETURN(const bool set, SetPairs(call, {SetOptions::If::kAbsent}));
  return call.ReplyInteger(set ? 1 : 0);
}

Status SetNx(Call& call) {
  ASSIGN_OR_RETURN(const Found old, call.Inspect(1));
  if (!old) RETURN_IF_ERROR(Store(call, 1, {call.args[2]}, {}));
  return call.ReplyInteger(old ? 0 : 1);
}

Status MSetEx(Call& call) {
  if (const std::int64_t count = protocol::ParseInteger(call.args[1]).value_or(0);
      count <= 0 || count > INT32_MAX)
    return InvalidArgument("invalid numkeys value or out of range");
  const std::size_t end = call.command.spec->KeysOf(call.args).end;
  if (end == 0) return SyntaxError();
  ASSIGN_OR_RETURN(const SetOptions options, ParseSetOptions(call, end));
  if (options.get || options.compares()) return SyntaxError();
  ASSIGN_OR_RETURN(const bool set, SetPairs(call, options));
  return call.ReplyInteger(set ? 1 : 0);
}

Status DeleteIf(Call& call, const SetOptions& options) {
  StringReader reader(call);
  ASSIGN_OR_RETURN(const Found value, reader.Get(1));
  if (!value || !options.HoldsFor(value)) return call.ReplyInteger(0);
  call.reply.Integer(1);
  return DeleteString(call);
}

Status DelEx(Call& call) {
  if (call.args.size() == 2) {
    ASSIGN_OR_RETURN(const bool existed, call.Remove(1));
    call.reply.Integer(existed ? 1 : 0);
    return existed ? call.Notify(kGenericEvent, "del", call.args[1]) : OkStatus();
  }
  if (call.args.size() != 4) return WrongArity("delex");
  if (call.Is(2, "ifeq")) return DeleteIf(call, {SetOptions::If::kEqual, call.args[3]});
  if (call.Is(2, "ifne")) return DeleteIf(call, {SetOptions::If::kNotEqual, call.args[3]});
  ASSIGN_OR_RETURN(const Found value, call.Get(1));
  return value ? InvalidArgument("Invalid condition. Use IFEQ or IFNE") : call.ReplyInteger(0);
}

Status DelIfEq(Call& call) { return DeleteIf(call, {SetOptions::If::kEqual, call.args[2]}); }

template <int kSign>
Status Increment(Call& call) {
  ASSIGN_OR_RETURN(std::int64_t step, call.args.size() > 2 ? call.Integer(2) : 1);
  if (__builtin_mul_overflow(step, kSign, &step))
    return InvalidArgument("decrement would overflow");
  StringReader reader(call);
  ASSIGN_OR_RETURN(const Found found, reader.Get(1));
  const Value old = found.value_or(Value{"0"});
  std::optional<std::int64_t> number = protocol::ParseInteger(old.bytes);
  if (!number) return InvalidArgument("value is not an integer or out of range");
  if (__builtin_add_overflow(*number, step, &*number))
    return InvalidArgument("increment or decrement would overflow");
  call.reply.Integer(*number);
  RETURN_IF_ERROR(call.Put(call.args[1], {std::to_string(*number), old.expires_at_ms}));
  return call.Notify(kStringEvent, "incrby", call.args[1]);
}

Status IncrByFloat(Call& call) {
  StringReader reader(call);
  ASSIGN_OR_RETURN(const Found found, reader.Get(1));
  const Value old = found.value_or(Value{"0"});
  const std::optional<long double> number = protocol::ParseFloat(old.bytes);
  const std::optional<long double> step = protocol::ParseFloat(call.args[2]);
  if (!number || !step) return InvalidArgument("value is not a valid float");
  if (!std::isfinite(*number + *step))
    return InvalidArgument("increment would produce NaN or Infinity");
  const std::string sum = protocol::FormatFloat(*number + *step);
  call.reply.Bytes(sum);
  RETURN_IF_ERROR(call.Put(call.args[1], {sum, old.expires_at_ms}));
  return call.Notify(kStringEvent, "incrbyfloat", call.args[1]);
}

}  // namespace

std::span<const CommandRow> StringCommands() {
  using enum Route;
  constexpr KeySpec kPairs{1, KeySpec::kToTheEnd, 2};
  constexpr KeySpec kCountedPairs{2, KeySpec::kCounted, 2};
  constexpr const char* kValueCost = "O(b) for a value of b bytes";
  static constexpr CommandRow kCommands[] = {
      {{.name = "get", .arity = 2, .route = kRead, .keys = kOneKey, .run = Get},
       {.syntax = "key",
        .summary = "Returns the value of a key.",
        .cost = kValueCost,
        .flags = kFastRead,
        .key_flags = kReadsValue}},
      {{.name = "mget", .arity = -2, .route = kRead, .keys = kAllKeys, .run = MGet},
       {.syntax = "key [key ...]",
        .summary = "Returns the values of several keys from one snapshot.",
        .cost = kAllValuesCost,
        .flags = kFastRead,
        .key_flags = kReadsValue}},
      {{.name = "set",
        .arity = -3,
        .route = kWrite,
        .keys = kOneKey,
        .run = Set,
        .special = Special::kSet},
       {.syntax = "key value [NX|XX|IFEQ old|IFNE old] [GET] [EX|PX|EXAT|PXAT time|KEEPTTL]",
        .summary = "Stores a value, optionally with a condition or a TTL.",
        .cost = kValueCost,
        .flags = kDocWrites,
        .key_flags = kExchangesValue}},
      {{.name = "setnx", .arity = 3, .route = kWrite, .keys = kOneKey, .run = SetNx},
       {.syntax = "key value",
        .summary = "Stores a value if the key is absent.",
        .cost = kValueCost,
        .flags = kFastWrite,
        .key_flags = kCreatesKey}},
      {{.name = "setex",
        .arity = 4,
        .route = kWrite,
        .keys = kOneKey,
        .run = SetEx<kEx>,
        .flags = kBlind},
       {.syntax = "key seconds value",
        .summary = "Stores a value with a TTL in seconds.",
        .cost = kValueCost,
        .flags = kDocWrites,
        .key_flags = kReplacesValue}},
      {{.name = "psetex",
        .arity = 4,
        .route = kWrite,
        .keys = kOneKey,
        .run = SetEx<kPx>,
        .flags = kBlind},
       {.syntax = "key ms value",
        .summary = "Stores a value with a TTL in milliseconds.",
        .cost = kValueCost,
        .flags = kDocWrites,
        .key_flags = kReplacesValue}},
      {{.name = "getset", .arity = 3, .route = kWrite, .keys = kOneKey, .run = GetSet},
       {.syntax = "key value",
        .summary = "Stores a value and returns the old one.",
        .cost = kValueCost,
        .flags = kFastWrite,
        .key_flags = kExchangesValue}},
      {{.name = "getdel", .arity = 2, .route = kWrite, .keys = kOneKey, .run = GetDel},
       {.syntax = "key",
        .summary = "Deletes a key and returns its value.",
        .cost = kValueCost,
        .flags = kFastWrite,
        .key_flags = kTakesValue}},
      {{.name = "getex", .arity = -2, .route = kWrite, .keys = kOneKey, .run = GetEx},
       {.syntax = "key [EX|PX|EXAT|PXAT time|PERSIST]",
        .summary = "Returns a value and changes its TTL.",
        .cost = kValueCost,
        .flags = kFastWrite,
        .key_flags = kExchangesValue}},
      {{.name = "mset", .arity = -3, .route = kWrite, .keys = kPairs, .run = MSet, .flags = kBlind},
       {.syntax = "key value [key value ...]",
        .summary = "Stores several values atomically.",
        .cost = kAllValuesCost,
        .flags = kDocWrites,
        .key_flags = kReplacesValue}},
      {{.name = "msetnx", .arity = -3, .route = kWrite, .keys = kPairs, .run = MSetNx},
       {.syntax = "key value [key value ...]",
        .summary = "Stores several values if all of their keys are absent.",
        .cost = kAllValuesCost,
        .flags = kDocWrites,
        .key_flags = kCreatesKey}},
      {{.name = "msetex", .arity = -4, .route = kWrite, .keys = kCountedPairs, .run = MSetEx},
       {.syntax = "numkeys key value [key value ...] [NX|XX] [EX|PX|EXAT|PXAT time|KEEPTTL]",
        .summary = "Stores several values with one condition and one TTL.",
        .cost = kAllValuesCost,
        .flags = kDocWrites,
        .key_flags = kReplacesValue}},
      {{.name = "delex", .arity = -2, .route = kWrite, .keys = kOneKey, .run = DelEx},
       {.syntax = "key [IFEQ value|IFNE value]",
        .summary = "Deletes a key, optionally depending on its value.",
        .cost = kValueCost,
        .flags = kFastWrite,
        .key_flags = kDeletesValue}},
      {{.name = "delifeq", .arity = 3, .route = kWrite, .keys = kOneKey, .run = DelIfEq},
       {.syntax = "key value",
        .summary = "Deletes a key if it has the given value.",
        .cost = kValueCost,
        .flags = kFastWrite,
        .key_flags = kTakesValue}},
      {{.name = "incr", .arity = 2, .route = kWrite, .keys = kOneKey, .run = Increment<1>},
       {.syntax = "key",
        .summary = "Adds 1 to an integer.",
        .cost = "O(1)",
        .flags = kFastWrite,
        .key_flags = kExchangesValue}},
      {{.name = "decr", .arity = 2, .route = kWrite, .keys = kOneKey, .run = Increment<-1>},
       {.syntax = "key",
        .summary = "Subtracts 1 from an integer.",
        .cost = "O(1)",
        .flags = kFastWrite,
        .key_flags = kExchangesValue}},
      {{.name = "incrby", .arity = 3, .route = kWrite, .keys = kOneKey, .run = Increment<1>},
       {.syntax = "key increment",
        .summary = "Adds a number to an integer.",
        .cost = "O(1)",
        .flags = kFastWrite,
        .key_flags = kExchangesValue}},
      {{.name = "decrby", .arity = 3, .route = kWrite, .keys = kOneKey, .run = Increment<-1>},
       {.syntax = "key decrement",
        .summary = "Subtracts a number from an integer.",
        .cost = "O(1)",
        .flags = kFastWrite,
        .key_flags = kExchangesValue}},
      {{.name = "incrbyfloat", .arity = 3, .route = kWrite, .keys = kOneKey, .run = IncrByFloat},
       {.syntax = "key increment",
        .summary = "Adds a number to a floating-point value.",
        .cost = "O(1)",
        .flags = kFastWrite,
        .key_flags = kExchangesValue}},
  };
  return kCommands;
}

}  // namespace beachdb::service
