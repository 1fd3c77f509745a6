// Bytes as hex digits, and bytes that people are to read.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/strings.h"

namespace beachdb {

// With or without "0x" in front. nullopt: an odd number of digits, or something that is none.
std::optional<std::string> HexDecode(std::string_view text);

// Converts Windows-1252 to UTF-8. Each of its five unassigned bytes becomes the code point of the
// same number.
std::string FromWindows1252(std::string_view bytes);

// Lines that may hold anything, fit for a terminal: what it would obey, and what is no text, as
// \xNN; line feeds, tabs and all other text stay.
std::string ForTerminal(std::string_view lines);

// As much of the text as has that many characters.
std::string_view FirstColumns(std::string_view text, std::size_t columns);

// For people, whole: text as it is, the rest as \xNN (EscapeBytes).
inline std::string Readable(std::string_view bytes) { return EscapeBytes(bytes, bytes.size()); }

}  // namespace beachdb
