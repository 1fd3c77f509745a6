// Implements EXPIRE, TTL, PERSIST and their variants. The expiry time is stored together with the
// value, so changing a TTL rewrites a plain string.
#include "commands/keys/expiry.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "commands/strings/string_editor.h"
#include "commands/table.h"
#include "service/errors.h"
#include "service/time_units.h"

namespace beachdb::service {
namespace {

Error InvalidTime(const Call& call) {
  return InvalidArgument(
      fmt::format("invalid expire time in '{}' command", call.command.spec->name));
}

// Parses argument i as a time, and returns the absolute expiry time in milliseconds. Unlike
// ParseExpiry, it accepts zero and negative numbers. A time at or before the Unix epoch is returned
// as 1, because 0 means that a key never expires.
Result<std::uint64_t> ParseAnyExpiry(const Call& call, std::size_t i, TimeForm form) {
  ASSIGN_OR_RETURN(std::int64_t expiry_ms, call.Integer(i));
  if (__builtin_mul_overflow(expiry_ms, form.unit_ms, &expiry_ms) ||
      __builtin_add_overflow(
          expiry_ms, form.from_now ? call.now_ms() : call.shard().log.ClockLeadMs(), &expiry_ms)) {
    return InvalidTime(call);
  }
  return static_cast<std::uint64_t>(std::max<std::int64_t>(expiry_ms, 1));
}

template <const TimeForm& kForm>
Status Expire(Call& call) {
  bool nx = false, xx = false, gt = false, lt = false;
  for (OptionParser options(call.args, 3); !options.done();) {
    if (options.TakeFlag("nx")) {
      nx = true;
    } else if (options.TakeFlag("xx")) {
      xx = true;
    } else if (options.TakeFlag("gt")) {
      gt = true;
    } else if (options.TakeFlag("lt")) {
      lt = true;
    } else {
      return InvalidArgument("Unsupported option " + EscapeBytes(options.Peek()));
    }
  }
  if (nx && (xx || gt || lt))
    return InvalidArgument("NX and XX, GT or LT options at the same time are not compatible");
  if (gt && lt) return InvalidArgument("GT and LT options at the same time are not compatible");
  ASSIGN_OR_RETURN(const std::uint64_t expiry_ms, ParseAnyExpiry(call, 2, kForm));
  ASSIGN_OR_RETURN(const Found value, call.GetAny(1));
  if (!value) return call.ReplyInteger(0);
  const std::uint64_t before = value->expires_at_ms != 0 ? value->expires_at_ms : kForever;
  if ((nx && before != kForever) || (xx && before == kForever) || (gt && expiry_ms <= before) ||
      (lt && expiry_ms >= before)) {
    return call.ReplyInteger(0);
  }
  call.reply.Integer(1);
  return ChangeExpiry(call, *value, expiry_ms);
}

template <const TimeForm& kForm>
Status ReplyExpiry(Call& call) {
  ASSIGN_OR_RETURN(const Found value, call.Inspect(1));
  if (!value) return call.ReplyInteger(-2);
  if (value->expires_at_ms == 0) return call.ReplyInteger(-1);
  const std::uint64_t expiry_ms = std::min<std::uint64_t>(value->expires_at_ms, INT64_MAX);
  const std::int64_t origin_ms = kForm.from_now ? call.now_ms() : call.shard().log.ClockLeadMs();
  const std::uint64_t ms =
      std::cmp_less(expiry_ms, origin_ms)
          ? 0
          : std::min<std::uint64_t>(expiry_ms - static_cast<std::uint64_t>(origin_ms), INT64_MAX);
  return call.ReplyInteger(static_cast<std::int64_t>((ms + kForm.unit_ms / 2) / kForm.unit_ms));
}

Status Persist(Call& call) {
  ASSIGN_OR_RETURN(const Found value, call.GetAny(1));
  if (!value || value->expires_at_ms == 0) return call.ReplyInteger(0);
  call.reply.Integer(1);
  return ChangeExpiry(call, *value, 0);
}

}  // namespace

std::optional<ExpiryOption> TakeExpiryOption(OptionParser& options, OptionParser::Group& group) {
  if (options.TakeValue("ex", &group)) return ExpiryOption{kEx, options.index()};
  if (options.TakeValue("px", &group)) return ExpiryOption{kPx, options.index()};
  if (options.TakeValue("exat", &group)) return ExpiryOption{kExAt, options.index()};
  if (options.TakeValue("pxat", &group)) return ExpiryOption{kPxAt, options.index()};
  return std::nullopt;
}

Result<std::uint64_t> ParseExpiry(const Call& call, std::size_t i, TimeForm form) {
  ASSIGN_OR_RETURN(const std::int64_t number, call.Integer(i));
  return number > 0 ? ParseAnyExpiry(call, i, form) : InvalidTime(call);
}

Status ChangeExpiry(Call& call, const Value& value, std::uint64_t expires_at_ms) {
  const std::string_view key = call.args[1];
  if (expires_at_ms != 0 && std::cmp_less_equal(expires_at_ms, call.now_ms())) {
    RETURN_IF_ERROR(call.Remove(key, value));
    call.service.metrics.keys_expired_by_commands.Add();
    return call.Notify(kGenericEvent, "del", key);
  }
  RETURN_IF_ERROR(PutStoredValue(call, key, {value.bytes, expires_at_ms, value.is_metadata}));
  return call.Notify(kGenericEvent, expires_at_ms != 0 ? "expire" : "persist", key);
}

std::span<const CommandRow> ExpiryCommands() {
  using enum Route;
  static constexpr CommandRow kCommands[] = {
      {{.name = "expire", .arity = -3, .route = kWrite, .keys = kOneKey, .run = Expire<kEx>},
       {.syntax = "key seconds [NX|XX|GT|LT]",
        .summary = "Sets a TTL in seconds.",
        .cost = kRewriteCost,
        .flags = kFastWrite,
        .key_flags = kEditsValue}},
      {{.name = "pexpire", .arity = -3, .route = kWrite, .keys = kOneKey, .run = Expire<kPx>},
       {.syntax = "key ms [NX|XX|GT|LT]",
        .summary = "Sets a TTL in milliseconds.",
        .cost = kRewriteCost,
        .flags = kFastWrite,
        .key_flags = kEditsValue}},
      {{.name = "expireat", .arity = -3, .route = kWrite, .keys = kOneKey, .run = Expire<kExAt>},
       {.syntax = "key unix-seconds [NX|XX|GT|LT]",
        .summary = "Makes a key expire at a Unix time in seconds.",
        .cost = kRewriteCost,
        .flags = kFastWrite,
        .key_flags = kEditsValue}},
      {{.name = "pexpireat", .arity = -3, .route = kWrite, .keys = kOneKey, .run = Expire<kPxAt>},
       {.syntax = "key unix-ms [NX|XX|GT|LT]",
        .summary = "Makes a key expire at a Unix time in milliseconds.",
        .cost = kRewriteCost,
        .flags = kFastWrite,
        .key_flags = kEditsValue}},
      {{.name = "ttl",
        .arity = 2,
        .route = kRead,
        .keys = kOneKey,
        .run = ReplyExpiry<kEx>,
        .flags = kNoTouch},
       {.syntax = "key",
        .summary = "Returns the seconds until a key expires.",
        .cost = "O(1)",
        .flags = kFastRead,
        .key_flags = kReadsValue}},
      {{.name = "pttl",
        .arity = 2,
        .route = kRead,
        .keys = kOneKey,
        .run = ReplyExpiry<kPx>,
        .flags = kNoTouch},
       {.syntax = "key",
        .summary = "Returns the milliseconds until a key expires.",
        .cost = "O(1)",
        .flags = kFastRead,
        .key_flags = kReadsValue}},
      {{.name = "expiretime",
        .arity = 2,
        .route = kRead,
        .keys = kOneKey,
        .run = ReplyExpiry<kExAt>,
        .flags = kNoTouch},
       {.syntax = "key",
        .summary = "Returns when a key expires, in Unix seconds.",
        .cost = "O(1)",
        .flags = kFastRead,
        .key_flags = kReadsValue}},
      {{.name = "pexpiretime",
        .arity = 2,
        .route = kRead,
        .keys = kOneKey,
        .run = ReplyExpiry<kPxAt>,
        .flags = kNoTouch},
       {.syntax = "key",
        .summary = "Returns when a key expires, in Unix milliseconds.",
        .cost = "O(1)",
        .flags = kFastRead,
        .key_flags = kReadsValue}},
      {{.name = "persist", .arity = 2, .route = kWrite, .keys = kOneKey, .run = Persist},
       {.syntax = "key",
        .summary = "Removes the TTL of a key.",
        .cost = kRewriteCost,
        .flags = kFastWrite,
        .key_flags = kEditsValue}},
  };
  return kCommands;
}

}  // namespace beachdb::service
