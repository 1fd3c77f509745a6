#include "text/record_text.h"

#include <algorithm>
#include <cctype>
#include <cmath>
#include <optional>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/base64.h"
#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "base/utf8.h"
#include "text/encodings.h"

namespace beachdb {
namespace {

// The maximum size, in bytes, of a value written as a JSON string. A larger value is written as
// base64 instead. Base64 adds only a third to the size, whereas JSON escapes can multiply it by
// six.
constexpr std::size_t kJsonTextMax = 255u << 20;

Error Expected(std::string_view what, std::string_view found) {
  return {Code::kInvalidArgument, fmt::format("expected {}, found {}", what, found)};
}

Error ExpectedOnce(const std::string& field) {
  return Expected("each field once", fmt::format("two of \"{}\"", EscapeBytes(field)));
}

// Estimates the length of `bytes` as a JSON string. The estimate only has to show whether the
// length exceeds kJsonTextMax. Escaping turns one byte into at most six characters. If six times
// the size is still within the limit, the function returns the unescaped size without scanning the
// bytes.
std::size_t LengthInJson(std::string_view bytes) {
  if (bytes.size() <= kJsonTextMax / 6) return bytes.size();
  std::size_t length = bytes.size();
  for (const char c : bytes) {
    if (c == '"' || c == '\\') length += 1;
    if (static_cast<unsigned char>(c) < 0x20 || c == 0x7f) length += 5;
  }
  return length;
}

// Returns the original JSON text of the value of the field `name`. Using the original text avoids
// the rounding that parsing and printing a number could cause. REQUIRES: `line` is a valid JSON
// object that has the field.
std::string JsonTextOf(std::string_view line, const std::string& name) {
  int depth = 0;
  std::size_t begin = line.find('{') + 1;  // start of the current name or value
  bool wanted = false;
  std::size_t i = begin;
  for (; i < line.size(); ++i) {
    const char c = line[i];
    if (c == '"') {
      for (++i; line[i] != '"'; ++i) i += line[i] == '\\' ? 1 : 0;
    } else if (c == '{' || c == '[') {
      ++depth;
    } else if (depth > 0) {
      if (c == '}' || c == ']') --depth;
    } else if (c == ':') {
      wanted =
          nlohmann::json::parse(line.begin() + begin, line.begin() + i, nullptr, false) == name;
      begin = i + 1;
    } else if (c == ',' || c == '}') {
      if (wanted) break;
      begin = i + 1;
    }
  }
  begin = line.find_first_not_of(" \t\r\n", begin);
  return std::string(line.substr(begin, line.find_last_not_of(" \t\r\n", i - 1) + 1 - begin));
}

// Extracts the key or the value of a record from a JSON object. `name` is the name of the field to
// read. The object must have either that field, with plain text, or the same field with the suffix
// "_base64", which is decoded. If the field "value" is not a JSON string, the function returns the
// field's JSON text.
Result<std::string> TakeField(std::string_view line, const nlohmann::json& object,
                              const std::string& name) {
  const auto plain = object.find(name);
  const auto encoded = object.find(name + "_base64");
  if ((plain == object.end()) == (encoded == object.end())) {
    return Expected(fmt::format("one field \"{0}\" or \"{0}_base64\"", name),
                    plain == object.end() ? "neither" : "both");
  }
  const nlohmann::json& field = plain != object.end() ? *plain : *encoded;
  if (plain != object.end() && name == "value" && !field.is_string()) return JsonTextOf(line, name);
  if (!field.is_string()) {
    return Expected(fmt::format("a string for \"{}\"", name),
                    fmt::format("a JSON {}", field.type_name()));
  }
  const auto& text = field.get_ref<const std::string&>();
  if (plain != object.end()) return text;
  std::optional<std::string> bytes = Base64Decode(text);
  if (!bytes) return Expected(fmt::format("base64 in \"{}_base64\"", name), EscapeBytes(text));
  return std::move(*bytes);
}

// Returns the expiry time in the field `name`, or nullopt if the field is missing or null. Programs
// such as pandas write whole numbers with a decimal point if their column also has nulls.
Result<std::optional<std::uint64_t>> TakeExpiry(const nlohmann::json& object, const char* name,
                                                const char* unit) {
  constexpr double kExactMax = 0x1p53;
  const auto field = object.find(name);
  if (field == object.end() || field->is_null()) return std::optional<std::uint64_t>();
  if (field->is_number_unsigned()) return std::optional(field->get<std::uint64_t>());
  const double number = field->is_number_float() ? field->get<double>() : -1;
  if (number >= 0 && number <= kExactMax && std::trunc(number) == number)
    return std::optional(static_cast<std::uint64_t>(number));
  return Expected(fmt::format("{}, a whole number, in \"{}\"", unit, name), field->dump());
}

bool HasNull(const nlohmann::json& object, const std::string& name) {
  const auto field = object.find(name);
  return field != object.end() && field->is_null();
}

// The result of parsing one line of JSON. If the line is not valid JSON, object.is_discarded() is
// true.
struct ParsedObject {
  nlohmann::json object;
  std::string twice;  // the name of a duplicated top-level field; empty if there is none
};

ParsedObject ParseOnce(std::string_view line) {
  ParsedObject parsed;
  std::vector<std::string> names;
  const auto look = [&](int depth, nlohmann::json::parse_event_t event, nlohmann::json& what) {
    if (depth != 1 || event != nlohmann::json::parse_event_t::key) return true;
    const auto& name = what.get_ref<const std::string&>();
    if (std::find(names.begin(), names.end(), name) != names.end()) parsed.twice = name;
    names.push_back(name);
    return true;
  };
  parsed.object = nlohmann::json::parse(line.begin(), line.end(), look, false);
  return parsed;
}

// Returns whether `line` has more than 512 levels of nesting, so that it can be rejected before
// parsing.
bool NestsTooDeep(std::string_view line) {
  constexpr int kDepthMax = 512;
  int depth = 0;
  bool in_string = false;
  for (std::size_t i = 0; i < line.size(); ++i) {
    const char c = line[i];
    if (in_string) {
      if (c == '\\') ++i;
      if (c == '"') in_string = false;
    } else if (c == '"') {
      in_string = true;
    } else if (c == '{' || c == '[') {
      if (++depth > kDepthMax) return true;
    } else if (c == '}' || c == ']') {
      --depth;
    }
  }
  return false;
}

void AppendHexEscape(char byte, std::string& text) {
  text += "\\x";
  text += HexEncode({&byte, 1});
}

// Returns the byte that `text` names if it starts with xHH. A letter or digit never needs an
// escape, so a path such as bin\x64 does not count as one.
std::optional<char> HexEscapedByte(std::string_view text) {
  if (text.size() < 3 || text[0] != 'x') return std::nullopt;
  const std::optional<std::string> byte = HexDecode(text.substr(1, 2));
  if (!byte) return std::nullopt;
  const auto code = static_cast<unsigned char>(byte->front());
  return code < 0x80 && std::isalnum(code) != 0 ? std::nullopt : std::optional(byte->front());
}

std::string TsvField(std::string_view bytes) {
  std::string field = TsvEscape(bytes);
  if (IsWindowsPath(field)) field.replace(1, 1, "\\x3a");
  return field;
}

}  // namespace

std::string TsvEscape(std::string_view bytes) {
  std::string text;
  text.reserve(bytes.size());
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    const char c = bytes[i];
    switch (c) {
      case '\t':
        text += "\\t";
        break;
      case '\n':
        text += "\\n";
        break;
      case '\r':
        text += "\\r";
        break;
      case '\\':
        text += "\\\\";
        break;
      default:
        if (c != 0 && static_cast<unsigned char>(c) < 0x80) {
          text.push_back(c);
        } else if (const std::size_t length = Utf8Length(bytes.substr(i)); length > 1) {
          text += bytes.substr(i, length);
          i += length - 1;
        } else {
          AppendHexEscape(c, text);
        }
    }
  }
  return text;
}

