// Sends the messages that the node's other threads have for peers: forwards, their results, and
// SCAN cursors. Only the Raft loop uses this class.
#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "peers/transport.h"
#include "replication/node_context.h"

namespace beachdb::cluster {

class MessageRelay {
 public:
  explicit MessageRelay(Transport& transport) : transport_(transport) {}

  // Also releases the charges of the messages that have left. The loop calls this in each
  // iteration.
  void Send(std::vector<OutgoingMessage>& messages, const Membership& members);
  // Renews the allowance for cursors. The loop calls this ten times per second.
  void Sweep() { congested_cursor_bytes_ = 0; }

 private:
  struct Unsent {
    std::deque<std::shared_ptr<service::Charge>> charges;  // oldest first
    std::size_t bytes = 0;
  };

  void ShareCursor(const std::string& message, const Membership& members);

  Transport& transport_;
  std::map<NodeId, Unsent> unsent_;
  std::size_t congested_cursor_bytes_ = 0;
};

}  // namespace beachdb::cluster
