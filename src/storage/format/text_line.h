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
// Returns the text before the checksum. Returns kCorruption if `contents` is too long, is not
// exactly one line, or fails its checksum. The error message starts with the file name `what`.
Result<std::string> DecodeTextLine(std::string_view contents, std::string_view what);

// Returns whether `contents` could remain after a crash while writing a file that starts with
// `label`. This is true if `contents` is empty, matches `label` as far as both extend, or has only
// zeros in that part.
bool MayBeginWith(std::string_view contents, std::string_view label);

}  // namespace beachdb