Result<std::string> TsvUnescape(std::string_view text) {
  if (text.find('\\') == std::string_view::npos) return std::string(text);
  std::string bytes;
  bytes.reserve(text.size());
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '\\') {
      bytes.push_back(text[i]);
      continue;
    }
    constexpr std::string_view kNames = "tnr\\";
    constexpr std::string_view kMeanings = "\t\n\r\\";
    ++i;
    if (const std::optional<char> byte = HexEscapedByte(text.substr(i))) {
      bytes.push_back(*byte);
      i += 2;
      continue;
    }
    const std::size_t which = i < text.size() ? kNames.find(text[i]) : std::string_view::npos;
    if (which == std::string_view::npos) {
      return Expected("\\t, \\n, \\r or \\\\ after a backslash",
                      i < text.size() ? EscapeBytes(text.substr(i, 1)) : "the end of the field");
    }
    bytes.push_back(kMeanings[which]);
  }
  return bytes;
}

bool IsQuotedField(std::string_view field) {
  return field.size() >= 2 && field.starts_with('"') && field.ends_with('"');
}

bool IsWindowsPath(std::string_view field) {
  return field.size() >= 4 && field[0] >= 'C' && field[0] <= 'H' && field.substr(1, 2) == ":\\" &&
         field[3] != '\\';
}

