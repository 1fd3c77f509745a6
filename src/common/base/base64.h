// Encodes and decodes base64 with padding, as specified in RFC 4648.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace beachdb {

std::string Base64Encode(std::string_view bytes);
// Returns the decoded bytes, or nullopt if `text` has an invalid length, character or padding, or
// if its unused bits are not zero. Each byte string therefore has exactly one accepted encoding.
std::optional<std::string> Base64Decode(std::string_view text);

}  // namespace beachdb
