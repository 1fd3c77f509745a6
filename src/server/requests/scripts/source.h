// Names a script's text by its SHA-1 digest, and parses its optional first line "#!lua flags=...".
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb::scripts {

inline constexpr std::size_t kSourceBytesMax = 1u << 20;

// A SHA-1 digest as 40 hexadecimal digits in lower case.
struct Digest {
  static Digest Of(std::string_view bytes);
  // Accepts digits in either case. Returns nullopt if `text` is not a digest.
  static std::optional<Digest> Parse(std::string_view text);

  std::string_view view() const { return {digits.data(), digits.size()}; }
  friend bool operator<(const Digest& a, const Digest& b) { return a.view() < b.view(); }

  std::array<char, 40> digits = {};
};

// Says whether a script has declared that it writes.
enum class Writes : std::uint8_t { kUndeclared, kYes, kNo };

struct Source {
  std::string_view code;  // The shebang is removed, but its line break is kept.
  Writes writes = Writes::kUndeclared;
};
// Returns kNotSupported if the text is too long.
Status CheckSourceSize(std::string_view text);
// Returns kNotSupported if the text is too long, and kInvalidArgument if it is bytecode or has an
// invalid shebang.
Result<Source> ParseSource(std::string_view text);

}  // namespace beachdb::scripts
