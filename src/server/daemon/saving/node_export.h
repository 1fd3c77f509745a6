// Writes the whole keyspace of a running server as an RDB file, for SYNC and for the saver. It
// reads one snapshot, or scans the shards of a sharded cluster through this node's router.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "beachdb/db.h"
#include "beachdb/result.h"
#include "rdb/writer.h"
#include "rdb_keys/index_definition.h"
#include "service/auth/login.h"
#include "service/service.h"
#include "types/collection.h"

namespace beachdb::server {

// An error of any callback stops the export. The last three are optional.
struct NodeExport {
  service::Login login;  // The scans of shards run in the name of this user.
  rdb::Product product = rdb::Product::kRedis;
  rdb::ByteSink sink;
  // An error keeps a scan from sending requests that the node would no longer answer.
  std::function<Status()> check_running;
  // It is called before the sink, unless the cluster is sharded.
  std::function<Status(Db&, const Snapshot&)> on_snapshot = {};
  std::function<Status(const rdb_keys::IndexDefinition&)> on_index = {};
  std::function<Status(int database, std::string_view key, const types::Collection&)>
      on_collection = {};
};

// Returns the number of keys. It blocks, so a reactor must not call it. Without sharding, the file
// has the writes that this node has applied, so the caller should first await a read barrier.
Result<std::uint64_t> ExportNode(service::Service& service, const NodeExport& job);

}  // namespace beachdb::server
