// The records of the libraries of functions. See docs/internals/formats/collections.md.
//
//   Key, after \xff\xff l   Value
//   c <library>             the library's text
//   i ...                   an index of the functions (see commands/scripts/library_store.h)
//
// Only Lua can tell which functions a text has. A tool that writes a text therefore deletes the
// index, and the server builds it again.
#pragma once

#include <functional>
#include <string_view>

#include "beachdb/result.h"
#include "rdb/writer.h"
#include "types/records.h"

namespace beachdb::rdb_keys {

inline constexpr std::string_view kLibraryTextPrefix = "\xff\xfflc",
                                  kLibraryTextsEnd = "\xff\xffld";
inline constexpr std::string_view kLibraryIndexBegin = "\xff\xffli",
                                  kLibraryIndexEnd = "\xff\xfflj";

// The parts of a library's text, which starts with a line such as "#!lua name=shells".
struct LibraryText {
  std::string_view name;
  std::string_view code;  // starts with the line break that ends the first line
};
// Returns kInvalidArgument if the first line is invalid.
Result<LibraryText> ParseLibraryText(std::string_view text);
// Returns whether the key has the form of the key of a library's text.
bool IsLibraryTextKey(std::string_view key);

// Calls `visit` with the text of each stored library.
Status VisitLibraries(types::Records& records,
                      const std::function<Status(std::string_view)>& visit);
// Writes all stored libraries, for a file or for the payload of FUNCTION DUMP.
Status WriteLibraries(types::Records& records, rdb::Writer& writer);

}  // namespace beachdb::rdb_keys
