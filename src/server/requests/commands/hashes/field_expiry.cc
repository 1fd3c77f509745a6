// The commands for the TTLs of fields: HEXPIRE, HTTL, HPERSIST, HGETEX, HSETEX and their variants.
// As in Redis, a key of another type is reported before any error in the arguments.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "commands/hashes/hash_steps.h"
#include "commands/keys/expiry.h"
#include "commands/table.h"
#include "protocol/words.h"
#include "service/call.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

// ---- arguments ----------------------------------------------------------------------------------

// The condition of HEXPIRE on the present TTL of a field.
enum class TtlCondition : std::uint8_t { kNone, kAbsent, kPresent, kEarlier, kLater };

struct FieldOptions {
  Arguments fields;  // For HSETEX, each field is followed by its value.
  // The new expiry time on the server's clock, 0 for PERSIST, or Hash::kKeepTtl for KEEPTTL.
  std::optional<std::uint64_t> expires_at_ms;
  TtlCondition condition = TtlCondition::kNone;
  // The conditions of HSETEX say whether all fields, or the key, must or must not exist.
  std::optional<bool> fields_exist;
  std::optional<bool> key_exists;
};

// Returns the positive number in argument i, or 0 if there is none.
std::size_t FieldCountAt(const Call& call, std::size_t i) {
  const std::int64_t count = protocol::ParseInteger(call.args[i]).value_or(0);
  return static_cast<std::size_t>(std::max<std::int64_t>(count, 0));
}

// Valkey accepts later times than Redis, so a followed command may have any.
Result<std::uint64_t> ParseFieldTime(const Call& call, std::size_t i, TimeForm form) {
  ASSIGN_OR_RETURN(std::int64_t ms, call.Integer(i));
  if (ms < 0) return InvalidArgument("invalid expire time, must be >= 0");
  const std::int64_t lead_ms = call.shard().log.ClockLeadMs();
  if (__builtin_mul_overflow(ms, form.unit_ms, &ms) ||
      __builtin_add_overflow(ms, form.from_now ? call.now_ms() - lead_ms : 0, &ms) ||
      (std::cmp_greater(ms, types::kFieldExpiryMsMax) &&
       TtlHoldOf(call) != types::TtlHold::kHold) ||
      __builtin_add_overflow(ms, lead_ms, &ms)) {
    return InvalidArgument(
        fmt::format("invalid expire time in '{}' command", call.command.spec->name));
  }
  return static_cast<std::uint64_t>(std::max<std::int64_t>(ms, 1));
}

// The errors are those of Redis 8, which also accepts the options after the fields.
class FieldParser {
 public:
  FieldParser(const Call& call, std::size_t first) : call_(call), next_(first) {}

  // Parses all arguments. Each field takes `step` of them. `take_option` returns whether it has
  // consumed an option.
  template <typename TakeOption>
  Result<FieldOptions> Parse(std::size_t step, const char* bad_count, TakeOption take_option) {
    while (next_ < call_.args.size()) {
      if (Take("fields")) {
        RETURN_IF_ERROR(TakeFields(step, bad_count));
        continue;
      }
      ASSIGN_OR_RETURN(const bool is_known, take_option());
      if (!is_known) return InvalidArgument("unknown argument: " + EscapeBytes(call_.args[next_]));
    }
    if (options.fields.empty()) return InvalidArgument("missing FIELDS argument");
    return options;
  }

  Result<bool> TakeTtlCondition() {
    using enum TtlCondition;
    constexpr std::pair<std::string_view, TtlCondition> kConditions[] = {
        {"nx", kAbsent}, {"xx", kPresent}, {"gt", kEarlier}, {"lt", kLater}};
    for (const auto& [word, condition] : kConditions) {
      if (!Take(word)) continue;
      if (options.condition != kNone && options.condition != condition)
        return InvalidArgument("Multiple condition flags specified");
      options.condition = condition;
      return true;
    }
    return false;
  }

