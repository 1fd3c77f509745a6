#include "text/encodings.h"

#include <algorithm>

#include "base/utf8.h"

namespace beachdb {
namespace {

int HexDigit(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  if (c >= 'a' && c <= 'f') return c - 'a' + 10;
  if (c >= 'A' && c <= 'F') return c - 'A' + 10;
  return -1;
}

}  // namespace

std::optional<std::string> HexDecode(std::string_view text) {
  if (text.size() > 2 && (text.starts_with("0x") || text.starts_with("0X"))) text.remove_prefix(2);
  if (text.size() % 2 != 0) return std::nullopt;
  std::string bytes;
  bytes.reserve(text.size() / 2);
  for (std::size_t i = 0; i < text.size(); i += 2) {
    const int high = HexDigit(text[i]);
    const int low = HexDigit(text[i + 1]);
    if (high < 0 || low < 0) return std::nullopt;
    bytes.push_back(static_cast<char>(high * 16 + low));
  }
  return bytes;
}

std::string_view FirstColumns(std::string_view text, std::size_t columns) {
  std::size_t size = 0;
  while (size < text.size() && columns-- > 0) {
    size += std::max<std::size_t>(Utf8Length(text.substr(size)), 1);
  }
  return text.substr(0, size);
}

std::string ForTerminal(std::string_view lines) {
  std::string out;
  out.reserve(lines.size());
  while (!lines.empty()) {
    const bool stays = lines[0] == '\n' || lines[0] == '\t';
    const std::size_t length = stays ? 1 : ShownUtf8Length(lines);
    if (length > 0) {
      out += lines.substr(0, length);
    } else {
      out += "\\x" + HexEncode(lines.substr(0, 1));
    }
    lines.remove_prefix(std::max<std::size_t>(length, 1));
  }
  return out;
}

}  // namespace beachdb
