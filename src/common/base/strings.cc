#include "base/strings.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/utf8.h"

namespace beachdb {

namespace {
constexpr char kHexDigits[] = "0123456789abcdef";
}  // namespace

std::string EscapeBytes(std::string_view bytes, std::size_t limit) {
  std::string out;
  // True if `out` ends in a literal backslash. If a backslash or an 'x' is appended next, the
  // backslash in `out` is doubled first. Otherwise that backslash would look like the start of an
  // escape sequence.
  bool after_backslash = false;
  const auto add = [&](std::string_view piece) {
    if (after_backslash && (piece[0] == '\\' || piece[0] == 'x')) out += '\\';
    after_backslash = piece == "\\";
    out += piece;
  };
  std::size_t at = 0;
  while (at < bytes.size() && at < limit) {
    const std::size_t length = ShownUtf8Length(bytes.substr(at));
    if (at + length > limit) break;
    if (length > 0) {
      add(bytes.substr(at, length));
    } else {
      const auto byte = static_cast<unsigned char>(bytes[at]);
      const char escape[] = {'\\', 'x', kHexDigits[byte >> 4], kHexDigits[byte & 15]};
      add({escape, sizeof escape});
    }
    at += std::max<std::size_t>(length, 1);
  }
  if (at < bytes.size()) out += "...";
  return out;
}

std::string HexEncode(std::string_view bytes) {
  std::string out;
  out.reserve(2 * bytes.size());
  for (const char c : bytes) {
    const auto byte = static_cast<unsigned char>(c);
    out += kHexDigits[byte >> 4];
    out += kHexDigits[byte & 15];
  }
  return out;
}

std::string FormatBytes(std::uint64_t bytes) {
  constexpr const char* kUnits[] = {"KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
  if (bytes < 1024) return fmt::format("{} B", bytes);
  auto scaled = static_cast<double>(bytes) / 1024;
  std::size_t unit = 0;
  // Switch to the next unit slightly below 1024, because 1023.95 would print as "1024.0".
  while (scaled >= 1023.95 && unit + 1 < std::size(kUnits)) {
    scaled /= 1024;
    ++unit;
  }
  return fmt::format("{:.1f} {}", scaled, kUnits[unit]);
}

}  // namespace beachdb