  // Takes an option with a time, or the option `flag`, which stands for the time `flag_ms`.
  Result<bool> TakeExpiry(std::string_view flag, std::uint64_t flag_ms) {
    constexpr std::pair<std::string_view, TimeForm> kForms[] = {
        {"ex", kEx}, {"px", kPx}, {"exat", kExAt}, {"pxat", kPxAt}};
    std::optional<TimeForm> form;
    for (const auto& [word, its_form] : kForms) {
      if (!form && Take(word)) form = its_form;
    }
    if (!form && !Take(protocol::Lower(flag))) return false;
    if (options.expires_at_ms) {
      return InvalidArgument(
          fmt::format("Only one of EX, PX, EXAT, PXAT or {} arguments can be specified", flag));
    }
    if (form && next_ == call_.args.size()) return InvalidArgument("missing expire time");
    ASSIGN_OR_RETURN(options.expires_at_ms, form ? ParseFieldTime(call_, next_++, *form) : flag_ms);
    return true;
  }

  // Takes the option FXX or FNX, or Valkey's XX or NX.
  Result<bool> TakeExistence() {
    const bool of_fields = call_.Is(next_, "fxx") || call_.Is(next_, "fnx");
    const bool must_exist = Take("fxx") || Take("xx");
    if (!must_exist && !Take("fnx") && !Take("nx")) return false;
    if (std::exchange(of_fields ? options.fields_exist : options.key_exists, must_exist)) {
      return InvalidArgument(fmt::format("Only one of {0}XX or {0}NX arguments can be specified",
                                         of_fields ? "F" : ""));
    }
    return true;
  }

  FieldOptions options;

 private:
  bool Take(std::string_view word) {
    const bool matches = call_.Is(next_, word);
    if (matches) ++next_;
    return matches;
  }

  Status TakeFields(std::size_t step, const char* bad_count) {
    if (!options.fields.empty()) return InvalidArgument("FIELDS keyword specified multiple times");
    if (next_ == call_.args.size()) return WrongArity(call_.command.spec->name);
    const std::size_t count = FieldCountAt(call_, next_++);
    if (count == 0) return InvalidArgument(bad_count);
    if (count > (call_.args.size() - next_) / step)
      return InvalidArgument("wrong number of arguments");
    options.fields = call_.args.subspan(next_, count * step);
    next_ += count * step;
    return OkStatus();
  }

  const Call& call_;
  std::size_t next_;
};

// Parses HEXPIRE or one of its variants, whose time is written in `form`.
Result<FieldOptions> ParseFieldExpire(const Call& call, TimeForm form) {
  FieldParser parser(call, 3);
  ASSIGN_OR_RETURN(parser.options.expires_at_ms, ParseFieldTime(call, 2, form));
  return parser.Parse(1, "Parameter `numFields` should be greater than 0",
                      [&] { return parser.TakeTtlCondition(); });
}

Result<FieldOptions> ParseFieldGet(const Call& call) {
  FieldParser parser(call, 2);
  return parser.Parse(1, "invalid number of fields",
                      [&] { return parser.TakeExpiry("PERSIST", 0); });
}

Result<FieldOptions> ParseFieldSet(const Call& call) {
  FieldParser parser(call, 2);
  return parser.Parse(2, "invalid number of fields", [&]() -> Result<bool> {
    ASSIGN_OR_RETURN(const bool is_condition, parser.TakeExistence());
    if (is_condition) return true;
    return parser.TakeExpiry("KEEPTTL", types::Hash::kKeepTtl);
  });
}

// Returns the fields of a command that has no options, such as HTTL.
Result<Arguments> ParseFieldList(const Call& call) {
  constexpr std::size_t kFirstField = 4;
  if (!call.Is(2, "fields"))
    return InvalidArgument("Mandatory argument FIELDS is missing or not at the right position");
  const std::size_t count = FieldCountAt(call, 3);
  if (count == 0) return InvalidArgument("Number of fields must be a positive integer");
  if (count != call.args.size() - kFirstField)
    return InvalidArgument("The `numfields` parameter must match the number of arguments");
  return call.args.subspan(kFirstField);
}

