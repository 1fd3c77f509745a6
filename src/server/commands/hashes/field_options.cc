#include "commands/hashes/field_options.h"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "commands/hashes/hash_steps.h"
#include "protocol/words.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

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

}  // namespace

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

}  // namespace beachdb::service
