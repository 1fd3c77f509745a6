#include "base/json_object.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/base64.h"
#include "base/find_byte.h"
#include "base/strings.h"
#include "base/utf8.h"

namespace beachdb {
namespace {

// Returns the JSON \u escape of one character. It is used for control and invisible characters.
std::string Escaped(std::string_view character) {
  const std::uint32_t point = CodePointOf(character);
  if (point < 0x10000) return fmt::format("\\u{:04x}", point);
  const std::uint32_t rest = point - 0x10000;
  return fmt::format("\\u{:04x}\\u{:04x}", 0xd800 + (rest >> 10), 0xdc00 + (rest & 0x3ff));
}

}  // namespace

JsonObject& JsonObject::Add(std::string_view name, std::string_view bytes) {
  return Raw(name, JsonText(bytes));
}

JsonObject& JsonObject::Add(std::string_view name, const std::vector<std::uint64_t>& numbers) {
  std::string array = "[";
  for (const std::uint64_t number : numbers) {
    if (array.size() > 1) array += ',';
    array += std::to_string(number);
  }
  return Raw(name, array + ']');
}

JsonObject& JsonObject::Bytes(std::string_view name, std::string_view bytes) {
  return IsUtf8(bytes) ? Raw(name, JsonQuote(bytes)) : Base64(name, bytes);
}

JsonObject& JsonObject::Base64(std::string_view name, std::string_view bytes) {
  return Raw(std::string(name) + "_base64", '"' + Base64Encode(bytes) + '"');
}

JsonObject& JsonObject::Raw(std::string_view name, std::string_view json) {
  text_ += text_.empty() ? '{' : ',';
  text_ += '"';
  text_ += name;
  text_ += "\":";
  text_ += json;
  return *this;
}

std::string JsonObject::Shortest(double value) { return fmt::format("{}", value); }

std::string JsonText(std::string_view bytes) {
  std::string text;
  while (!bytes.empty()) {
    const std::size_t length = ShownUtf8Length(bytes);
    const std::string_view next = bytes.substr(0, std::max<std::size_t>(length, 1));
    if (length == 0) {
      text += "\\x" + HexEncode(next);
    } else if (next == "\\") {
      text += "\\\\";
    } else {
      text += next;
    }
    bytes.remove_prefix(next.size());
  }
  return JsonQuote(text);
}

std::string JsonQuote(std::string_view text) {
  // The bytes beyond ASCII are negative.
  const auto needs_care = [](auto c) { return (c < ' ') | (c == '"') | (c == '\\') | (c == 0x7f); };
  std::string out;
  out.reserve(text.size() + 2);
  out.push_back('"');
  while (!text.empty()) {
    if (!needs_care(static_cast<signed char>(text.front()))) {
      const std::string_view plain = BytesBefore(text, needs_care);
      out += plain;
      text.remove_prefix(plain.size());
      continue;
    }
    const std::string_view next = text.substr(0, Utf8Length(text));
    text.remove_prefix(next.size());
    switch (next[0]) {
      case '"':
        out += "\\\"";
        break;
      case '\\':
        out += "\\\\";
        break;
      case '\n':
        out += "\\n";
        break;
      case '\r':
        out += "\\r";
        break;
      case '\t':
        out += "\\t";
        break;
      default:
        if (ShownUtf8Length(next) > 0) {
          out += next;
        } else {
          out += Escaped(next);
        }
    }
  }
  out.push_back('"');
  return out;
}

std::string JsonArray(const std::vector<std::string>& values) {
  std::string array = "[";
  for (const std::string& value : values) {
    if (array.size() > 1) array += ',';
    array += value;
  }
  return array + ']';
}

}  // namespace beachdb