// ---- commands -----------------------------------------------------------------------------------

constexpr std::int64_t kNoSuchField = -2, kFieldHasNoTtl = -1;

bool MeetsTtlCondition(TtlCondition condition, std::uint64_t old_ms, std::uint64_t new_ms) {
  switch (condition) {
    case TtlCondition::kAbsent:
      return old_ms == 0;
    case TtlCondition::kPresent:
      return old_ms != 0;
    case TtlCondition::kEarlier:
      return old_ms != 0 && old_ms < new_ms;
    case TtlCondition::kLater:
      return old_ms == 0 || old_ms > new_ms;
    case TtlCondition::kNone:
      break;
  }
  return true;
}

// Gives an existing field an expiry time, or none for 0. A time that has passed deletes the field.
Status ChangeFieldExpiry(types::Hash& hash, std::string_view field, types::FieldTtl old,
                         std::uint64_t expires_at_ms) {
  if (!hash.HasExpired(expires_at_ms)) return hash.SetExpiry(field, old, expires_at_ms);
  RETURN_IF_ERROR(hash.Remove(field));
  return OkStatus();
}

std::string_view EventOfFieldExpiry(const types::Hash& hash, std::uint64_t expires_at_ms) {
  if (expires_at_ms == 0) return "hpersist";
  return hash.HasExpired(expires_at_ms) ? "hdel" : "hexpire";
}

template <const TimeForm& kForm>
Status HExpire(Call& call) {
  ASSIGN_OR_RETURN(types::Hash hash, OpenHash(call));
  ASSIGN_OR_RETURN(const FieldOptions options, ParseFieldExpire(call, kForm));
  const std::uint64_t expires_at_ms = options.expires_at_ms.value_or(0);
  bool has_changed = false;
  call.reply.Array(options.fields.size());
  for (const std::string_view field : options.fields) {
    ASSIGN_OR_RETURN(const std::optional<types::FieldTtl> old, hash.TtlOf(field));
    if (!old || !MeetsTtlCondition(options.condition, old->expires_at_ms, expires_at_ms)) {
      call.reply.Integer(old ? 0 : kNoSuchField);
      continue;
    }
    RETURN_IF_ERROR(ChangeFieldExpiry(hash, field, *old, expires_at_ms));
    call.reply.Integer(hash.HasExpired(expires_at_ms) ? 2 : 1);
    has_changed = true;
  }
  return has_changed ? SaveHash(call, hash, {EventOfFieldExpiry(hash, expires_at_ms)}) : OkStatus();
}

// Unlike TTL, these commands round up to whole seconds.
template <const TimeForm& kForm>
Status HTtl(Call& call) {
  ASSIGN_OR_RETURN(const types::Hash hash, OpenHash(call));
  ASSIGN_OR_RETURN(const Arguments fields, ParseFieldList(call));
  const std::int64_t origin_ms = kForm.from_now ? call.now_ms() : call.shard().log.ClockLeadMs();
  call.reply.Array(fields.size());
  for (const std::string_view field : fields) {
    ASSIGN_OR_RETURN(const std::optional<types::FieldTtl> ttl, hash.TtlOf(field));
    if (!ttl || ttl->expires_at_ms == 0) {
      call.reply.Integer(ttl ? kFieldHasNoTtl : kNoSuchField);
      continue;
    }
    std::int64_t ms = 0;
    if (__builtin_sub_overflow(ttl->expires_at_ms, origin_ms, &ms)) ms = INT64_MAX;
    call.reply.Integer(ms <= 0 ? 0 : (ms - 1) / kForm.unit_ms + 1);  // A held time may have passed.
  }
  return OkStatus();
}

