// Bytes for people: keys in messages, sizes, durations.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace beachdb {

// UTF-8 text as it is; of the rest, and of what would not be seen (utf8.h), each byte as \xNN. A
// backslash is doubled where it could be read as the beginning of one of those. Cut to `limit`
// bytes, behind a whole character, with "...".
std::string EscapeBytes(std::string_view bytes, std::size_t limit = 64);
// "0a1bff"
std::string HexEncode(std::string_view bytes);
// "1.5 MiB"
std::string FormatBytes(std::uint64_t bytes);

}  // namespace beachdb
