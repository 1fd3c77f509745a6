#include "peers/send_queue.h"

#include <algorithm>
#include <iterator>
#include <string_view>
#include <utility>

namespace beachdb::cluster::peers {

std::size_t SendQueue::BulkBytesOf(FlowId flow) const {
  const auto lane = bulk_.find(flow);
  return lane != bulk_.end() ? lane->second.bytes : 0;
}

void SendQueue::Add(FlowMessage&& message) {
  const bool is_urgent = message.priority == GroupLinks::Priority::kUrgent;
  Waiting added{std::move(message.head.append(message.tail)), std::move(message.held)};
  const std::size_t size = kHeaderSize + added.bytes.size();
  Lane& lane = is_urgent ? urgent_ : bulk_[message.flow];
  lane.bytes += size;
  bytes_ += size;
  auto position = lane.waiting.end();
  if (message.yields && !is_urgent) {
    added.overtaking_bytes_left = kOvertakingBytesMax;
  } else {
    while (position != lane.waiting.begin() && std::prev(position)->overtaking_bytes_left >= size)
      (--position)->overtaking_bytes_left -= size;
  }
  lane.waiting.insert(position, std::move(added));
}

// The pieces of two bulk messages must not alternate, so a turn ends only between messages.
SendQueue::Lane& SendQueue::NextBulkLane() {
  auto next = bulk_.find(served_);
  if (next != bulk_.end() && (turn_bytes_ < kTurnBytes || next->second.waiting.front().framed > 0))
    return next->second;
  next = bulk_.upper_bound(served_);
  if (next == bulk_.end()) next = bulk_.begin();
  served_ = next->first;
  turn_bytes_ = 0;
  return next->second;
}

std::vector<SendQueue::Waiting> SendQueue::Fill(ByteBuffer& out, std::size_t size_max) {
  std::vector<Waiting> complete;
  while (bytes_ > 0 && out.size() + kHeaderSize < size_max) {
    const bool is_urgent = urgent_.bytes > 0;
    Lane& lane = is_urgent ? urgent_ : NextBulkLane();
    Waiting& message = lane.waiting.front();
    const std::size_t space = std::min(kPayloadMax, size_max - out.size() - kHeaderSize);
    const std::string_view piece = std::string_view(message.bytes).substr(message.framed, space);
    message.framed += piece.size();
    message.overtaking_bytes_left = 0;
    std::size_t sent = piece.size();
    if (message.framed < message.bytes.size()) {
      AppendFrame(out, is_urgent ? FrameType::kUrgentPiece : FrameType::kBulkPiece, piece);
    } else {
      AppendFrame(out, is_urgent ? FrameType::kUrgentEnd : FrameType::kBulkEnd, piece);
      sent += kHeaderSize;
      complete.push_back(std::move(message));
      lane.waiting.pop_front();
    }
    bytes_ -= sent;
    lane.bytes -= sent;
    if (is_urgent) continue;
    turn_bytes_ += sent;
    if (lane.bytes == 0) bulk_.erase(served_);
  }
  return complete;
}

}  // namespace beachdb::cluster::peers
