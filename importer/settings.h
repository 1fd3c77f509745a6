// The settings of one import, as the command line gives them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace beachdb::importer {

struct Settings {
  std::string source;
  std::string target;
  std::optional<std::string> keyspace;   // the only keyspace to import
  std::optional<std::string> separator;  // if set, each key gets its keyspace and this as a prefix
  std::optional<std::uint32_t> ttl_s;    // the TTL of a RocksDB TTL database; 0 for no expiry
  std::optional<std::string> wal_directory;
  bool reorder = false;             // accept keys that are not in byte order
  bool duplicates_as_keys = false;  // store each pair of an MDB_DUPSORT database as one key
  bool skip_unfit = false;          // report and skip the records that are outside our limits
};

}  // namespace beachdb::importer
