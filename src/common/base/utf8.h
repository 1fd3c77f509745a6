// UTF-8: where a character ends, and whether people can see it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace beachdb {

// Bytes of the character that begins `bytes`; 0: none does. Well-formed sequences alone (Unicode,
// table 3-7): no overlong forms, no surrogates, nothing above U+10FFFF. REQUIRES: !bytes.empty().
std::size_t Utf8Length(std::string_view bytes);
// All of it is such characters.
bool IsUtf8(std::string_view bytes);
// The number of a character. REQUIRES: one well-formed sequence.
std::uint32_t CodePointOf(std::string_view character);

// The same, but 0 for what a terminal obeys instead of showing it, and for what is invisible and
// changes how the rest looks: control characters, line separators, byte order marks, and the marks
// that turn the direction of the text around.
std::size_t ShownUtf8Length(std::string_view bytes);

}  // namespace beachdb
