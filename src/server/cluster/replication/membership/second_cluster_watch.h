// Stops a node that `--cluster init` has started empty, if it turns out to be a wiped member of
// another cluster. The members of that cluster keep dialling the node's address, but they may have
// been down or unreachable while the node listened for them (see first_start.h). A caller that
// only tries an address of its cluster-peers, or of `beach cluster add`, stops nothing.
//
// The watch lasts until the node's own cluster gets a second member. The marker raft/ALONE carries
// it across restarts, and goes with the log when an operator recovers or leaves the cluster.
//
// Only the Raft loop uses this class.
#pragma once

#include <string>

#include "beachdb/result.h"
#include "peers/transport.h"
#include "raft_store/applied_state.h"
#include "replication/membership/stored_identity.h"
#include "replication/raft/raft_group.h"

namespace beachdb::cluster {

// Returns the error with which a node ends because `caller` has dialled it. `directory` is empty
// unless the node has already created its own cluster there.
Error SecondClusterError(const PeerIdentity& caller, const std::string& directory);

class SecondClusterWatch {
 public:
  SecondClusterWatch(const NodeContext& context, StoredIdentity& identity,
                     const Transport& transport, const RaftGroup& group)
      : context_(context), identity_(identity), transport_(transport), group_(group) {}

  // Begins or resumes the watch, if the node needs one. `applied` is the state of its database.
  Status Open(const AppliedState& applied);
  // The loop calls this ten times per second.
  void Advance();

 private:
  const NodeContext& context_;
  StoredIdentity& identity_;
  const Transport& transport_;
  const RaftGroup& group_;
  bool is_on_ = false;
};

}  // namespace beachdb::cluster
