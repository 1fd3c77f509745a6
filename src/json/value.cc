#include "json/value.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cstdlib>
#include <utility>

#include <fmt/format.h>

#include "base/parse_number.h"
#include "json/byte_search.h"

namespace beachdb::json {
namespace {

// The characters that have an escape of one letter, and those letters.
constexpr std::string_view kShortEscaped = "\"\\\b\f\n\r\t";
constexpr std::string_view kShortEscapes = "\"\\bfnrt";

// Returns the end of the string whose opening quote is at `at`.
const char* EndOfString(const char* at, const char* end) {
  for (++at;; at += 2) {
    at = FindQuoteOrEscape(at, end);
    if (end - at < 2) return end;
    if (*at == '"') return at + 1;
  }
}

// Finds the brackets outside strings in consecutive blocks of text, without a branch for each
// string (Langdale and Lemire 2019).
class BracketFinder {
 public:
  // Returns one bit for each of the kBlockBytes bytes at `block`.
  std::uint64_t Next(const char* block) {
    std::uint64_t escaped = std::exchange(starts_escaped_, 0);
    std::uint64_t escapes = HitsInBlock(block, [](auto c) { return c == '\\'; }) & ~escaped;
    while (escapes != 0) {
      const std::uint64_t escape = escapes & -escapes;
      escaped |= escape << 1;
      starts_escaped_ = escape >> (kBlockBytes - 1);
      escapes &= ~(escape | escaped);
    }
    // A byte is inside a string if an odd number of quotes precede it.
    std::uint64_t inside = HitsInBlock(block, [](auto c) { return c == '"'; }) & ~escaped;
    for (int shift = 1; shift < kBlockBytes; shift *= 2) inside ^= inside << shift;
    inside ^= -starts_inside_;
    starts_inside_ = inside >> (kBlockBytes - 1);
    return ~inside &
           HitsInBlock(block, [](auto c) { return ((c | 0x20) == '{') | ((c | 0x20) == '}'); });
  }

 private:
  // These are 0 or 1, and describe the first byte of the next block.
  std::uint64_t starts_escaped_ = 0;
  std::uint64_t starts_inside_ = 0;
};

// Returns the end of the array or object at `at`, and raises `deepest` to its depth.
const char* EndOfContainer(const char* at, const char* end, std::size_t& deepest) {
  BracketFinder finder;
  char padded[kBlockBytes];
  for (std::size_t depth = 0;; at += kBlockBytes) {
    const bool is_last = end - at < kBlockBytes;
    if (is_last) std::fill(std::copy(at, end, padded), std::end(padded), ' ');
    for (std::uint64_t hits = finder.Next(is_last ? padded : at); hits != 0; hits &= hits - 1) {
      const char* const bracket = at + std::countr_zero(hits);
      depth = (*bracket | 0x20) == '{' ? depth + 1 : depth - 1;
      deepest = std::max(deepest, depth);
      if (depth == 0) return bracket + 1;
    }
    if (is_last) return end;
  }
}

}  // namespace

Kind KindOf(std::string_view text) {
  switch (text.empty() ? 'n' : text.front()) {
    case 'n':
      return Kind::kNull;
    case 't':
    case 'f':
      return Kind::kBoolean;
    case '"':
      return Kind::kString;
    case '[':
      return Kind::kArray;
    case '{':
      return Kind::kObject;
    default:
      return Kind::kNumber;
  }
}

std::string_view TypeName(std::string_view value) {
  constexpr std::string_view kNames[] = {"null", "boolean", "number", "string", "array", "object"};
  return ToInteger(value) ? "integer" : kNames[static_cast<std::size_t>(KindOf(value))];
}

std::string_view FirstValue(std::string_view text) {
  const char* const at = text.data();
  const char* const end = at + text.size();
  if (text.starts_with('"')) return {at, EndOfString(at, end)};
  std::size_t depth = 0;
  return {at, IsContainer(text) ? EndOfContainer(at, end, depth) : FindEndOfScalar(at, end)};
}

std::size_t DepthOf(std::string_view value) {
  std::size_t depth = 0;
  if (IsContainer(value)) EndOfContainer(value.data(), value.data() + value.size(), depth);
  return depth;
}

Items& Items::operator++() {
  item_ = {};
  if (rest_.empty() || (rest_.front() | 0x20) == '}') return *this;
  rest_.remove_prefix(1);
  if (has_names_) {
    item_.name = FirstValue(rest_);
    if (item_.name.empty()) return *this;
    rest_.remove_prefix(std::min(item_.name.size() + 1, rest_.size()));
  }
  item_.value = FirstValue(rest_);
  rest_.remove_prefix(item_.value.size());
  return *this;
}

std::size_t CountItems(std::string_view container) {
  std::size_t count = 0;
  for (Items items(container); items != Items::end(); ++items) ++count;
  return count;
}

std::string Unquote(std::string_view string) {
  constexpr std::size_t kLongEscapeSize = 6;  // as in \u001f
  std::string bytes;
  if (string.size() < 2) return bytes;
  std::string_view rest = string.substr(1, string.size() - 2);
  bytes.reserve(rest.size());
  for (;;) {
    const std::size_t escape = rest.find('\\');
    bytes.append(rest.substr(0, escape));
    if (escape == std::string_view::npos || escape + 1 == rest.size()) return bytes;
    rest.remove_prefix(escape);
    if (const std::size_t letter = kShortEscapes.find(rest[1]); letter != std::string_view::npos) {
      bytes += kShortEscaped[letter];
      rest.remove_prefix(2);
    } else {
      const std::size_t size = std::min(kLongEscapeSize, rest.size());
      unsigned char control = 0;
      std::from_chars(rest.data() + 2, rest.data() + size, control, 16);
      bytes += static_cast<char>(control);
      rest.remove_prefix(size);
    }
  }
}

void AppendEscaped(std::string& out, char byte) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  const auto code = static_cast<unsigned char>(byte);
  if (code >= ' ' && byte != '"' && byte != '\\') {
    out += byte;
  } else if (const std::size_t at = kShortEscaped.find(byte); at != std::string_view::npos) {
    out += {'\\', kShortEscapes[at]};
  } else {
    out += {'\\', 'u', '0', '0', kDigits[code / 16], kDigits[code % 16]};
  }
}

std::string Quote(std::string_view bytes) {
  std::string string = "\"";
  for (const char byte : bytes) AppendEscaped(string, byte);
  string += '"';
  return string;
}

double ToDouble(std::string_view number) {
  double result = 0;
  if (std::from_chars(number.data(), number.data() + number.size(), result).ec == std::errc())
    return result;
  // Unlike from_chars, strtod tells an overflow from an underflow.
  return std::strtod(std::string(number).c_str(), nullptr);
}

std::optional<std::int64_t> ToInteger(std::string_view value) {
  return ParseNumber<std::int64_t>(value);
}

std::string FromDouble(double number) {
  std::string text = fmt::format("{}", number);
  const std::size_t exponent = text.find('e');
  if (exponent == std::string::npos)
    return text.find('.') == std::string::npos ? text + ".0" : text;
  // Redis writes 1e20 and 1e-7, where fmt writes 1e+20 and 1e-07.
  const std::size_t padding = exponent + (text[exponent + 1] == '-' ? 2 : 1);
  return text.erase(padding, text.find_first_not_of("+0", padding) - padding);
}

}  // namespace beachdb::json
