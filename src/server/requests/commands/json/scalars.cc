// Implements the JSON commands for numbers, booleans and strings.
#include <cmath>
#include <optional>
#include <string>
#include <vector>

#include "base/try.h"
#include "commands/json/handlers.h"
#include "commands/json/target.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

enum class JsonOperator : std::uint8_t { kAdd, kMultiply, kPower };

// Returns nullopt unless the result is an integer of 64 bits.
std::optional<std::int64_t> CalculateExactly(std::int64_t a, JsonOperator op, std::int64_t b) {
  std::int64_t result = 1;
  if (op == JsonOperator::kAdd)
    return __builtin_add_overflow(a, b, &result) ? std::nullopt : std::optional(result);
  if (op == JsonOperator::kMultiply)
    return __builtin_mul_overflow(a, b, &result) ? std::nullopt : std::optional(result);
  if (b < 0) return std::nullopt;
  for (; b > 0; b /= 2) {
    if (b % 2 == 1 && __builtin_mul_overflow(result, a, &result)) return std::nullopt;
    if (b > 1 && __builtin_mul_overflow(a, a, &a)) return std::nullopt;
  }
  return result;
}

// The operands and the result are number values.
Result<std::string> CalculateJson(std::string_view a, JsonOperator op, std::string_view b) {
  const std::optional<std::int64_t> left = json::ToInteger(a);
  const std::optional<std::int64_t> right = json::ToInteger(b);
  if (left && right) {
    if (const std::optional<std::int64_t> exact = CalculateExactly(*left, op, *right))
      return std::to_string(*exact);
  }
  const double x = json::ToDouble(a);
  const double y = json::ToDouble(b);
  const double result = op == JsonOperator::kAdd        ? x + y
                        : op == JsonOperator::kMultiply ? x * y
                                                        : std::pow(x, y);
  if (!std::isfinite(result)) return InvalidArgument("result is not a number");
  return json::FromDouble(result);
}

Status EditJsonNumbers(Call& call, JsonOperator op) {
  JsonTarget target(call);
  RETURN_IF_ERROR(target.Open(1, 2));
  ASSIGN_OR_RETURN(const std::string operand, ParseJsonArgument(call, 3));
  if (json::KindOf(operand) != json::Kind::kNumber) return InvalidArgument("bad input number");
  if (!target.exists()) return NoSuchDocument();
  ASSIGN_OR_RETURN(const std::vector<json::Match> matches,
                   target.SelectEachOnce(json::Kind::kNumber));
  std::string results = "[";
  std::string last;
  for (const json::Match& match : matches) {
    const bool is_number = json::KindOf(match.value) == json::Kind::kNumber;
    if (is_number) {
      RETURN_IF_ERROR(call.Spend(2 * kEntryWork + operand.size()));
      ASSIGN_OR_RETURN(last, CalculateJson(match.value, op, operand));
      RETURN_IF_ERROR(target.edit().Replace(match.value, last));
    }
    const std::string_view result = is_number ? std::string_view(last) : "null";
    RETURN_IF_ERROR(json::MakeRoom(results, result.size() + 2, target.meter()));
    if (results.size() > 1) results += ',';
    results += result;
  }
  results += ']';
  if (!last.empty()) {
    RETURN_IF_ERROR(target.Save());
    RETURN_IF_ERROR(target.Notify());
  }
  // RESP3 has an array of numbers for both kinds of path, and RESP2 has JSON text.
  if (call.reply.dialect() == protocol::Dialect::kResp3) {
    call.reply.Array(matches.size());
    for (const json::Item& result : json::Items(results)) WriteJsonNumber(call.reply, result.value);
    return OkStatus();
  }
  if (!target.path().is_legacy) return Call::Replied(call.reply.Bytes(results));
  if (last.empty()) return target.NoSuchPath(" or does not contains a number");
  return Call::Replied(call.reply.Bytes(last));
}

Result<std::int64_t> JsonStringLength(Call& call, std::string_view string) {
  ASSIGN_OR_RETURN(const std::string bytes, UnquoteJson(call, string));
  return static_cast<std::int64_t>(bytes.size());
}

}  // namespace

Status JsonNumIncrBy(Call& call) { return EditJsonNumbers(call, JsonOperator::kAdd); }
Status JsonNumMultBy(Call& call) { return EditJsonNumbers(call, JsonOperator::kMultiply); }
Status JsonNumPowBy(Call& call) { return EditJsonNumbers(call, JsonOperator::kPower); }

Status JsonToggle(Call& call) {
  JsonTarget target(call);
  RETURN_IF_ERROR(target.Open(1, 2));
  return EditMatches(call, target, json::Kind::kBoolean, [&](const json::Match& match) {
    const bool is_true = match.value == "false";
    const std::string_view text = is_true ? "true" : "false";
    target.path().is_legacy ? call.reply.Bytes(text) : call.reply.Integer(is_true ? 1 : 0);
    return target.edit().Replace(match.value, text);
  });
}

Status JsonStrLen(Call& call) {
  if (call.args.size() > 3) return WrongArity("json.strlen");
  JsonTarget target(call);
  RETURN_IF_ERROR(target.Open(1, 2));
  const auto write_length = [&](const json::Match& string) -> Status {
    ASSIGN_OR_RETURN(const std::int64_t length, JsonStringLength(call, string.value));
    return call.ReplyInteger(length);
  };
  return ReadMatches(call, target, json::Kind::kString, WithoutMatch::kFail, write_length);
}

Status JsonStrAppend(Call& call) {
  if (call.args.size() > 4) return WrongArity("json.strappend");
  const bool has_path = call.args.size() == 4;
  JsonTarget target(call);
  RETURN_IF_ERROR(target.Open(1, has_path ? 2 : call.args.size()));
  ASSIGN_OR_RETURN(const std::string suffix, ParseJsonArgument(call, call.args.size() - 1));
  if (json::KindOf(suffix) != json::Kind::kString)
    return WrongJsonKind(json::Kind::kString, suffix);
  ASSIGN_OR_RETURN(const std::int64_t added, JsonStringLength(call, suffix));
  return EditMatches(call, target, json::Kind::kString, [&](const json::Match& string) -> Status {
    ASSIGN_OR_RETURN(const std::int64_t length, JsonStringLength(call, string.value));
    call.reply.Integer(length + added);
    // The suffix without its opening quote replaces the closing quote.
    return target.edit().Replace(string.value.substr(string.value.size() - 1),
                                 std::string_view(suffix).substr(1));
  });
}

}  // namespace beachdb::service
