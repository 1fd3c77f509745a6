#include "base/utf8.h"

#include <cstring>

namespace beachdb {
namespace {

std::uint32_t CodeUnit(char c) { return static_cast<unsigned char>(c); }

bool IsShown(std::uint32_t point) {
  const auto within = [point](std::uint32_t first, std::uint32_t last) {
    return point >= first && point <= last;
  };
  return !(within(0, 0x1f) || within(0x7f, 0x9f) || within(0x2028, 0x202e) ||
           within(0x2066, 0x2069) || point == 0xfeff || (point & 0xfffe) == 0xfffe);
}

}  // namespace

std::size_t Utf8Length(std::string_view bytes) {
  const std::uint32_t first = CodeUnit(bytes[0]);
  if (first < 0x80) return 1;
  std::size_t length = 0;
  // The second byte must be in [low, high]. Some first bytes narrow this range, to exclude overlong
  // forms, surrogates and code points above U+10FFFF.
  std::uint32_t low = 0x80;
  std::uint32_t high = 0xbf;
  if (first >= 0xc2 && first <= 0xdf) {
    length = 2;
  } else if (first >= 0xe0 && first <= 0xef) {
    length = 3;
    if (first == 0xe0) low = 0xa0;
    if (first == 0xed) high = 0x9f;
  } else if (first >= 0xf0 && first <= 0xf4) {
    length = 4;
    if (first == 0xf0) low = 0x90;
    if (first == 0xf4) high = 0x8f;
  } else {
    return 0;
  }
  if (bytes.size() < length || CodeUnit(bytes[1]) < low || CodeUnit(bytes[1]) > high) return 0;
  for (std::size_t i = 2; i < length; ++i) {
    if ((CodeUnit(bytes[i]) & 0xc0) != 0x80) return 0;
  }
  return length;
}

bool IsUtf8(std::string_view bytes) {
  // Most text is ASCII, which is skipped eight bytes at a time.
  for (std::uint64_t word = 0; bytes.size() >= sizeof word; bytes.remove_prefix(sizeof word)) {
    std::memcpy(&word, bytes.data(), sizeof word);
    if ((word & 0x8080808080808080) != 0) break;
  }
  while (!bytes.empty()) {
    const std::size_t length = Utf8Length(bytes);
    if (length == 0) return false;
    bytes.remove_prefix(length);
  }
  return true;
}

std::uint32_t CodePointOf(std::string_view character) {
  const std::size_t length = character.size();
  if (length == 1) return CodeUnit(character[0]);
  std::uint32_t point = CodeUnit(character[0]) & (0xffu >> (length + 1));
  for (const char c : character.substr(1)) point = point << 6 | (CodeUnit(c) & 0x3f);
  return point;
}

std::size_t ShownUtf8Length(std::string_view bytes) {
  const std::size_t length = Utf8Length(bytes);
  return length > 0 && IsShown(CodePointOf(bytes.substr(0, length))) ? length : 0;
}

}  // namespace beachdb
