#include "tools/beach/export_rdb_checks.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "rdb_keys/write_value.h"
#include "tools/cli/exit_code.h"
#include "types/transfer/contents.h"

namespace beachdb::tools {

Status RdbExportChecks::AddOwnData(std::string_view finding, std::string_view remedy) {
  if (named_) return consent_.Ask(finding, remedy);
  Say("beach", fmt::format("note: {}", finding));
  return OkStatus();
}

Status RdbExportChecks::CheckType(rdb::ValueType type, std::uint64_t database,
                                  std::string_view key) {
  if (type == rdb::ValueType::kJson && !std::exchange(has_json_, true))
    Say("beach", "note: the file has JSON documents, so a server needs the JSON module to load it");
  if (type != rdb::ValueType::kBloom || std::exchange(has_bloom_, true)) return OkStatus();
  return AddOwnData(fmt::format("only BeachDB loads this file, because Bloom filters such as '{}' "
                                "in database {} have its own bit layout",
                                EscapeBytes(key), database),
                    "delete all filters and export again");
}

Status RdbExportChecks::AddIndex() {
  if (std::exchange(has_index_, true)) return OkStatus();
  return AddOwnData(
      "only BeachDB reads the definitions of the search indexes in this file, so Redis or Valkey "
      "needs FT.CREATE again",
      "omit --for if the file is for BeachDB");
}

// No encoding of these lengths suits all servers (see docs/internals/formats/rdb.md).
Result<bool> RdbExportChecks::CheckStreamRow(std::uint64_t database, std::string_view key,
                                             types::Row row) {
  if (row[0] != "entry") return true;
  const auto found = std::ranges::find_if(row, [](std::string_view text) {
    return text.size() == 16'378 || text.size() == 2'097'146 || text.size() == 268'435'450;
  });
  if (found == row.end()) return true;
  RETURN_IF_ERROR(consent_.Ask(
      fmt::format("the entry {} of the stream '{}' in database {} has a string of exactly {} "
                  "bytes, which makes servers before Redis 8.8 and Valkey 9.1 abort",
                  row[1], EscapeBytes(key), database, found->size()),
      "delete all such entries and export again"));
  return false;
}

Status RdbExportChecks::AddSimplifiedStream(std::uint64_t database, std::string_view key) {
  return consent_.Ask(
      fmt::format("Valkey has neither XADD IDMP nor XNACK, so the stream '{}' in database {} "
                  "loses its record of idempotent IDs, and its released entries go to a consumer "
                  "with an empty name",
                  EscapeBytes(key), database),
      "export for Redis 8.8");
}

Status RdbExportChecks::CheckCollection(std::uint64_t database, std::string_view key,
                                        const types::Collection& collection) {
  RETURN_IF_ERROR(CheckType(rdb_keys::ValueTypeOf(collection.metadata.type), database, key));
  if (collection.metadata.type != types::Type::kStream) return OkStatus();
  if (rdb_keys::IsSimplifiedFor(collection, product()))
    RETURN_IF_ERROR(AddSimplifiedStream(database, key));
  return types::VisitContents(collection,
                              [&](types::Row row) { return CheckStreamRow(database, key, row); });
}

Status RdbExportChecks::AddReservedKey(std::string_view key) {
  return consent_.Ask("'" + EscapeBytes(key) +
                          R"(' and any other keys that start with \xff\xff are not exported, )"
                          "because they belong to no database of a server",
                      "use --format batches");
}

}  // namespace beachdb::tools
