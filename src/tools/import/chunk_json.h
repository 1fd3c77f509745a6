// Converts between a chunk of a collection (types/transfer/chunk.h) and one line of JSON:
//
//   {"key":"shells","type":"hash","part":0,"more":true,"elements":[["conch","spiral"]]}
//
// A row of one string is written without brackets. Bytes that are not UTF-8 are written as
// {"base64":"/w=="}. The fields "part", "more" and "expires_at_ms" are omitted if they are 0 or
// false.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "text/record_text.h"
#include "types/transfer/chunk.h"

namespace beachdb::tools {

std::string RowAsJson(types::Row row);
// Returns the line without a trailing newline.
Result<std::string> ToChunkLine(std::string_view key, const types::Chunk& chunk,
                                std::uint64_t expires_at_ms);
// Returns a record whose value is the encoded chunk, or kInvalidArgument. Chunk::Decode still has
// to check the rows.
Result<TextRecord> ParseChunkLine(std::string_view line);

}  // namespace beachdb::tools
