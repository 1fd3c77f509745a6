// Sends the messages of the consensus core. A link delivers its messages in order or breaks, which
// the core does not know. This class uses that to send each entry to a follower once:
//
//   - While a link has enough queued, further appends wait here. They hold only the outlines of
//     their entries, so a slow follower costs little memory. Dropping one would make the follower
//     reject all later ones, which the core would then send again.
//   - The core repeats an unanswered append after each heartbeat. The entries that the link has
//     already got are left out of it, until the follower rejects an append.
//
// It also tells the followers about commits that no append announces.
//
// Only the Raft loop uses this class.
#pragma once

#include <cstdint>
#include <deque>
#include <map>

#include "consensus/core.h"
#include "peers/group_links.h"
#include "raft_store/raft_log.h"
#include "replication/node_context.h"

namespace beachdb::cluster {

class RaftOutbox {
 public:
  RaftOutbox(const NodeContext& context, GroupLinks& links, RaftLog& log)
      : context_(context), links_(links), log_(log) {}

  void Send(RaftMessage message);
  // Sends the waiting appends for which the links have room again.
  void SendWaiting();
  // Forgets what `node` was sent. Call it when its link changes, or when it rejects an append.
  void Forget(NodeId node) { followers_.erase(node); }

  // Tells a follower that the entries up to `index` are committed, unless it has been told.
  // REQUIRES: this node leads in `term`, and the follower has acknowledged those entries.
  void AnnounceCommit(NodeId to, std::uint64_t term, std::uint64_t index);

 private:
  struct Follower {
    std::uint64_t term = 0;
    // The follower has been sent the entries in (sent_after, sent_through], or they are waiting.
    std::uint64_t sent_after = 0;
    std::uint64_t sent_through = 0;
    std::uint64_t told_commit = 0;
    std::deque<RaftMessage> waiting = {};
  };

  Follower& FollowerIn(NodeId node, std::uint64_t term);
  void OmitSentEntries(Follower& follower, RaftMessage& append);
  void SendWaitingTo(Follower& follower);
  void Transmit(const RaftMessage& message);

  const NodeContext& context_;
  GroupLinks& links_;
  RaftLog& log_;
  std::map<NodeId, Follower> followers_;
};

}  // namespace beachdb::cluster
