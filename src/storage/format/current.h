// Encodes and decodes the CURRENT file, which holds the name of the live MANIFEST.
// docs/internals/formats/current.md specifies the format.
//
//   MANIFEST-000009 <8 hex digits: CRC-32C of the name>\n
//
// The engine replaces the file by writing CURRENT.tmp, syncing it, renaming it to CURRENT and
// syncing the directory. After a crash, the file therefore holds either the old line or the new
// one.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb {

std::string EncodeCurrent(std::uint64_t manifest_number);
// Returns the file number of the MANIFEST that the CURRENT file names. If `contents` is malformed,
// returns kCorruption with a message that shows the expected and the actual contents.
Result<std::uint64_t> DecodeCurrent(std::string_view contents);

}  // namespace beachdb
