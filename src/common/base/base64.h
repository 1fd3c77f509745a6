// Base64 as RFC 4648 has it, padded: bytes as text that survives everywhere.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace beachdb {

std::string Base64Encode(std::string_view bytes);
// nullopt: wrong length, alphabet or padding, or bits set that no byte uses. So that every byte
// string has one text, and every text at most one byte string.
std::optional<std::string> Base64Decode(std::string_view text);

}  // namespace beachdb
