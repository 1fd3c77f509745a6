// Recognizes the records that beachd keeps for itself under the prefix \xff\xff (see
// service/keyspace.h). A program that embeds the library may use that prefix for its own keys, so a
// range counts as the server's only if the database also has the record that belongs with it.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "types/records.h"

namespace beachdb::tools {

inline constexpr std::string_view kServerPrefix = "\xff\xff";
inline constexpr std::string_view kScriptTextPrefix = "\xff\xffst";

// The keys in [from, to).
struct ServerRange {
  std::string from;
  std::string to;
};

// Returns the ranges that hold the bodies of collections, their ID counter, the expiry index,
// the stored options, the staged values, the receipts and the search indexes.
Result<std::vector<ServerRange>> FindServerRanges(types::Records& records);
// Returns whether the key has the form of a record of the script store, or of a library's text.
bool IsScriptRecord(std::string_view key);

}  // namespace beachdb::tools
