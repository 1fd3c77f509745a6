// The interface through which the importer reads a database of another engine.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "importer/settings.h"

namespace beachdb::importer {

struct Record {
  std::string_view key;
  std::string_view value;
  std::uint64_t expires_at = 0;  // seconds since 1970, or 0 for no expiry
};

// Receives one record, which is valid only during the call. Returns false to stop the scan.
using Visitor = std::function<Result<bool>(const Record&)>;

// An open database of another engine. A keyspace is a column family of RocksDB or a database of
// LMDB. An implementation never writes to the source, and returns an error for any record that it
// cannot reproduce exactly. It is not thread-safe.
class Source {
 public:
  virtual ~Source() = default;

  virtual std::vector<std::string> Keyspaces() const = 0;

  // Passes the records of a keyspace to `visit`, in the source's own order.
  virtual Status Scan(const std::string& keyspace, const Visitor& visit) = 0;
};

// If settings.keyspace is set, only that keyspace of the result may be scanned.
Result<std::unique_ptr<Source>> OpenRocksDb(const Settings& settings);
// Keeps the files that LevelDB writes during recovery in the empty directory `scratch`.
Result<std::unique_ptr<Source>> OpenLevelDb(const Settings& settings, const std::string& scratch);
Result<std::unique_ptr<Source>> OpenLmdb(const std::string& data_file, const Settings& settings);

}  // namespace beachdb::importer