Status HPersist(Call& call) {
  ASSIGN_OR_RETURN(types::Hash hash, OpenHash(call));
  ASSIGN_OR_RETURN(const Arguments fields, ParseFieldList(call));
  bool has_changed = false;
  call.reply.Array(fields.size());
  for (const std::string_view field : fields) {
    ASSIGN_OR_RETURN(const std::optional<types::FieldTtl> ttl, hash.TtlOf(field));
    if (!ttl || ttl->expires_at_ms == 0) {
      call.reply.Integer(ttl ? kFieldHasNoTtl : kNoSuchField);
      continue;
    }
    RETURN_IF_ERROR(hash.SetExpiry(field, *ttl, 0));
    call.reply.Integer(1);
    has_changed = true;
  }
  return has_changed ? SaveHash(call, hash, {"hpersist"}) : OkStatus();
}

Status HGetEx(Call& call) {
  ASSIGN_OR_RETURN(types::Hash hash, OpenHash(call));
  ASSIGN_OR_RETURN(const FieldOptions options, ParseFieldGet(call));
  const std::uint64_t expires_at_ms = options.expires_at_ms.value_or(0);
  bool has_changed = false;
  std::string buffer;
  call.reply.Array(options.fields.size());
  for (const std::string_view field : options.fields) {
    ASSIGN_OR_RETURN(const bool exists, ReplyField(call, hash, field, buffer));
    if (!exists || !options.expires_at_ms) continue;
    ASSIGN_OR_RETURN(const std::optional<types::FieldTtl> old, hash.TtlOf(field));
    if (!old || (old->expires_at_ms == 0 && expires_at_ms == 0)) continue;
    RETURN_IF_ERROR(ChangeFieldExpiry(hash, field, *old, expires_at_ms));
    has_changed = true;
  }
  return has_changed ? SaveHash(call, hash, {EventOfFieldExpiry(hash, expires_at_ms)}) : OkStatus();
}

Result<bool> MeetsSetConditions(const types::Hash& hash, const FieldOptions& options) {
  if (options.key_exists && *options.key_exists != hash.collection().is_stored()) return false;
  for (std::size_t i = 0; options.fields_exist && i < options.fields.size(); i += 2) {
    ASSIGN_OR_RETURN(const bool exists, hash.Contains(options.fields[i]));
    if (exists != *options.fields_exist) return false;
  }
  return true;
}

Status HSetEx(Call& call) {
  ASSIGN_OR_RETURN(const FieldOptions options, ParseFieldSet(call));
  ASSIGN_OR_RETURN(types::Hash hash, OpenHash(call));
  ASSIGN_OR_RETURN(const bool may_set, MeetsSetConditions(hash, options));
  if (!may_set) return call.ReplyInteger(0);
  const std::uint64_t expires_at_ms = options.expires_at_ms.value_or(0);
  for (std::size_t i = 0; i < options.fields.size(); i += 2) {
    RETURN_IF_ERROR(hash.HasExpired(expires_at_ms)
                        ? hash.Remove(options.fields[i])
                        : hash.Put(options.fields[i], options.fields[i + 1], expires_at_ms));
  }
  call.reply.Integer(1);
  if (expires_at_ms == 0 || expires_at_ms == types::Hash::kKeepTtl)
    return SaveHash(call, hash, {"hset"});
  return SaveHash(call, hash, {"hset", EventOfFieldExpiry(hash, expires_at_ms)});
}

}  // namespace

