// Connects to the servers that together hold all keys of a source: the server itself, or each
// primary if it is a node of a Redis Cluster.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "rdb_keys/index_definition.h"
#include "tools/migrate/redis_connection.h"
#include "tools/migrate/redis_source.h"

namespace beachdb::tools {

struct RedisNode {
  RedisSource source;
  RedisConnection connection;
};

struct RedisNodes {
  // Returns kInvalidArgument for a cluster that lacks or moves a slot, because keys could be
  // missed.
  static Result<RedisNodes> Connect(const RedisSource& source);

  // Returns the index of the node that would hold the key.
  std::size_t IndexOf(std::string_view key) const;

  std::vector<RedisNode> all;
  std::vector<std::size_t> by_slot;  // empty unless the source is a cluster
};

// Returns database 0, and the other databases of the server that may hold keys.
Result<std::set<std::int64_t>> ListDatabases(RedisConnection& redis);

// Returns whether the server has the command of a reading request, and allows it.
bool Accepts(RedisConnection& redis, const Client::Words& request);

// Returns the search indexes of all databases. Returns kInvalidArgument if the server refuses to
// list them. Only the definitions of BeachDB have arguments.
Result<rdb_keys::IndexDefinitions> ListSearchIndexes(RedisConnection& redis);

struct ScanPage {
  // Returns the page in a reply of SCAN, or its error.
  static Result<ScanPage> Of(Answer answer);

  std::string cursor;  // "0" after the last page
  std::vector<std::string> keys;
};

// Returns the source code of each library in a reply of FUNCTION LIST WITHCODE, by its name.
std::map<std::string, std::string> LibrariesOf(const Answer& list);

}  // namespace beachdb::tools
