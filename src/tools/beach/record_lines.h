// Helpers that scan, count and diff share to select records and to format them as lines.
#pragma once

#include <cstdint>
#include <string>

#include "beachdb/db.h"
#include "beachdb/result.h"
#include "tools/beach/commands.h"
#include "tools/beach/database_use.h"

namespace beachdb::tools {

// Owns the decoded key bounds of a scan. OptionsOf returns IteratorOptions that point into this
// object, so the object must outlive those options.
struct Bounds {
  std::string from;
  std::string to;
  std::string prefix;
};
Result<IteratorOptions> OptionsOf(const Common& common, const ScanArguments& arguments,
                                  Bounds& bytes);

// Formats the current record as one line of output, without a trailing newline. Fails with
// kInvalidArgument if the format is CSV and the record contains binary data, or if the format
// cannot show a collection. It omits the fields of a hash that have expired at `now_ms`, and fails
// with kConflict if none remains.
Result<std::string> ToLine(ScanFormat format, const Records& at, std::uint64_t now_ms);

}  // namespace beachdb::tools
