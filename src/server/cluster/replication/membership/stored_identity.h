// Holds this node's identity, and keeps the file NODE equal to it. Only the Raft loop uses this
// class.
#pragma once

#include <type_traits>
#include <utility>

#include "base/try.h"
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

  // Makes older builds refuse the directory. Call it before the database gets these members. After
  // kNoSpace, the call may be repeated.
  Status RequireFormatsOf(const Membership& members) {
    const service::Shard& shard = context_.shard;
    if (members.version > identity_.version) {
      RETURN_IF_ERROR(ReserveNodeFile(shard.db.fs(), shard.directory));
      Set(&NodeIdentity::version, members.version);
    }
    if (!members.sharding || identity_.sharded) return OkStatus();
    RETURN_IF_ERROR(ReserveNodeFile(shard.db.fs(), shard.directory));
    RETURN_IF_ERROR(CreateMarker(shard.db.fs(), shard.directory, kShardsPendingName));
    Set(&NodeIdentity::sharded, true);
    return OkStatus();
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
