#include "search/aggregate/functions.h"

#include <string.h>
#include <time.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <compare>
#include <cstdint>
#include <functional>
#include <limits>
#include <optional>
#include <string>
#include <utility>

#include "base/strings.h"
#include "base/try.h"
#include "search/geo_point.h"

namespace beachdb::search::aggregate {
namespace {

constexpr std::size_t kFormatOperandsMax = 256;
constexpr std::size_t kTimeBytesMax = 1024;
// The work of formatting a number or a date.
constexpr std::uint64_t kFormatWork = 8 * kValueWork;

Error Unsuitable(const Value& value, std::string_view wanted) {
  std::string shown = value.is_absent() ? "null" : "a list";
  if (value.kind() == Value::Kind::kText) shown = "'" + EscapeBytes(value.text()) + "'";
  if (value.kind() == Value::Kind::kNumber) shown = FormatNumber(value.number());
  return {Code::kInvalidArgument,
          "Could not convert " + shown + " to " + std::string(wanted) + " in an expression"};
}

Result<double> NumberOf(const Value& value) {
  if (const auto number = value.ToNumber()) return *number;
  return Unsuitable(value, "a number");
}

Result<std::string_view> TextOf(const Value& value) {
  if (value.kind() == Value::Kind::kText) return value.text();
  return Unsuitable(value, "a string");
}

// Returns operand i as a text, or `otherwise` if there is no such operand.
Result<std::string_view> TextOr(Operands operands, std::size_t i, std::string_view otherwise) {
  return i < operands.size() ? TextOf(operands[i]) : otherwise;
}

double Remainder(double a, double b) { return std::fmod(a, b); }
double Power(double a, double b) { return std::pow(a, b); }

template <auto Combine>
Result<Value> Arithmetic(Operands operands, Meter& /*meter*/) {
  ASSIGN_OR_RETURN(const double left, NumberOf(operands[0]));
  ASSIGN_OR_RETURN(const double right, NumberOf(operands[1]));
  return Value::Number(Combine(left, right));
}

Result<Value> Minus(Operands operands, Meter& meter) {
  if (operands.size() == 2) return Arithmetic<std::minus<double>{}>(operands, meter);
  ASSIGN_OR_RETURN(const double number, NumberOf(operands[0]));
  return Value::Number(-number);
}

Result<Value> Not(Operands operands, Meter& /*meter*/) {
  return Value::Boolean(!operands[0].IsTrue());
}

// Compares a number with a text by the number that the text spells.
Result<std::partial_ordering> Compare(const Value& left, const Value& right) {
  if (left.is_absent() || right.is_absent() ||
      (left.kind() != Value::Kind::kNumber && right.kind() != Value::Kind::kNumber))
    return std::partial_ordering(left <=> right);
  ASSIGN_OR_RETURN(const double left_number, NumberOf(left));
  ASSIGN_OR_RETURN(const double right_number, NumberOf(right));
  return left_number <=> right_number;
}

template <bool (*Accepts)(std::partial_ordering)>
Result<Value> Relation(Operands operands, Meter& /*meter*/) {
  ASSIGN_OR_RETURN(const std::partial_ordering order, Compare(operands[0], operands[1]));
  return Value::Boolean(Accepts(order));
}

// Values that cannot be compared are unequal.
template <bool IsEqual>
Result<Value> Equality(Operands operands, Meter& /*meter*/) {
  const Value& left = operands[0];
  const Value& right = operands[1];
  if (left.kind() != Value::Kind::kNumber && right.kind() != Value::Kind::kNumber)
    return Value::Boolean((left == right) == IsEqual);
  return Value::Boolean((left.ToNumber() == right.ToNumber()) == IsEqual);
}

template <double (*Compute)(double)>
Result<Value> Mathematical(Operands operands, Meter& /*meter*/) {
  const std::optional<double> number = operands[0].ToNumber();
  return Value::Number(number ? Compute(*number) : std::numeric_limits<double>::quiet_NaN());
}

// Replaces the 26 letters that begin at `From` with those that begin at `To`.
template <char From, char To>
Result<Value> ChangeCase(Operands operands, Meter& meter) {
  if (operands[0].kind() != Value::Kind::kText) return Value::Null();
  Allowance copy;
  RETURN_IF_ERROR(copy.Grow(meter, operands[0].text().size()));
  std::string text(operands[0].text());
  for (char& byte : text)
    if (byte >= From && byte < From + 26) byte = static_cast<char>(byte - From + To);
  return Value::Text(meter, text);
}

Result<Value> Length(Operands operands, Meter& /*meter*/) {
  ASSIGN_OR_RETURN(const std::string_view text, TextOf(operands[0]));
  return Value::Number(static_cast<double>(text.size()));
}

Result<Value> Substring(Operands operands, Meter& meter) {
  ASSIGN_OR_RETURN(const std::string_view text, TextOf(operands[0]));
  ASSIGN_OR_RETURN(double offset, NumberOf(operands[1]));
  ASSIGN_OR_RETURN(const double count, NumberOf(operands[2]));
  const auto size = static_cast<double>(text.size());
  // fmin and fmax also turn NaN into a position.
  const auto position = [size](double number) {
    return static_cast<std::size_t>(std::fmin(std::fmax(number, 0), size));
  };
  offset = std::trunc(offset);
  const std::string_view rest = text.substr(position(offset < 0 ? size + offset : offset));
  const double taken = count <= -1 ? static_cast<double>(rest.size()) + count + 1 : count;
  return Value::Text(meter, rest.substr(0, position(taken)));
}

Result<Value> StartsWith(Operands operands, Meter& /*meter*/) {
  ASSIGN_OR_RETURN(const std::string_view text, TextOf(operands[0]));
  ASSIGN_OR_RETURN(const std::string_view prefix, TextOf(operands[1]));
  return Value::Boolean(text.starts_with(prefix));
}

// Counts the occurrences of a text, including those that overlap.
Result<Value> Contains(Operands operands, Meter& meter) {
  ASSIGN_OR_RETURN(std::string_view text, TextOf(operands[0]));
  ASSIGN_OR_RETURN(const std::string_view part, TextOf(operands[1]));
  if (part.empty()) return Value::Number(static_cast<double>(text.size() + 1));
  double count = 0;
  // Unlike string_view::find, memmem takes linear time.
  while (const void* found = memmem(text.data(), text.size(), part.data(), part.size())) {
    RETURN_IF_ERROR(meter.Spend(operands[1].work()));
    text.remove_prefix(static_cast<std::size_t>(static_cast<const char*>(found) - text.data()) + 1);
    ++count;
  }
  return Value::Number(count);
}

Result<Value> Split(Operands operands, Meter& meter) {
  ASSIGN_OR_RETURN(std::string_view text, TextOf(operands[0]));
  ASSIGN_OR_RETURN(const std::string_view separators, TextOr(operands, 1, ","));
  ASSIGN_OR_RETURN(const std::string_view stripped, TextOr(operands, 2, " "));
  RETURN_IF_ERROR(meter.Spend(text.size() * (separators.size() + stripped.size())));
  ListBuilder list;
  while (!text.empty()) {
    std::string_view piece = text.substr(0, text.find_first_of(separators));
    text.remove_prefix(std::min(piece.size() + 1, text.size()));
    piece.remove_prefix(std::min(piece.find_first_not_of(stripped), piece.size()));
    if (piece.empty()) continue;
    RETURN_IF_ERROR(meter.Spend(4 * kValueWork));
    ASSIGN_OR_RETURN(Value element,
                     Value::Text(meter, piece.substr(0, piece.find_last_not_of(stripped) + 1)));
    RETURN_IF_ERROR(list.Append(meter, std::move(element)));
  }
  return std::move(list).Finish(meter);
}

Result<Value> AsNumber(Operands operands, Meter& /*meter*/) {
  ASSIGN_OR_RETURN(const double number, NumberOf(operands[0]));
  return Value::Number(number);
}

Result<Value> AsText(Operands operands, Meter& meter) {
  const Value& value = operands[0];
  if (value.kind() == Value::Kind::kList) return Unsuitable(value, "a string");
  if (value.kind() == Value::Kind::kText) return value;
  RETURN_IF_ERROR(meter.Spend(kFormatWork));
  return Value::Text(meter, value.is_absent() ? "(null)" : FormatNumber(value.number()));
}

Result<Value> Format(Operands operands, Meter& meter) {
  ASSIGN_OR_RETURN(const std::string_view format, TextOf(operands[0]));
  Allowance copy;
  RETURN_IF_ERROR(copy.Grow(meter, 2 * format.size()));
  std::string text;
  std::size_t next = 1;
  for (std::size_t i = 0; i < format.size(); ++i) {
    if (format[i] != '%') {
      text += format[i];
    } else if (format.substr(++i, 1) == "%") {
      text += '%';
    } else if (format.substr(i, 1) == "s" && next < operands.size()) {
      ASSIGN_OR_RETURN(const Value part, AsText(operands.subspan(next++), meter));
      RETURN_IF_ERROR(copy.Grow(meter, 2 * part.text().size()));
      text += part.text();
    } else {
      return Error(Code::kInvalidArgument,
                   "format accepts only %% and %s, and needs an argument for each %s");
    }
  }
  return Value::Text(meter, text);
}

// Returns the date in UTC of a Unix time in seconds, up to the year 9999.
std::optional<tm> DateOf(const Value& value) {
  const std::optional<double> number = value.ToNumber();
  if (!number || !(*number >= 0 && *number < 253402300800.0)) return std::nullopt;
  const auto seconds = static_cast<time_t>(*number);
  tm date = {};
  return gmtime_r(&seconds, &date) != nullptr ? std::optional(date) : std::nullopt;
}

template <int (*Select)(const tm&)>
Result<Value> DatePart(Operands operands, Meter& meter) {
  RETURN_IF_ERROR(meter.Spend(kFormatWork));
  const std::optional<tm> date = DateOf(operands[0]);
  return date ? Value::Number(Select(*date)) : Value::Null();
}
int Year(const tm& date) { return date.tm_year + 1900; }
template <int tm::*Member>
int Part(const tm& date) {
  return date.*Member;
}

template <int Seconds>
Result<Value> RoundTime(Operands operands, Meter& /*meter*/) {
  const std::optional<double> time = operands[0].ToNumber();
  return time && *time >= 0 ? Value::Number(std::floor(*time / Seconds) * Seconds) : Value::Null();
}

Result<Value> FormatTime(Operands operands, Meter& meter) {
  ASSIGN_OR_RETURN(const std::string_view format, TextOr(operands, 1, "%FT%TZ"));
  RETURN_IF_ERROR(meter.Spend(kFormatWork * (1 + format.size())));
  const std::optional<tm> date = DateOf(operands[0]);
  if (!date) return Value::Null();
  // The space tells an empty result from one that is too long.
  const std::string padded = " " + std::string(format);
  std::array<char, kTimeBytesMax + 2> text = {};
  const std::size_t size = strftime(text.data(), text.size(), padded.c_str(), &*date);
  if (size == 0) {
    return Error(Code::kInvalidArgument, "the result of timefmt exceeds " +
                                             FormatBytes(kTimeBytesMax) + ": shorten its format");
  }
  return Value::Text(meter, {text.data() + 1, size - 1});
}

// Consumes a point, which is one text or two numbers. Returns nullopt if it is not on the map.
std::optional<GeoPoint> TakeGeoPoint(Operands& rest) {
  if (rest.empty()) return std::nullopt;
  const Value& first = rest.front();
  rest = rest.subspan(1);
  const std::optional<double> longitude = first.ToNumber();
  if (!longitude)
    return first.kind() == Value::Kind::kText ? GeoPoint::Parse(first.text()) : std::nullopt;
  if (rest.empty()) return std::nullopt;
  const std::optional<double> latitude = rest.front().ToNumber();
  rest = rest.subspan(1);
  if (!latitude) return std::nullopt;
  const GeoPoint point{*longitude, *latitude};
  return point.IsOnMap() ? std::optional(point) : std::nullopt;
}

Result<Value> GeoDistance(Operands operands, Meter& meter) {
  constexpr double kCentimetersPerMeter = 100;
  RETURN_IF_ERROR(meter.Spend(kFormatWork));
  const std::optional<GeoPoint> from = TakeGeoPoint(operands);
  const std::optional<GeoPoint> to = TakeGeoPoint(operands);
  if (!from || !to || !operands.empty())
    return Value::Number(std::numeric_limits<double>::quiet_NaN());
  return Value::Number(std::round(from->MetersTo(*to) * kCentimetersPerMeter) /
                       kCentimetersPerMeter);
}

bool IsLess(std::partial_ordering order) { return std::is_lt(order); }
bool IsAtMost(std::partial_ordering order) { return std::is_lteq(order); }
bool IsGreater(std::partial_ordering order) { return std::is_gt(order); }
bool IsAtLeast(std::partial_ordering order) { return std::is_gteq(order); }

constexpr Function kFunctions[] = {
    {"+", 2, 2, Arithmetic<std::plus<double>{}>},
    {"-", 1, 2, Minus},
    {"*", 2, 2, Arithmetic<std::multiplies<double>{}>},
    {"/", 2, 2, Arithmetic<std::divides<double>{}>},
    {"%", 2, 2, Arithmetic<Remainder>},
    {"^", 2, 2, Arithmetic<Power>},
    {"!", 1, 1, Not},
    {"==", 2, 2, Equality<true>},
    {"!=", 2, 2, Equality<false>},
    {"<", 2, 2, Relation<IsLess>},
    {"<=", 2, 2, Relation<IsAtMost>},
    {">", 2, 2, Relation<IsGreater>},
    {">=", 2, 2, Relation<IsAtLeast>},
    {"abs", 1, 1, Mathematical<::fabs>},
    {"ceil", 1, 1, Mathematical<::ceil>},
    {"floor", 1, 1, Mathematical<::floor>},
    {"sqrt", 1, 1, Mathematical<::sqrt>},
    {"log", 1, 1, Mathematical<::log>},
    {"log2", 1, 1, Mathematical<::log2>},
    {"exp", 1, 1, Mathematical<::exp>},
    {"upper", 1, 1, ChangeCase<'a', 'A'>},
    {"lower", 1, 1, ChangeCase<'A', 'a'>},
    {"strlen", 1, 1, Length},
    {"substr", 3, 3, Substring},
    {"startswith", 2, 2, StartsWith},
    {"contains", 2, 2, Contains},
    {"split", 1, 3, Split},
    {"format", 1, kFormatOperandsMax, Format},
    {"to_number", 1, 1, AsNumber},
    {"to_str", 1, 1, AsText},
    {"geodistance", 2, 4, GeoDistance},
    {"timefmt", 1, 2, FormatTime},
    {"minute", 1, 1, RoundTime<60>},
    {"hour", 1, 1, RoundTime<3600>},
    {"day", 1, 1, RoundTime<86400>},
    {"dayofweek", 1, 1, DatePart<Part<&tm::tm_wday>>},
    {"dayofmonth", 1, 1, DatePart<Part<&tm::tm_mday>>},
    {"dayofyear", 1, 1, DatePart<Part<&tm::tm_yday>>},
    {"monthofyear", 1, 1, DatePart<Part<&tm::tm_mon>>},
    {"year", 1, 1, DatePart<Year>},
};

}  // namespace

const Function* FindFunction(std::string_view name) {
  for (const Function& function : kFunctions)
    if (function.name == name) return &function;
  return nullptr;
}

}  // namespace beachdb::search::aggregate
