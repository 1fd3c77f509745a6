// The inner loops of parsing and skipping.
#pragma once

#include "base/find_byte.h"

namespace beachdb::json {

inline const char* FindQuoteOrEscape(const char* at, const char* end) {
  return FindByte(at, end, [](auto c) { return (c == '"') | (c == '\\'); });
}

// Also finds control characters, and the bytes beyond ASCII, which are negative.
inline const char* FindUnusualInString(const char* at, const char* end) {
  return FindByte(at, end, [](auto c) { return (c == '"') | (c == '\\') | (c < ' '); });
}

inline const char* FindEndOfDigits(const char* at, const char* end) {
  return FindByte(at, end, [](auto c) { return (c < '0') | (c > '9'); });
}

// A square bracket differs from its curly counterpart only in the bit 0x20.
inline const char* FindEndOfScalar(const char* at, const char* end) {
  return FindByte(at, end, [](auto c) { return (c == ',') | ((c | 0x20) == '}'); });
}

}  // namespace beachdb::json
