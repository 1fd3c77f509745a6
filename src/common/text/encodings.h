// Decodes hex, and formats arbitrary bytes for display.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/strings.h"

namespace beachdb {

// Decodes hex digits with an optional "0x" prefix. Returns nullopt if the number of digits is odd
// or a character is not a hex digit.
std::optional<std::string> HexDecode(std::string_view text);

// Returns `lines` in a form that is safe to print to a terminal. Control characters and invalid
// UTF-8 are written as \xNN. Newlines, tabs and printable text are kept.
std::string ForTerminal(std::string_view lines);

// Returns the first `columns` UTF-8 characters of `text`.
std::string_view FirstColumns(std::string_view text, std::size_t columns);

// Returns `bytes` escaped for display by EscapeBytes, without truncation.
inline std::string Readable(std::string_view bytes) { return EscapeBytes(bytes, bytes.size()); }

}  // namespace beachdb
