// Holds the messages that wait for a connection's send window, and decides their order. Urgent
// messages go first. Each flow has its own queue for bulk messages, and the queues take turns, so
// that a busy flow delays another one by little more than one large message.
//
// Thread safety: none.
#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "peers/byte_buffer.h"
#include "peers/flows.h"
#include "peers/wire.h"

namespace beachdb::cluster::peers {

class SendQueue {
 public:
  // A flow's turn ends after this many bytes, so that many small messages share one turn.
  static constexpr std::size_t kTurnBytes = 64u << 10;
  // At most this many bytes overtake a message that yields, so that it cannot starve.
  static constexpr std::size_t kOvertakingBytesMax = 512u << 10;

  struct Waiting {
    std::string bytes;
    std::shared_ptr<void> held;
    std::size_t overtaking_bytes_left = 0;
    std::size_t framed = 0;  // the bytes that are already in frames
  };

  // These sizes include one frame header for each message.
  std::size_t bytes() const { return bytes_; }
  std::size_t urgent_bytes() const { return urgent_.bytes; }
  std::size_t BulkBytesOf(FlowId flow) const;

  void Add(FlowMessage&& message);
  // Appends frames to `out` until it has about `size_max` bytes. Returns the messages that are
  // complete, so that the caller can free them without holding a lock.
  std::vector<Waiting> Fill(ByteBuffer& out, std::size_t size_max);

 private:
  struct Lane {
    std::deque<Waiting> waiting;
    std::size_t bytes = 0;
  };

  // Returns the lane whose turn it is. REQUIRES: a bulk message waits.
  Lane& NextBulkLane();

  Lane urgent_;
  std::map<FlowId, Lane> bulk_;  // has no empty lane
  FlowId served_ = 0;            // the flow that had the last turn
  std::size_t turn_bytes_ = 0;   // sent in that turn
  std::size_t bytes_ = 0;
};

}  // namespace beachdb::cluster::peers
