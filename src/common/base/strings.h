// Formats byte strings and sizes for messages.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace beachdb {

// Returns a printable form of `bytes`. Printable UTF-8 is kept, and each byte of an invalid
// sequence or an unprintable character (see utf8.h) is written as \xNN. A backslash is doubled
// where it could be mistaken for the start of an escape. Input longer than `limit` bytes is
// truncated at a character boundary and followed by "...".
std::string EscapeBytes(std::string_view bytes, std::size_t limit = 64);
// Returns `bytes` as lower-case hex digits, such as "0a1bff".
std::string HexEncode(std::string_view bytes);
// Returns a size with a binary unit, such as "1.5 MiB".
std::string FormatBytes(std::uint64_t bytes);

}  // namespace beachdb