std::string ToTsvLine(std::string_view key, std::string_view value) {
  std::string line = TsvField(key);
  if (IsQuotedField(line)) line.replace(0, 1, "\\x22");
  return line + '\t' + TsvField(value);
}

Result<TextRecord> ParseTsvLine(std::string_view line) {
  const std::size_t tab = line.find('\t');
  if (tab == std::string_view::npos || line.find('\t', tab + 1) != std::string_view::npos) {
    const auto tabs = std::count(line.begin(), line.end(), '\t');
    return Expected("KEY<tab>VALUE with one tab (a tab inside is written \\t)",
                    tabs == 0 ? "no tab" : fmt::format("{} tabs", tabs));
  }
  if (line.find('\r') != std::string_view::npos) {
    return Expected("\\r for a carriage return", "a raw one");
  }
  ASSIGN_OR_RETURN(std::string key, TsvUnescape(line.substr(0, tab)));
  ASSIGN_OR_RETURN(std::string value, TsvUnescape(line.substr(tab + 1)));
  return TextRecord{std::move(key), std::move(value), std::nullopt};
}

std::string ToJsonLine(std::string_view key, std::string_view value, std::uint64_t expires_at,
                       std::uint64_t expires_at_ms) {
  JsonObject json;
  json.Bytes("key", key);
  if (LengthInJson(value) <= kJsonTextMax) {
    json.Bytes("value", value);
  } else {
    json.Base64("value", value);
  }
  if (expires_at != 0) json.Add("expires_at", expires_at);
  if (expires_at_ms != 0) json.Add("expires_at_ms", expires_at_ms);
  return json.Text();
}

Status ReadJsonExpiry(const nlohmann::json& object, TextRecord& record) {
  ASSIGN_OR_RETURN(record.expires_at, TakeExpiry(object, "expires_at", "seconds"));
  ASSIGN_OR_RETURN(record.expires_at_ms, TakeExpiry(object, "expires_at_ms", "milliseconds"));
  return OkStatus();
}

Result<TextRecord> ParseJsonLine(std::string_view line) {
  constexpr std::string_view kWanted = R"({"key":"...","value":"..."} in UTF-8)";
  if (NestsTooDeep(line)) return Expected(kWanted, "nested JSON of more than 512 levels");
  const auto [object, twice] = ParseOnce(line);
  if (object.is_discarded()) return Expected(kWanted, EscapeBytes(line, 40));
  if (!twice.empty()) return ExpectedOnce(twice);
  if (!object.is_object()) return Expected(kWanted, fmt::format("a JSON {}", object.type_name()));
  ASSIGN_OR_RETURN(std::string key, TakeField(line, object, "key"));
  ASSIGN_OR_RETURN(std::string value, TakeField(line, object, "value"));
  if (object.size() != 2 + object.count("expires_at") + object.count("expires_at_ms")) {
    return Expected("only the fields of key and value, and perhaps \"expires_at\"",
                    fmt::format("{} fields", object.size()));
  }
  TextRecord record{std::move(key), std::move(value), std::nullopt};
  RETURN_IF_ERROR(ReadJsonExpiry(object, record));
  record.value_is_null = HasNull(object, "value");
  return record;
}

Result<TextRecord> ParseJsonObject(std::string_view line, const JsonFields& fields) {
  const auto [object, twice] = ParseOnce(line);
  if (object.is_discarded()) return Expected("a JSON object in UTF-8", EscapeBytes(line, 40));
  if (!twice.empty()) return ExpectedOnce(twice);
  if (!object.is_object()) {
    return Expected("a JSON object", fmt::format("a JSON {}", object.type_name()));
  }
  const auto take = [&parsed = object, line](const std::string& name,
                                             bool is_value) -> Result<std::string> {
    const auto field = parsed.find(name);
    if (field == parsed.end()) return Expected(fmt::format("a field \"{}\"", name), "none");
    if (field->is_string()) return field->get_ref<const std::string&>();
    if (field->is_number_integer()) return field->dump();
    if (is_value) return JsonTextOf(line, name);
    return Expected(fmt::format("a string or a whole number in \"{}\"", name),
                    fmt::format("a JSON {}", field->type_name()));
  };
  ASSIGN_OR_RETURN(std::string key, take(fields.key, false));
  if (fields.value.empty()) return TextRecord{std::move(key), std::string(line), std::nullopt};
  ASSIGN_OR_RETURN(std::string value, take(fields.value, true));
  return TextRecord{std::move(key), std::move(value), std::nullopt, std::nullopt,
                    HasNull(object, fields.value)};
}

}  // namespace beachdb
