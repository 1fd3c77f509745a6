// Decides how soon a follower learns of a commit, and how soon it applies the entry.
//
// Both happen at once if one of the follower's clients could notice: a read waits, or the node has
// live readers, which are READONLY connections, subscribers and clients that cache keys. Otherwise
// they happen with the next entry or the next tick. That saves each follower two wake-ups per
// entry.
//
// Only the Raft loop uses this class.
#pragma once

#include <cstdint>
#include <map>

#include "replication/raft/peer_table.h"
#include "replication/raft/raft_group.h"

namespace beachdb::cluster {

class CommitPacing {
 public:
  CommitPacing(const NodeContext& context, RaftGroup& group, const PeerTable& peers)
      : context_(context), group_(group), peers_(peers) {}

  void OnTick() { has_ticked_ = true; }
  // Notes that a read on `node` waits for this leader.
  void NoteRead(NodeId node);
  // Announces commits and wakes the sequencer, as far as that is due.
  void Advance();

  bool HasLiveReaders() const;

 private:
  bool IsWaitedFor(NodeId follower) const;

  const NodeContext& context_;
  RaftGroup& group_;
  const PeerTable& peers_;
  bool has_ticked_ = false;
  std::map<NodeId, std::uint64_t> reads_until_;
  std::uint64_t woken_for_index_ = 0;
};

}  // namespace beachdb::cluster
