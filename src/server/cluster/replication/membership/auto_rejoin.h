// Lets a damaged node set its data aside and join its cluster again, with the option auto-rejoin.
//
// A node that can still vote keeps doing so until the leader grants its request. It then leaves a
// note and ends, as does a node that meets fatal damage. A node that finds the note or damage at
// its start waits in the lobby for a grant, and only then moves its data aside.
//
// Invariant: the leader grants a request only if a majority of the voters, not counting the damaged
// node, have reported that they are intact after the request arrived. A node that has asked never
// reports that again, so the last node to ask always leaves an intact majority with all writes.
// In a sharded cluster, each shard of the node must also have a quorum without it.
#pragma once

#include <cstdint>
#include <string>

#include "raft_store/member_directory.h"
#include "replication/cluster_node.h"
#include "replication/health/node_status.h"
#include "replication/messages.h"
#include "replication/raft/peer_table.h"
#include "replication/raft/raft_group.h"

namespace beachdb::cluster {

// The damaged node's side of the exchange. It repeats request() until granted() holds.
// Thread safety: none.
class RejoinPermit {
 public:
  RejoinPermit(const NodeContext& context, NodeId member) : context_(context), request_{member} {}

  const RejoinRequest& request() const { return request_; }
  void OnReply(const RejoinReply& reply);
  bool granted() const { return granted_; }
  // Returns a sentence that says what the node waits for.
  std::string Describe() const;

 private:
  const NodeContext& context_;
  RejoinRequest request_;
  bool granted_ = false;
  std::string obstacle_;
  std::uint64_t obstacle_until_ = 0;
};

// Returns the leader's answer. The leader keeps no state, because the next request repeats the
// index of the reply. `shards` is null unless the cluster is sharded. REQUIRES: group.leads().
RejoinReply AnswerRejoin(const RaftGroup& group, const PeerTable& peers,
                         const ShardingStatus* shards, const RejoinRequest& request);

// Makes the next start treat the directory as damaged. Returns the error with which the process
// ends, which tells a supervisor to restart it, unless the note could not be written.
Error LeaveDamageNote(service::Shard& shard, const Error& damage);
// Returns kCorruption if an earlier process has left a note. Without auto-rejoin, it removes the
// note instead, because the operator wants to use the data.
Status CheckDamageNote(service::Shard& shard);

// With auto-rejoin, finishes an interrupted rejoin, and removes old copies if the disk is tight.
Status ResumeRejoin(service::Shard& shard, const Options& engine);

// Blocks until the leader has granted the request of the member `old`, and then sets the data
// aside. Returns the new identity, which has the ID of the context, or kShutDown if the node stops
// first.
Result<NodeIdentity> RejoinWhenGranted(const NodeContext& context, NodeStatus& status,
                                       const NodeOptions& options, const NodeIdentity& old,
                                       const Error& damage);

}  // namespace beachdb::cluster
