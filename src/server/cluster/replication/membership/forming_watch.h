// Completes the forming of a cluster (see forming.h) after the nodes have left the lobby.
//
// At first only the founder has the cluster's data, so no other node can stand for election. The
// founder does so only after cluster-size nodes have stored the cluster's ID. A node stores one ID,
// so of two clusters that have been founded with a node in common, at most one ever serves.
//
// If the founder loses its disk before another node has the data, no node can become the leader.
// The other nodes then give the cluster up, and form a new one.
//
// Only the Raft loop uses this class.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "peers/transport.h"
#include "replication/membership/stored_identity.h"
#include "replication/raft/peer_table.h"
#include "replication/raft/raft_group.h"

namespace beachdb::cluster {

class FormingWatch {
 public:
  FormingWatch(const NodeContext& context, StoredIdentity& identity, const Transport& transport,
               const RaftGroup& group, const PeerTable& peers,
               const std::vector<std::string>& seeds)
      : context_(context),
        identity_(identity),
        transport_(transport),
        group_(group),
        peers_(peers),
        seeds_(seeds) {}

  // Ends the founder's wait, or ends the node if its cluster has no data. The loop calls this ten
  // times per second.
  void Advance();

  // Returns whether this node is a founder that must not stand for election yet.
  bool is_founding() const {
    return IsFounding(identity_.get(), group_.members(), group_.passed());
  }
  // Returns a sentence that says what the founder waits for. REQUIRES: is_founding().
  std::string Describe() const;

 private:
  std::size_t JoinedNodes() const;
  std::size_t NeededNodes() const;
  // Returns whether all nodes are present, and none of them has or is receiving the cluster's data.
  bool IsDataGone() const;

  const NodeContext& context_;
  StoredIdentity& identity_;
  const Transport& transport_;
  const RaftGroup& group_;
  const PeerTable& peers_;
  const std::vector<std::string>& seeds_;
  std::uint64_t data_possible_at_ = context_.Now();  // when IsDataGone was last false
};

}  // namespace beachdb::cluster