std::span<const CommandRow> FieldExpiryCommands() {
  using enum Route;
  constexpr const char* kFields = "key FIELDS numfields field [field ...]";
  static constexpr CommandRow kCommands[] = {
      {{.name = "hexpire", .arity = -6, .route = kWrite, .keys = kOneKey, .run = HExpire<kEx>},
       {.syntax = "key seconds [NX|XX|GT|LT] FIELDS numfields field [field ...]",
        .summary = "Sets the TTLs of fields in seconds.",
        .cost = "O(m log t) for m given fields and t distinct expiry times in the hash",
        .flags = kFastWrite,
        .key_flags = kEditsValue}},
      {{.name = "hpexpire", .arity = -6, .route = kWrite, .keys = kOneKey, .run = HExpire<kPx>},
       {.syntax = "key ms [NX|XX|GT|LT] FIELDS numfields field [field ...]",
        .summary = "Sets the TTLs of fields in milliseconds.",
        .cost = "O(m log t) for m given fields and t distinct expiry times in the hash",
        .flags = kFastWrite,
        .key_flags = kEditsValue}},
      {{.name = "hexpireat", .arity = -6, .route = kWrite, .keys = kOneKey, .run = HExpire<kExAt>},
       {.syntax = "key unix-seconds [NX|XX|GT|LT] FIELDS numfields field [field ...]",
        .summary = "Sets the expiry times of fields in Unix seconds.",
        .cost = "O(m log t) for m given fields and t distinct expiry times in the hash",
        .flags = kFastWrite,
        .key_flags = kEditsValue}},
      {{.name = "hpexpireat", .arity = -6, .route = kWrite, .keys = kOneKey, .run = HExpire<kPxAt>},
       {.syntax = "key unix-ms [NX|XX|GT|LT] FIELDS numfields field [field ...]",
        .summary = "Sets the expiry times of fields in Unix milliseconds.",
        .cost = "O(m log t) for m given fields and t distinct expiry times in the hash",
        .flags = kFastWrite,
        .key_flags = kEditsValue}},
      {{.name = "httl", .arity = -5, .route = kRead, .keys = kOneKey, .run = HTtl<kEx>},
       {.syntax = kFields,
        .summary = "Returns the remaining TTLs of fields in seconds.",
        .cost = "O(m) for m given fields",
        .flags = kFastRead,
        .key_flags = kReadsValue}},
      {{.name = "hpttl", .arity = -5, .route = kRead, .keys = kOneKey, .run = HTtl<kPx>},
       {.syntax = kFields,
        .summary = "Returns the remaining TTLs of fields in milliseconds.",
        .cost = "O(m) for m given fields",
        .flags = kFastRead,
        .key_flags = kReadsValue}},
      {{.name = "hexpiretime", .arity = -5, .route = kRead, .keys = kOneKey, .run = HTtl<kExAt>},
       {.syntax = kFields,
        .summary = "Returns the expiry times of fields in Unix seconds.",
        .cost = "O(m) for m given fields",
        .flags = kFastRead,
        .key_flags = kReadsValue}},
      {{.name = "hpexpiretime", .arity = -5, .route = kRead, .keys = kOneKey, .run = HTtl<kPxAt>},
       {.syntax = kFields,
        .summary = "Returns the expiry times of fields in Unix milliseconds.",
        .cost = "O(m) for m given fields",
        .flags = kFastRead,
        .key_flags = kReadsValue}},
      {{.name = "hpersist", .arity = -5, .route = kWrite, .keys = kOneKey, .run = HPersist},
       {.syntax = kFields,
        .summary = "Removes the TTLs of fields.",
        .cost = "O(m log t) for m given fields and t distinct expiry times in the hash",
        .flags = kFastWrite,
        .key_flags = kEditsValue}},
      {{.name = "hgetex", .arity = -5, .route = kWrite, .keys = kOneKey, .run = HGetEx},
       {.syntax = "key [EX seconds|PX ms|EXAT unix-seconds|PXAT unix-ms|PERSIST] FIELDS numfields "
                  "field [field ...]",
        .summary = "Returns the values of fields, and can set or remove their TTLs.",
        .cost = "O(m log t) for m given fields and t distinct expiry times in the hash",
        .flags = kFastWrite,
        .key_flags = kExchangesValue}},
      {{.name = "hsetex", .arity = -6, .route = kWrite, .keys = kOneKey, .run = HSetEx},
       {.syntax = "key [NX|XX] [FNX|FXX] [EX seconds|PX ms|EXAT unix-seconds|PXAT unix-ms|KEEPTTL] "
                  "FIELDS numfields field value [field value ...]",
        .summary = "Stores fields, with a TTL or under a condition.",
        .cost = "O(m log t) for m given fields and t distinct expiry times in the hash",
        .flags = kFastWrite,
        .key_flags = kEditsValue}},
  };
  return kCommands;
}

}  // namespace beachdb::service
