// Lets any thread use the links of a transport without involving the transport's owner. A *flow* is
// a sequence of such messages, for example those of one shard. The guarantees of transport.h hold
// within each flow.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "peers/channel.h"
#include "peers/group_links.h"
#include "peers/peer_identity.h"

namespace beachdb::cluster {

using FlowId = std::uint64_t;
inline constexpr FlowId kOwnerFlow = UINT64_MAX;  // the messages of Transport::Send

struct FlowMessage {
  GroupLinks::Priority priority = GroupLinks::Priority::kUrgent;
  FlowId flow = kOwnerFlow;
  // Lets the later bulk messages of the flow overtake this one, unless they yield too.
  bool yields = false;
  // The message consists of both parts, so that a sender can add a header without a copy.
  std::string head = {};
  std::string_view tail = {};
  std::shared_ptr<void> held = {};  // is kept while the message waits in a queue
};

// The sending side of one connection. Thread safety: thread-safe, and no call waits for the peer.
class FlowSender {
 public:
  virtual ~FlowSender() = default;

  // Queues a message, and may move from it. Returns false if the connection is closed.
  virtual bool Send(FlowMessage&& message) = 0;
  // Writes the queued messages on the calling thread. If another thread is writing, that thread
  // takes them along. The transport writes any bytes that the socket does not take at once.
  virtual void Flush() = 0;
  // Returns the size of the flow's bulk messages that wait for the connection's send window.
  virtual std::size_t Queued(FlowId flow) const = 0;
};

// The threads that read the links call these functions, which must not block. Each such thread has
// its own `reader` number. OnLinkUp and OnLinkDown follow the last EndRead of the old link, and
// precede the messages of the new one.
class FlowHandler {
 public:
  static constexpr std::size_t kReadersMax = 17;
  using Senders = std::vector<std::shared_ptr<FlowSender>>;

  virtual ~FlowHandler() = default;

  // Reports a new link with its connections, which replaces any earlier link to that node.
  // The first connection also carries the owner's messages. A flow must stay on one connection.
  virtual void OnLinkUp(const PeerIdentity& peer, const Senders& senders) = 0;
  virtual void OnLinkDown(NodeId peer) = 0;
  // Returns false if the message is for the transport's owner. It is valid only during the call.
  virtual bool TakeMessage(std::size_t reader, const PeerIdentity& from,
                           std::string_view message) = 0;
  // Follows the messages that have arrived together.
  virtual void EndRead(std::size_t reader) = 0;
  // Takes the channel, or leaves it in place for the transport's owner.
  virtual void OfferChannel(std::unique_ptr<Channel>& channel) = 0;
};

struct FlowOptions {
  FlowHandler* handler = nullptr;
  // The number of side connections (see side_connections.h) that this node offers for each link,
  // and of the threads that read them. It must be below kReadersMax, and 0 without a handler.
  std::uint8_t sides = 0;
};

}  // namespace beachdb::cluster
