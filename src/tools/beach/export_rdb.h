// Writes all 16 logical databases of a directory or a server as an RDB file for Redis.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "rdb/format.h"
#include "rdb/reader.h"
#include "rdb/writer.h"
#include "tools/beach/commands.h"
#include "tools/beach/database_use.h"
#include "tools/cli/consent.h"
#include "tools/cli/progress.h"
#include "types/collection.h"
#include "types/transfer/chunk.h"

namespace beachdb::tools {

// Finds the data of an RDB export that Redis or Valkey would lose, misread or refuse. A loss needs
// the user's consent. Data that only BeachDB loads needs it only if --for names another server,
// because the file itself is complete.
//
// This class is not thread-safe.
class RdbExportChecks {
 public:
  // `named` is the argument of --for. `consent` must outlive this object.
  RdbExportChecks(std::optional<rdb::Product> named, Consent& consent)
      : named_(named), consent_(consent) {}

  rdb::Product product() const { return named_.value_or(rdb::Product::kRedis); }

  Status CheckType(rdb::ValueType type, std::uint64_t database, std::string_view key);
  // Returns whether the stream's further rows still need a check.
  Result<bool> CheckStreamRow(std::uint64_t database, std::string_view key, types::Row row);
  Status AddSimplifiedStream(std::uint64_t database, std::string_view key);
  // Makes all three checks above.
  Status CheckCollection(std::uint64_t database, std::string_view key,
                         const types::Collection& collection);
  Status AddIndex();
  // Reports a key of an embedding program that has the prefix of a server's own records.
  Status AddReservedKey(std::string_view key);

 private:
  Status AddOwnData(std::string_view finding, std::string_view remedy);

  const std::optional<rdb::Product> named_;
  Consent& consent_;
  bool has_json_ = false;
  bool has_bloom_ = false;
  bool has_index_ = false;
};

// Writes one snapshot of all databases, and returns the number of keys.
Result<std::uint64_t> ExportRdb(const Common& common, DatabaseUse& db, RdbExportChecks& checks,
                                const rdb::ByteSink& file, Progress& progress);

// Works like ExportRdb for a sharded cluster, which has no common snapshot. It scans the databases
// one after another: database 0, and then `others`.
Result<std::uint64_t> ExportShardsAsRdb(const Common& common, const std::vector<int>& others,
                                        RdbExportChecks& checks, const rdb::ByteSink& file,
                                        Progress& progress);

}  // namespace beachdb::tools
