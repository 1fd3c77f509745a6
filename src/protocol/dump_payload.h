// What DUMP gives and RESTORE takes: a string as Redis and Valkey serialise it, so that keys can be
// moved either way.
//
//   size  field
//      1  type       0: a string
//      n  string     a length and bytes, a number of 1, 2 or 4 bytes, or LZF
//      2  version    of the format RDB, little-endian; strings are the same in all
//      8  checksum   CRC-64 (Jones) of all before it
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb::protocol {

std::string EncodeDump(std::string_view value);
// kInvalidArgument: damaged, no string, or one that expands to more than `bytes_max`.
Result<std::string> DecodeDump(std::string_view payload, std::size_t bytes_max);
// Returns an upper bound of the memory that DecodeDump allocates for this payload.
std::size_t DumpValueBytesMax(std::string_view payload);

}  // namespace beachdb::protocol
