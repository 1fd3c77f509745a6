#include "replication/raft/message_relay.h"

#include <iterator>
#include <utility>

namespace beachdb::cluster {

void MessageRelay::Send(std::vector<OutgoingMessage>& messages, const Membership& members) {
  for (OutgoingMessage& message : messages) {
    if (message.to == OutgoingMessage::kAllMembers) {
      ShareCursor(message.bytes, members);
      continue;
    }
    transport_.Send(message.to, Transport::Priority::kBulk, std::move(message.bytes));
    if (message.charge == nullptr) continue;
    unsent_[message.to].bytes += message.charge->bytes();
    unsent_[message.to].charges.push_back(std::move(message.charge));
  }
  // A message has left if the link holds no more than the messages after it.
  for (auto entry = unsent_.begin(); entry != unsent_.end();) {
    auto& [charges, bytes] = entry->second;
    const std::size_t queued = transport_.Queued(entry->first);
    for (; !charges.empty() && bytes - charges.front()->bytes() >= queued; charges.pop_front())
      bytes -= charges.front()->bytes();
    entry = charges.empty() ? unsent_.erase(entry) : std::next(entry);
  }
}

// A cursor overtakes queued entries, because the client may use it at once. On a congested link,
// cursors therefore get only a small allowance, so that they cannot delay the heartbeats.
void MessageRelay::ShareCursor(const std::string& message, const Membership& members) {
  constexpr std::size_t kCongestedBytesMin = 1u << 20;
  constexpr std::size_t kAllowanceBytes = 32u << 10;
  for (const Member& member : members.members) {
    if (transport_.Queued(member.id) >= kCongestedBytesMin) {
      if (congested_cursor_bytes_ >= kAllowanceBytes) continue;
      congested_cursor_bytes_ += message.size();
    }
    transport_.Send(member.id, Transport::Priority::kUrgent, message);
  }
}

}  // namespace beachdb::cluster
