// Serves the observers of a shard (see sharding/observer.h) from one of its replicas. It sends them
// digests of the applied entries, and runs their reads. The root has no observers.
//
// Only the replica's Raft loop uses this class.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "raft_store/raft_log.h"
#include "replication/messages.h"
#include "replication/node_context.h"

namespace beachdb::cluster {

class DigestFeed;
class RemoteReadServer;

class ObserverService {
 public:
  ObserverService(const NodeContext& context, RaftLog& log);
  ~ObserverService();

  // Handles a message of the observer on the node `from`, which may be this node or no member.
  // Returns false if the message is of another kind.
  bool OnMessage(NodeId from, const PeerMessage& message);
  // Forgets the node's observer. The loop calls this when a link comes up or goes down.
  void OnLinkChange(NodeId node);
  // Returns the messages to send, which must keep their order. The loop calls this at the end of
  // each iteration, and at least ten times per second.
  std::vector<OutgoingMessage> Advance();

  // Returns the index that this replica had applied a minute ago. The log should keep the entries
  // after it, so that the observers of another replica can continue here.
  std::uint64_t IndexNeeded() const;

 private:
  const NodeContext& context_;
  const std::unique_ptr<DigestFeed> feed_;
  const std::unique_ptr<RemoteReadServer> reads_;
};

}  // namespace beachdb::cluster
