#include "service/directives/directive_values.h"

#include <algorithm>
#include <cctype>
#include <cstdint>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/parse_number.h"
#include "base/try.h"
#include "protocol/words.h"
#include "service/auth/access_directives.h"
#include "service/errors.h"
#include "service/keyspace.h"

namespace beachdb::service {
namespace {

using DirectiveForm = DirectiveSpec::Form;

constexpr std::size_t kDirectiveBytesMax = 4096;
// Redis's names for the values of log-level.
constexpr std::string_view kRedisLogLevels[] = {"debug", "notice", "warning", "nothing"};

// Parses a size as Redis does: 1k is 1,000 bytes, 1kb is 1,024, and an empty text is 0.
std::optional<std::uint64_t> ParseDirectiveSize(std::string_view text) {
  constexpr std::pair<std::string_view, std::uint64_t> kUnits[] = {
      {"", 1},          {"b", 1},         {"k", 1000},          {"kb", 1u << 10},
      {"m", 1'000'000}, {"mb", 1u << 20}, {"g", 1'000'000'000}, {"gb", 1u << 30}};
  if (text.empty()) return 0;
  const std::optional<std::uint64_t> number = TakeLeadingNumber<std::uint64_t>(text);
  if (!number) return std::nullopt;
  for (const auto& [unit, factor] : kUnits) {
    if (protocol::Is(text, unit) && *number <= UINT64_MAX / factor) return *number * factor;
  }
  return std::nullopt;
}

// Returns the values as one text, after checking their number.
Result<std::string> JoinDirectiveValues(const DirectiveSpec& spec,
                                        std::span<const std::string> values) {
  if (values.empty()) return InvalidArgument("a value is missing");
  std::string text = fmt::format("{}", fmt::join(values, " "));
  if (text.size() > kDirectiveBytesMax)
    return InvalidArgument("the value is too long: the limit is 4 KiB");
  if (values.size() > 1 && text.find(" #") != std::string::npos)
    return InvalidArgument("a comment follows the value: move it to a line of its own");
  if (values.size() > 1 && spec.form != DirectiveForm::kWords)
    return InvalidArgument("expected one value: put a value with spaces in quotes");
  if (text.find('\0') != std::string::npos && spec.option != nullptr)
    return InvalidArgument("the value contains a zero byte");
  return text;
}

Status IgnoreDirective(Settings& settings, const DirectiveSpec& spec, std::string value) {
  if (spec.form == DirectiveForm::kDatabaseCount) {
    const std::int64_t count = protocol::ParseInteger(value).value_or(0);
    if (count < 1 || std::cmp_greater(count, kDatabases)) {
      return InvalidArgument(
          fmt::format("expected 1 to {0}, because the server has {0} databases: use key prefixes "
                      "or another server for more",
                      kDatabases));
    }
  } else if (spec.value != nullptr && protocol::ParseInteger(spec.value)) {
    if (const std::optional<std::uint64_t> size = ParseDirectiveSize(value)) {
      value = std::to_string(*size);
    } else if (!protocol::ParseInteger(value.substr(0, value.find('%')))) {
      return InvalidArgument("expected a whole number");
    }
  }
  if ((spec.flags & DirectiveSpec::kWarns) != 0 && !protocol::Is(value, spec.value))
    settings.warnings.push_back(fmt::format("{} is ignored. {}", spec.name, spec.note));
  settings.ignored.Set(spec.name, spec.value == nullptr ? "" : std::move(value));
  return OkStatus();
}

// Sets a size or a duration to `count` units. Redis's ranges are wider, and a limit that is merely
// generous must not keep the server from starting.
Status SetDirectiveAmount(Settings& settings, const DirectiveSpec& spec, const Setting& option,
                          std::uint64_t count, std::uint64_t unit) {
  const bool is_capped = count > option.max / unit;
  const std::uint64_t amount = is_capped ? option.max : count * unit;
  if (amount < option.min)
    return InvalidArgument(fmt::format("expected at least {}", option.min / unit));
  settings.*option.number = amount;
  settings.given.insert(option.name);
  if (is_capped) {
    settings.warnings.push_back(fmt::format("{} is lowered to {}, which is the maximum of {}",
                                            spec.name, option.Get(settings), option.name));
  }
  constexpr std::uint64_t kOtherArgumentBytes = 1u << 20;
  if (option.number == &Settings::max_value_size && amount >= settings.max_request_size)
    settings.max_request_size = amount + kOtherArgumentBytes;
  return OkStatus();
}

Status SetDirectiveTime(Settings& settings, const DirectiveSpec& spec, const Setting& option,
                        std::string_view value) {
  const bool in_seconds = spec.form == DirectiveForm::kSeconds;
  const std::uint64_t unit = in_seconds ? kSecond : 1000;
  const std::optional<std::int64_t> count = protocol::ParseInteger(value);
  if (!count || *count < (in_seconds ? 0 : -1))
    return InvalidArgument(in_seconds ? "expected a number of seconds"
                                      : "expected a number of microseconds, or -1");
  return SetDirectiveAmount(settings, spec, option, *count < 0 ? option.max / unit : *count, unit);
}

Status SetRedisLogLevel(Settings& settings, std::string_view lower) {
  const auto* const level = std::find(std::begin(kRedisLogLevels), std::end(kRedisLogLevels),
                                      lower == "verbose" ? "notice" : lower);
  if (level == std::end(kRedisLogLevels))
    return InvalidArgument("expected one of debug|verbose|notice|warning|nothing");
  settings.log_level = level - std::begin(kRedisLogLevels);
  return OkStatus();
}

Status HonourDirective(Settings& settings, const DirectiveSpec& spec, std::string value) {
  const Setting& option = *FindSetting(spec.option).value();
  const std::string lower = protocol::Lower(value);
  switch (spec.form) {
    case DirectiveForm::kSize:
      if (const auto bytes = ParseDirectiveSize(value))
        return SetDirectiveAmount(settings, spec, option, *bytes, 1);
      break;
    case DirectiveForm::kSeconds:
    case DirectiveForm::kMicros:
      return SetDirectiveTime(settings, spec, option, value);
    case DirectiveForm::kLogLevel:
      return SetRedisLogLevel(settings, lower);
    case DirectiveForm::kLogFormat:
      if (lower == "legacy" || lower == "logfmt") value = "text";
      break;
    case DirectiveForm::kPort:
      if (value == "0") value = "off";
      break;
    default:
      break;
  }
  return option.Set(settings, value);
}

Status ApplyByClass(Settings& settings, const DirectiveSpec& spec,
                    std::span<const std::string> values) {
  if (spec.treatment == DirectiveSpec::Class::kRefused) {
    const std::string text = protocol::Lower(fmt::format("{}", fmt::join(values, " ")));
    const bool is_off = (spec.value != nullptr && !values.empty() && text == spec.value) ||
                        (spec.name == "replicaof" && text == "no one");
    return is_off ? OkStatus() : InvalidArgument(fmt::format("not supported. {}", spec.note));
  }
  if ((spec.flags & DirectiveSpec::kSecret) == 0) RETURN_IF_ERROR(CheckForHiddenFlags(values));
  if (IsAccessDirective(spec.name)) return ApplyAccessDirective(settings, spec.name, values);
  ASSIGN_OR_RETURN(std::string value, JoinDirectiveValues(spec, values));
  if (spec.name == "save") return settings.save_points.Append(value);
  return spec.treatment == DirectiveSpec::Class::kIgnored
             ? IgnoreDirective(settings, spec, std::move(value))
             : HonourDirective(settings, spec, std::move(value));
}

}  // namespace

Status CheckForHiddenFlags(std::span<const std::string> values) {
  for (const std::string_view value : values) {
    for (std::size_t at = 0; (at = value.find("--", at)) != std::string_view::npos; ++at) {
      if (at == 0 || std::isspace(static_cast<unsigned char>(value[at - 1])) != 0)
        return InvalidArgument(
            "the value contains a flag: give each flag its own argument and value");
    }
  }
  return OkStatus();
}

Status ApplyDirective(Settings& settings, const DirectiveSpec& spec,
                      std::span<const std::string> values) {
  Status applied = ApplyByClass(settings, spec, values);
  const std::string prefix = fmt::format("{}: ", spec.name);
  if (applied.ok() || applied.error().message().starts_with(prefix)) return applied;
  return InvalidArgument(prefix + applied.error().message());
}

Status CheckRequiredReplicas(const Settings& settings) {
  // In Redis, a 0 for either directive turns the requirement off.
  if (settings.cluster != kClusterOff ||
      settings.ignored.Get("min-replicas-to-write").value_or("0") == "0" ||
      settings.ignored.Get("min-replicas-max-lag") == "0")
    return OkStatus();
  return InvalidArgument(
      "min-replicas-to-write: a standalone server cannot give a write a second copy: use the "
      "option cluster, which stores each write on a majority, or set the directive to 0");
}

std::optional<std::string> DirectiveValue(const Settings& settings, const DirectiveSpec& spec) {
  if (spec.value != nullptr) {
    if ((spec.flags & DirectiveSpec::kFixedValue) != 0) return spec.value;
    return settings.ignored.Get(spec.name).value_or(spec.value);
  }
  if (spec.option == nullptr) return std::nullopt;
  const Setting& option = *FindSetting(spec.option).value();
  if (option.number == nullptr) return option.Get(settings);
  std::uint64_t number = settings.*option.number;
  switch (spec.form) {
    case DirectiveForm::kSize:
      if (option.number == &Settings::max_value_size)
        number = std::min<std::uint64_t>(number, settings.max_request_size);
      return std::to_string(number);
    case DirectiveForm::kSeconds:
      return std::to_string(number / kSecond);
    case DirectiveForm::kMicros:
      return number == option.max ? "-1" : std::to_string(number / 1000);
    case DirectiveForm::kLogLevel:
      return std::string(kRedisLogLevels[number]);
    default:
      return option.Get(settings);
  }
}

}  // namespace beachdb::service
