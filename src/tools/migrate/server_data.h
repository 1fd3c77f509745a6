// Reads the data of a source that belongs to no key, and that SCAN therefore misses.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "beachdb/result.h"
#include "rdb_keys/index_definition.h"
#include "tools/cli/consent.h"
#include "tools/migrate/redis_nodes.h"

namespace beachdb::tools {

// Holds the source code of each function library by its name.
using Libraries = std::map<std::string, std::string>;

// Returns the libraries in a reply of FUNCTION LIST WITHCODE.
Libraries LibrariesOf(const Answer& list);
// Returns the libraries of one server, or kInvalidArgument if it refuses to list them.
Result<Libraries> ListLibraries(RedisConnection& redis);
// Returns the libraries of all nodes. If some may be missing, it adds the reason to `gaps`.
Result<Libraries> ReadLibraries(RedisNodes& nodes, std::vector<std::string>& gaps);

// Returns the search indexes of all databases. Returns kInvalidArgument if the server refuses to
// list them. Only the definitions of BeachDB have arguments.
Result<rdb_keys::IndexDefinitions> ListSearchIndexes(RedisConnection& redis);
// Selects whether a copy takes the indexes whose definitions are known, or none.
enum class IndexCopy : std::uint8_t { kKnown, kNone };
// Returns the indexes to copy. It asks `consent` to omit the others, and adds them to `gaps`.
Result<rdb_keys::IndexDefinitions> ReadIndexes(RedisNodes& nodes, IndexCopy which, Consent& consent,
                                               std::vector<std::string>& gaps);

// Returns the number of open receipts of a BeachDB, whose jobs are in no key, and 0 for Redis.
Result<std::uint64_t> CountOpenReceipts(RedisNodes& nodes);

}  // namespace beachdb::tools
