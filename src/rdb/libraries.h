// Reads libraries of functions. A file and the payload of FUNCTION DUMP encode them alike.
//
//   payload = library*, version (2 bytes), checksum (8 bytes)
//   library = 0xf5, string (its text)
#pragma once

#include <string_view>

#include "beachdb/result.h"
#include "rdb/input.h"
#include "rdb/read_options.h"

namespace beachdb::rdb {

// Passes a library to ReadOptions::on_library. It expects the input just after the opcode.
Status ReadLibrary(Input& input);
// Passes each library of a payload to ReadOptions::on_library. Returns kInvalidArgument if the
// checksum is wrong or the payload holds anything else, and otherwise the errors of Reader.
Status ReadLibraryPayload(std::string_view payload, ReadOptions options);

}  // namespace beachdb::rdb
