// Tells all linked nodes how many of this node's clients have each subscription, and keeps what
// they report, so that PUBLISH and PUBSUB count the subscribers of the whole cluster.
//
// A new link gets all counts, in pieces, and after that each change. A node forgets the counts of a
// link that has ended. A subscriber gets its confirmation only after the live nodes have answered
// the report of its change, so every later command counts it (see Session::awaited_change).
//
// The messages bypass all Raft groups, so they need no leader. Only the root's loop uses this
// class.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>

#include "peers/transport.h"
#include "replication/messages.h"
#include "replication/node_context.h"
#include "replication/raft/peer_table.h"

namespace beachdb::cluster {

class SubscriberExchange {
 public:
  SubscriberExchange(const NodeContext& context, Transport& transport, const PeerTable& peers)
      : context_(context), transport_(transport), peers_(peers) {}
  SubscriberExchange(const SubscriberExchange&) = delete;
  SubscriberExchange& operator=(const SubscriberExchange&) = delete;
  ~SubscriberExchange();

  // Begins the reports to a node whose health report shows that it reads its messages.
  void OnHealthReport(NodeId from);
  void OnLinkChange(NodeId node);
  void OnReport(NodeId from, const SubscriberReport& report);
  void OnReply(NodeId from, const SubscriberReply& reply);
  void OnExpiries(const service::ReadExpiries& expiries);
  // The loop calls this ten times per second (see service/notify/remote_subscribers.h).
  void SendExpiries();
  // Reports the new changes, and wakes the connections whose changes the other nodes know. The loop
  // calls this in each iteration.
  void Advance();

 private:
  struct Receiver {
    std::uint64_t confirmed_change = 0;
    std::optional<service::Subscription> unsent_from = service::Subscription();
  };
  struct Waiter {
    std::uint64_t change = 0;
    std::uint64_t connection = 0;
  };

  void SendNextPiece(NodeId node, Receiver& receiver);
  void ReportChanges();

  const NodeContext& context_;
  Transport& transport_;
  const PeerTable& peers_;
  service::Channels& channels_ = context_.service.channels;
  std::map<NodeId, Receiver> receivers_;
  std::uint64_t reported_change_ = 0;
  std::deque<Waiter> waiters_;  // oldest first
};

}  // namespace beachdb::cluster
