// Formats collections for get, scan and diff.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "tools/beach/commands.h"
#include "tools/beach/records.h"
#include "types/collection.h"
#include "types/transfer/chunk.h"

namespace beachdb::tools {

// A collection without the fields that have expired.
struct ShownCollection {
  // Returns the current collection of `at`, which is valid until its next move. With a `now_ms` of
  // 0, nothing has expired. REQUIRES: at.is_collection().
  static Result<ShownCollection> Open(const Records& at, std::uint64_t now_ms);
  Status VisitRows(const types::RowVisitor& visit) const;
  // A hash whose fields have all expired does not exist.
  bool exists() const { return count > 0 || stored.metadata.type != types::Type::kHash; }

  types::Collection stored;
  std::uint64_t count = 0;
  std::uint64_t expired_until_ms = 0;  // is 0 if no field has expired
};

// Prints all of a collection: in text, a summary and then one line for each row; in JSON, one
// object.
Status PrintCollection(const Common& common, const ShownCollection& shown, Console& console);
// Returns one line of bounded length with the key, a summary and the first elements. Returns
// kInvalidArgument for the formats that hold only strings.
Result<std::string> CollectionPreview(ScanFormat format, const ShownCollection& shown);
// Returns the error for a collection that the named format cannot hold.
Error FormatHoldsOnlyStrings(std::string_view format, std::string_view key, types::Type type);

}  // namespace beachdb::tools
