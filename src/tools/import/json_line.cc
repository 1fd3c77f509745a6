#include "tools/import/json_line.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/base64.h"
#include "base/strings.h"
#include "base/try.h"
#include "json/parser.h"
#include "json/value.h"

namespace beachdb::tools {
namespace {

// A field has its original text, so that a value which is not a string is stored as it was written.
struct LineField {
  std::string name;
  std::string_view text;
};
using LineFields = std::vector<LineField>;

std::string KindInWords(std::string_view text) {
  return fmt::format("a JSON {}", json::TypeName(text));
}

// REQUIRES: `string` is a valid JSON string, which need not be compact.
std::string DecodeJsonString(std::string_view string) {
  if (string.find('\\') == std::string_view::npos) return json::Unquote(string);
  json::Unmetered meter;
  return json::Unquote(*json::Parse(string, meter));
}

// Removes the white space at the start of `rest`, and then returns and removes one byte.
char TakeSign(std::string_view& rest) {
  while (rest.front() <= ' ') rest.remove_prefix(1);
  return std::exchange(rest, rest.substr(1)).front();
}

std::string_view TakeJsonValue(std::string_view& rest) {
  while (rest.front() <= ' ') rest.remove_prefix(1);
  std::string_view value = json::FirstValue(rest);
  while (value.back() <= ' ') value.remove_suffix(1);
  rest.remove_prefix(value.size());
  return value;
}

// REQUIRES: `object` is a valid JSON object with at least one field.
LineFields SplitIntoFields(std::string_view object) {
  LineFields fields;
  fields.reserve(4);
  while (TakeSign(object) != '}') {
    std::string name = DecodeJsonString(TakeJsonValue(object));
    TakeSign(object);
    fields.push_back({std::move(name), TakeJsonValue(object)});
  }
  return fields;
}

// Returns the fields in the order of their names. `wanted` describes the line for an error.
Result<LineFields> ParseFields(std::string_view line, std::string_view wanted) {
  constexpr std::size_t kDepthMax = 512;
  // Each of several files that were joined may have begun with a byte order mark.
  if (line.starts_with("\xef\xbb\xbf")) line.remove_prefix(3);
  json::Unmetered meter;
  const Result<std::string> compact = json::Parse(line, meter, kDepthMax);
  if (!compact.ok()) {
    return Expected(wanted, compact.error().message().starts_with(json::kTooDeep)
                                ? fmt::format("nested JSON of more than {} levels", kDepthMax)
                                : EscapeBytes(line, 40));
  }
  if (json::KindOf(*compact) != json::Kind::kObject) return Expected(wanted, KindInWords(*compact));
  if (*compact == "{}") return LineFields();
  LineFields fields = SplitIntoFields(line);
  std::ranges::sort(fields, {}, &LineField::name);
  const auto twice = std::ranges::adjacent_find(fields, {}, &LineField::name);
  if (twice == fields.end()) return fields;
  return Expected("each field once", fmt::format("two of \"{}\"", EscapeBytes(twice->name)));
}

// Returns the text of the field, which is empty if there is no such field.
std::string_view TextOfField(const LineFields& fields, std::string_view name) {
  const auto found = std::ranges::find(fields, name, &LineField::name);
  return found != fields.end() ? found->text : std::string_view();
}

// Reads the field `name`, or decodes the field with the suffix "_base64". The field "value" may
// also be of another kind than a string, and its JSON text is then the result.
Result<std::string> BytesOfField(const LineFields& fields, const std::string& name) {
  const std::string_view plain = TextOfField(fields, name);
  const std::string_view encoded = TextOfField(fields, name + "_base64");
  if (plain.empty() == encoded.empty()) {
    return Expected(fmt::format(R"(one field "{0}" or "{0}_base64")", name),
                    plain.empty() ? "neither" : "both");
  }
  const std::string_view field = plain.empty() ? encoded : plain;
  if (json::KindOf(field) != json::Kind::kString) {
    if (encoded.empty() && name == "value") return std::string(plain);
    return Expected(fmt::format("a string for \"{}\"", name), KindInWords(field));
  }
  std::string text = DecodeJsonString(field);
  if (encoded.empty()) return text;
  std::optional<std::string> bytes = Base64Decode(text);
  if (!bytes) return Expected(fmt::format("base64 in \"{}_base64\"", name), EscapeBytes(text));
  return std::move(*bytes);
}

// Programs such as pandas write whole numbers with a decimal point if their column also has nulls.
std::optional<std::uint64_t> WholeNumberOf(std::string_view text) {
  constexpr double kExactMax = 0x1p53;
  if (json::KindOf(text) != json::Kind::kNumber) return std::nullopt;
  std::uint64_t whole = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), whole);
  if (end == text.end() && error == std::errc()) return whole;
  const double number = json::ToDouble(text);
  if (number < 0 || number > kExactMax || std::trunc(number) != number) return std::nullopt;
  return static_cast<std::uint64_t>(number);
}

}  // namespace

Status ReadExpiryField(std::string_view name, std::string_view text, TextRecord& record) {
  if (text == "null") return OkStatus();
  const bool is_in_seconds = name == "expires_at";
  std::optional<std::uint64_t>& time = is_in_seconds ? record.expires_at : record.expires_at_ms;
  time = WholeNumberOf(text);
  if (time) return OkStatus();
  return Expected(fmt::format("{}, a whole number, in \"{}\"",
                              is_in_seconds ? "seconds" : "milliseconds", name),
                  EscapeBytes(text, 40));
}

Result<TextRecord> ParseJsonLine(std::string_view line) {
  ASSIGN_OR_RETURN(const LineFields fields,
                   ParseFields(line, R"({"key":"...","value":"..."} in UTF-8)"));
  TextRecord record;
  ASSIGN_OR_RETURN(record.key, BytesOfField(fields, "key"));
  ASSIGN_OR_RETURN(record.value, BytesOfField(fields, "value"));
  if (std::ssize(fields) != 2 + std::ranges::count_if(fields, IsExpiryField, &LineField::name)) {
    return Expected("only the fields of key and value, and perhaps \"expires_at\"",
                    fmt::format("{} fields", fields.size()));
  }
  for (const auto& [name, text] : fields) {
    if (IsExpiryField(name)) RETURN_IF_ERROR(ReadExpiryField(name, text, record));
  }
  record.value_is_null = TextOfField(fields, "value") == "null";
  return record;
}

Result<TextRecord> ParseJsonObject(std::string_view line, const JsonFields& fields) {
  ASSIGN_OR_RETURN(const LineFields parsed, ParseFields(line, "a JSON object in UTF-8"));
  const auto take = [&parsed](const std::string& name, bool is_value) -> Result<std::string> {
    const std::string_view text = TextOfField(parsed, name);
    if (text.empty()) return Expected(fmt::format("a field \"{}\"", name), "none");
    if (json::KindOf(text) == json::Kind::kString) return DecodeJsonString(text);
    if (is_value || text.find_first_not_of("-0123456789") == std::string_view::npos)
      return std::string(text);
    return Expected(fmt::format("a string or a whole number in \"{}\"", name), KindInWords(text));
  };
  TextRecord record;
  ASSIGN_OR_RETURN(record.key, take(fields.key, false));
  if (fields.value.empty()) {
    record.value = line;
    return record;
  }
  ASSIGN_OR_RETURN(record.value, take(fields.value, true));
  record.value_is_null = TextOfField(parsed, fields.value) == "null";
  return record;
}

}  // namespace beachdb::tools
