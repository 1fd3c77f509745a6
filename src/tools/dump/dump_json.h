// Converts a dump line (format/dump_line.h) to the flat JSON object that --json prints:
//
//   {"line":"put","seqno":1001,"key":"conch","value":"spiral"}
//
// A key or value that is not UTF-8 is printed as base64, in a field whose name ends in "_base64". A
// key or value that is longer than --limit is truncated, and an extra field "NAME_bytes" gives its
// full length.
#pragma once

#include <cstddef>
#include <string>

#include "format/dump_line.h"

namespace beachdb::tools {

std::string ToJson(const DumpLine& line, std::size_t bytes_limit);

}  // namespace beachdb::tools
