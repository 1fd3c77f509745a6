// Hashes a key range of the database in the background, so that the replicas can be compared.
// Only the sequencer's thread calls the methods.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "raft_store/entry.h"
#include "replication/node_context.h"
#include "replication/task_thread.h"

namespace beachdb::cluster {

class ReplicaChecksums {
 public:
  explicit ReplicaChecksums(const NodeContext& context)
      : context_(context), thread_(context.network) {}

  Status Start() { return thread_.Start("beachd-compare"); }

  // Fixes the state and the time that are hashed, and cancels any earlier comparison. The result
  // appears in SharedState::comparison. REQUIRES: `index` is the last applied entry.
  void Begin(const std::shared_ptr<Db>& db, std::uint64_t index, Entry::Range range);

 private:
  const NodeContext& context_;
  TaskThread thread_;
};

// Returns the bounds of the seventh of the data that is compared on `day`, so that a week covers
// all keys. An empty bound is open.
std::pair<std::string, std::string> RangeOfDay(const Db& db, std::uint64_t day);

}  // namespace beachdb::cluster
