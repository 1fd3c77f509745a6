// Connects to the servers that together hold all keys of a source: the server itself, or each
// primary if it is a node of a Redis Cluster.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "tools/beach/commands.h"
#include "tools/beach/remote.h"
#include "tools/migrate/redis_connection.h"
#include "tools/migrate/redis_source.h"

namespace beachdb::tools {

struct RedisNode {
  RedisSource source;
  RedisConnection connection;
  std::string info;  // the INFO at the time of the connection
};

struct RedisNodes {
  // Returns kInvalidArgument for a cluster that lacks or moves a slot, because keys could be
  // missed.
  static Result<RedisNodes> Connect(const RedisSource& source);

  // Connects to the first available node of the beachd that --connect names, which shows all keys.
  static Result<RedisNodes> ConnectToBeachd(const Common& common);

  // Returns the index of the node that would hold the key.
  std::size_t IndexOf(std::string_view key) const;
  // Returns the keys that each node would hold, by the index of the node.
  std::vector<std::vector<std::string>> Distribute(std::vector<std::string> keys) const;

  std::vector<RedisNode> all;
  std::vector<std::size_t> by_slot;  // empty unless the source is a cluster
};

// Returns each node that --connect names, with the login of beach.
Result<std::vector<RedisSource>> NodesOfBeachd(const Common& common);

// Returns database 0, and the other databases of the server that may hold keys.
Result<std::set<std::int64_t>> ListDatabases(RedisConnection& redis);

// Receives some keys of a database, and returns whether to continue.
using KeyPageVisitor = std::function<Result<bool>(std::int64_t, std::vector<std::string>)>;
// Visits the keys of all databases of all nodes. The visitor may use the connections.
Status ScanAllKeys(RedisNodes& nodes, const KeyPageVisitor& visit);
// Returns whether there are any keys, apart from `key` in database 0.
Result<bool> HasKeysOtherThan(RedisNodes& nodes, std::string_view key);

// These functions return kInvalidArgument for a replica, and for the server or cluster of `beachd`.
Status CheckArePrimaries(const RedisNodes& nodes);
Status CheckIsNotBeachdItself(const RedisNodes& redis, Remote& beachd);

// Returns whether the server has the command of a reading request, and allows it.
Result<bool> Accepts(RedisConnection& redis, const Client::Words& request);

struct ScanPage {
  // Returns the page in a reply of SCAN, or its error.
  static Result<ScanPage> Of(Answer answer);
  static Result<ScanPage> Read(RedisConnection& redis, std::int64_t database,
                               std::string_view cursor);

  std::string cursor;  // "0" after the last page
  std::vector<std::string> keys;
};

}  // namespace beachdb::tools
