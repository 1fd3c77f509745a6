// What the commands that print records have in common: which ones, and how each becomes a line.
#pragma once

#include <string>

#include "beachdb/db.h"
#include "beachdb/result.h"
#include "tools/beach/commands.h"
#include "tools/beach/database_use.h"

namespace beachdb::tools {

// The bounds that a scan's arguments give. `bytes` holds them, and must outlive the options.
struct Bounds {
  std::string from;
  std::string to;
  std::string prefix;
};
Result<IteratorOptions> OptionsOf(const Common& common, const ScanArguments& arguments,
                                  Bounds& bytes);

// Without a line feed at the end. kInvalidArgument: CSV, and the record is no text.
Result<std::string> ToLine(ScanFormat format, const Records& at);

}  // namespace beachdb::tools
