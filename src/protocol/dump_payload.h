// Encodes and decodes the payload of DUMP and RESTORE. The format is the one that Redis and Valkey
// use for strings, so keys can be migrated in both directions.
//
//   size  field     content
//      1  type      0, which means a string
//      n  string    a length and the bytes, an integer of 1, 2 or 4 bytes, or LZF-compressed data
//      2  version   the RDB version, little-endian; all versions encode strings in the same way
//      8  checksum  the CRC-64 (Jones) of all preceding bytes
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb::protocol {

std::string EncodeDump(std::string_view value);
// Returns the value in a payload. Returns kInvalidArgument if the payload is corrupt, holds a type
// other than string, or decompresses to more than `bytes_max` bytes.
Result<std::string> DecodeDump(std::string_view payload, std::size_t bytes_max);
// Returns an upper bound of the memory that DecodeDump allocates for this payload.
std::size_t DumpValueBytesMax(std::string_view payload);

}  // namespace beachdb::protocol
