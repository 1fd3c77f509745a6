// Validates and decodes UTF-8, and decides which characters are safe to print.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace beachdb {

// Returns the length in bytes of the UTF-8 character at the start of `bytes`, or 0 if the character
// is malformed (Unicode, table 3-7). Overlong forms, surrogates and code points above U+10FFFF
// count as malformed. REQUIRES: !bytes.empty().
std::size_t Utf8Length(std::string_view bytes);
// Returns whether all of `bytes` is well-formed UTF-8.
bool IsUtf8(std::string_view bytes);
// Returns the code point of `character`. REQUIRES: `character` is exactly one well-formed sequence.
std::uint32_t CodePointOf(std::string_view character);

// Works like Utf8Length, but also returns 0 for characters that are unsafe to print. These are
// control characters, line separators, byte order marks and bidirectional formatting characters.
// They are unsafe because a terminal interprets them, or because they invisibly affect the
// surrounding text.
std::size_t ShownUtf8Length(std::string_view bytes);

}  // namespace beachdb
