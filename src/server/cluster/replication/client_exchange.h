// Carries CLIENT KILL, PAUSE and UNPAUSE to the other members, and runs those that they send.
//
// The messages bypass all Raft groups, so they need no leader. Each is sent at most once, because a
// repeated one could close new connections or renew a pause that has been ended. A member gets the
// actions of this node in the order of their rounds. Only the root's loop uses this class.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "peers/transport.h"
#include "replication/messages.h"
#include "replication/node_context.h"
#include "server_base/client_round.h"

namespace beachdb::cluster {

class ClientExchange {
 public:
  ClientExchange(const NodeContext& context, Transport& transport)
      : context_(context), transport_(transport), next_number_(context.process) {}

  // Begins `new_rounds`, sends each open round to the members that have got a link, and forgets the
  // rounds that have ended. It also confirms the pauses whose earlier writes have finished. The
  // loop calls this in each iteration.
  void Advance(const std::vector<std::shared_ptr<ClientRound>>& new_rounds);
  void OnRequest(NodeId from, const ClientRequest& request, const Membership& members);
  void OnReply(NodeId from, const ClientReply& reply);

 private:
  struct OpenRound {
    std::uint64_t number = 0;
    std::shared_ptr<ClientRound> round;
    std::vector<NodeId> unsent;
  };

  void Reply(NodeId to, const ClientReply& reply);

  const NodeContext& context_;
  Transport& transport_;
  // The first number is random, so that a reply to an earlier process matches no round.
  std::uint64_t next_number_;
  std::vector<OpenRound> open_;  // oldest first
  // The senders and the numbers of the pauses that wait for this node's writes.
  std::vector<std::pair<NodeId, std::uint64_t>> unconfirmed_pauses_;
};

}  // namespace beachdb::cluster
