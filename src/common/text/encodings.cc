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

std::string FromWindows1252(std::string_view bytes) {
  // The Unicode code points of the Windows-1252 bytes 0x80 to 0x9f. For every other byte, the code
  // point equals the byte's value.
  constexpr unsigned kPoints[] = {0x20ac, 0x0081, 0x201a, 0x0192, 0x201e, 0x2026, 0x2020, 0x2021,
                                  0x02c6, 0x2030, 0x0160, 0x2039, 0x0152, 0x008d, 0x017d, 0x008f,
                                  0x0090, 0x2018, 0x2019, 0x201c, 0x201d, 0x2022, 0x2013, 0x2014,
                                  0x02dc, 0x2122, 0x0161, 0x203a, 0x0153, 0x009d, 0x017e, 0x0178};
  std::string text;
  for (const char c : bytes) {
    unsigned point = static_cast<unsigned char>(c);
    if (point < 0x80) {
      text += c;
      continue;
    }
    if (point < 0xa0) point = kPoints[point - 0x80];
    if (point < 0x800) {
      text += static_cast<char>(0xc0 | point >> 6);
    } else {
      text += static_cast<char>(0xe0 | point >> 12);
      text += static_cast<char>(0x80 | (point >> 6 & 0x3f));
    }
    text += static_cast<char>(0x80 | (point & 0x3f));
  }
  return text;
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
