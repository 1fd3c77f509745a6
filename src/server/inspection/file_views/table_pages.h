// Describes a table file in the JSON of docs/internals/http-inspector.md, one page at a time.
//
// The functions convert the lines of DumpTable (sstable/table_dump.h), and pass on the names of
// properties, parts and entry kinds without interpreting them. Each call reads the table's index
// and filter, and only the data blocks that its page shows.
//
// Errors: a function fails only if the file cannot be read, or with kInvalidArgument if the table
// has no such block or part.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/json_object.h"
#include "beachdb/result.h"
#include "io/file_system.h"

namespace beachdb {

// Selects up to `limit` items, beginning with the item that has the index `first`.
struct PageRange {
  std::uint64_t first = 0;
  std::uint64_t limit = 0;
};

// Adds the fields "origin", "properties", "parts" and "problems" to `json`.
Status AddTableSummary(File& file, JsonObject& json);
// Returns the reply of the route `blocks`.
Result<std::string> TableBlocksJson(File& file, PageRange range);
// Returns the reply of the route `entries`. `block` is an index or "ranges".
Result<std::string> TableEntriesJson(File& file, std::string_view block, PageRange range);
// Returns the reply of the route `bytes`. `part` is the index of a data block or the name of a
// part.
Result<std::string> TableBytesJson(File& file, std::string_view part, PageRange range);

}  // namespace beachdb
