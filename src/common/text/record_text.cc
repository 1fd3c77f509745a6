#include "text/record_text.h"

#include <algorithm>
#include <cctype>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "base/find_byte.h"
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

Error Expected(std::string_view what, std::string_view found) {
  return {Code::kInvalidArgument, fmt::format("expected {}, found {}", what, found)};
}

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
          // The bytes beyond ASCII are negative.
          const auto needs_care = [](auto byte) { return (byte <= '\r') | (byte == '\\'); };
          const std::size_t more = BytesBefore(bytes.substr(i + 1), needs_care).size();
          text += bytes.substr(i, 1 + more);
          i += more;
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

}  // namespace beachdb
