// Holds this node's identity, and keeps the file NODE equal to it. Only the Raft loop uses this
// class.
#pragma once

#include <algorithm>
#include <type_traits>
#include <utility>

#include "raft_store/member_directory.h"
#include "raft_store/missing_files.h"
#include "raft_store/node_file.h"
#include "replication/node_context.h"

namespace beachdb::cluster {

class StoredIdentity {
 public:
  StoredIdentity(const NodeContext& context, NodeIdentity identity)
      : context_(context), identity_(identity) {}

  const NodeIdentity& get() const { return identity_; }

  // Changes one field durably. It ends the node if the file cannot be written.
  template <typename T>
  void Set(T NodeIdentity::*field, std::type_identity_t<T> value) {
    if (std::exchange(identity_.*field, value) != value) Store();
  }

  // Gives up the cluster together with the ID, because the next start discards that ID's votes.
  void ForgetCluster() {
    identity_.node = RandomId(context_.service.environment);
    identity_.cluster = 0;
    Store();
  }

  // Makes older builds refuse the directory. Call it before the database gets these members.
  void RequireFormatsOf(const Membership& members) {
    Set(&NodeIdentity::version, std::max(members.version, identity_.version));
    if (!members.sharding || identity_.sharded) return;
    const service::Shard& shard = context_.shard;
    const Status marked = CreateMarker(shard.db.fs(), shard.directory, kShardsPendingName);
    marked.ok() ? Set(&NodeIdentity::sharded, true) : context_.Fail(marked.error());
  }

 private:
  void Store() const {
    const service::Shard& shard = context_.shard;
    const Status stored = WriteNodeIdentity(shard.db.fs(), shard.directory, identity_);
    if (!stored.ok()) context_.Fail(stored.error());
  }

  const NodeContext& context_;
  NodeIdentity identity_;
};

}  // namespace beachdb::cluster
