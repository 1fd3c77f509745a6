// Formats collections for get, scan and diff.
#pragma once

#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "tools/beach/commands.h"
#include "types/collection.h"

namespace beachdb::tools {

// Prints all of a collection: in text, a summary and then one line for each row; in JSON, one
// object.
Status PrintCollection(const Common& common, const types::Collection& collection, Console& console);
// Returns one line of bounded length with the key, a summary and the first elements. Returns
// kInvalidArgument for the formats that hold only strings.
Result<std::string> CollectionPreview(ScanFormat format, const types::Collection& collection);
// Returns the error for a collection that the named format cannot hold.
Error FormatHoldsOnlyStrings(std::string_view format, std::string_view key, types::Type type);

}  // namespace beachdb::tools
