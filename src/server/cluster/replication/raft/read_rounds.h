// Confirms read barriers with Raft's ReadIndex protocol. Every node, including the leader itself,
// has at most one request at the leader, which covers all barriers that were requested before it.
// The leader confirms all waiting requests with one round of heartbeats.
//
// A round needs only a majority. The first round after a tick asks all voters, and the later ones
// ask only those that have answered it first. A round that is still open at a tick goes to all.
//
// Only the Raft loop uses this class.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "replication/raft/peer_table.h"
#include "replication/raft/raft_group.h"

namespace beachdb::cluster {

class ReadRounds {
 public:
  ReadRounds(const NodeContext& context, RaftGroup& group, PeerTable& peers)
      : context_(context), group_(group), peers_(peers) {}

  void OnRequest(NodeId from, const ReadRequest& request);
  void OnReply(const ReadReply& reply);
  void OnLinkUp(NodeId node);
  void OnRaftMessage(NodeId from, const RaftMessage& message);
  void OnTick();

  // Answers the confirmed requests, and starts the next request and the next round.
  void Advance();

 private:
  struct OwnRequest {
    std::uint64_t number;
    std::uint64_t barrier;  // the latest barrier that the request covers
    std::uint64_t resend_at;
  };
  struct Waiter {
    NodeId node;
    std::uint64_t number;
  };

  void NoteLeadership();
  void FinishRound();
  void Request();
  void StartRound();

  const NodeContext& context_;
  RaftGroup& group_;
  PeerTable& peers_;
  Leadership leadership_;
  // Numbers start at a random value and are never reused, so that a late answer, even one from
  // before a restart, can never confirm a newer read.
  std::uint64_t last_number_ = context_.process >> 16;

  std::optional<OwnRequest> request_;
  std::uint64_t confirmed_barrier_ = 0;

  // The remaining fields are used on the leader.
  std::vector<Waiter> waiting_;
  std::vector<Waiter> in_round_;
  std::uint64_t round_number_ = 0;
  bool round_asks_all_ = true;
  std::vector<NodeId> quickest_;
};

}  // namespace beachdb::cluster
