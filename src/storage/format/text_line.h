// Encodes and decodes a one-line text file that ends in its own checksum. CURRENT and IDENTITY use
// this format, so that people and scripts can read them with ordinary tools.
//
//   <words> <8 lower-case hex digits: CRC-32C of the words>\n
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb {

inline constexpr std::size_t kTextLineSizeMax = 256;  // in bytes, including the newline

// Returns `words` followed by its checksum and a newline.
// REQUIRES: `words` contains no newline, and the result fits in kTextLineSizeMax bytes.
std::string EncodeTextLine(std::string_view words);
// Decodes a file that EncodeTextLine produced, and returns the text before the checksum. Returns
// kCorruption if `contents` is too long, is not exactly one line, or fails its checksum. `what` is
// the file's name, and is used as the prefix of the error message.
Result<std::string> DecodeTextLine(std::string_view contents, std::string_view what);

// Returns whether `contents` could have been left by a crash while BeachDB was writing a file that
// starts with the text `label`. Only the first label.size() bytes of `contents` are examined. The
// result is true if those bytes are a prefix of `label` (possibly an empty one), or if they are all
// zero.
bool MayBeginWith(std::string_view contents, std::string_view label);

}  // namespace beachdb
