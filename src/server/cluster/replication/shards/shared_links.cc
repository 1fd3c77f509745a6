#include "replication/shards/shared_links.h"

#include <algorithm>
#include <optional>
#include <string>
#include <type_traits>
#include <variant>

#include "peers/wire.h"
#include "replication/messages.h"
#include "server_base/codec.h"

namespace beachdb::cluster {
namespace {

constexpr std::uint8_t kShardFrameKind = 24;
static_assert(std::is_same_v<std::variant_alternative_t<kShardFrameKind, PeerMessage>, ShardFrame>);

// Returns the bytes that EncodeMessage puts before the enclosed message.
std::string HeadOfFrame(const ShardFrame& frame) {
  return Encode(kShardFrameKind, frame.to, frame.shard, frame.generation, frame.sender_generation,
                frame.bytes.size());
}

// The shards use the side connections if there are any, and leave the first one to the nodes.
const std::shared_ptr<FlowSender>& SenderOf(const FlowHandler::Senders& senders,
                                            ShardNumber shard) {
  const std::size_t sides = senders.size() - 1;
  return senders[shard == 0 || sides == 0 ? 0 : 1 + shard % sides];
}

}  // namespace

void SharedLinks::Attach(ShardFrame::To to, Receiver receiver) {
  receivers_.Attach(to, std::move(receiver));
  if (!is_used_.exchange(true)) on_first_use_();
}

void SharedLinks::SetSelf(const PeerIdentity& self) {
  own_id_ = self.node;
  receivers_.SetSelf(self);
}

// ---- input from the transport -------------------------------------------------------------------

void SharedLinks::SetSenders(NodeId node, const Senders& senders) {
  for (Stripe& stripe : stripes_) {
    MutexLock lock(stripe.mu);
    for (const auto& old : std::exchange(stripe.links[node], senders))
      std::erase(stripe.unflushed, old);
    stripe.unflushed_count = stripe.unflushed.size();
    if (senders.empty()) stripe.links.erase(node);
  }
}

// The senders change first, so that a receiver's answer to kLinkUp travels on the new link.
void SharedLinks::OnLinkUp(const PeerIdentity& peer, const Senders& senders) {
  SetSenders(peer.node, senders);
  receivers_.OnLinkUp(peer);
}

void SharedLinks::OnLinkDown(NodeId peer) {
  SetSenders(peer, {});
  receivers_.OnLinkDown(peer);
}

bool SharedLinks::TakeMessage(std::size_t reader, const PeerIdentity& from,
                              std::string_view message) {
  if (!message.starts_with(char{kShardFrameKind})) return false;
  const std::optional<ShardFrame> frame = Decode<ShardFrame>(message.substr(1));
  if (frame) receivers_.Collect(reader, from.node, *frame);
  return frame.has_value();
}

void SharedLinks::OfferChannel(std::unique_ptr<Channel>& channel) {
  if (channel->peer().group.group != kRootShard) receivers_.OnChannel(std::move(channel));
}

// ---- output -------------------------------------------------------------------------------------

bool SharedLinks::Send(NodeId to, Priority priority, const ShardFrame& frame,
                       std::shared_ptr<void> held) {
  if (to != 0 && to == own_id_) {
    receivers_.DeliverOwn(to, frame);
    return true;
  }
  FlowMessage message{.priority = priority,
                      .flow = frame.shard,
                      .yields = frame.generation != 0,
                      .head = HeadOfFrame(frame),
                      .tail = frame.bytes,
                      .held = std::move(held)};
  // A large frame always waits in a queue, so it is copied before any mutex is locked.
  if (frame.bytes.size() > peers::kPayloadMax) message.head += std::exchange(message.tail, {});
  Stripe& stripe = stripes_[frame.shard % kStripes];
  MutexLock lock(stripe.mu);
  const auto link = stripe.links.find(to);
  if (link == stripe.links.end()) return false;
  const std::shared_ptr<FlowSender>& sender = SenderOf(link->second, frame.shard);
  if (!sender->Send(std::move(message))) return false;
  if (std::ranges::count(stripe.unflushed, sender) == 0) {
    stripe.unflushed.push_back(sender);
    stripe.unflushed_count = stripe.unflushed.size();
  }
  on_hazard_("shard-frame-sent");
  return true;
}

std::shared_ptr<FlowSender> SharedLinks::Stripe::TakeUnflushed() {
  MutexLock lock(mu);
  if (unflushed.empty()) return nullptr;
  std::shared_ptr<FlowSender> oldest = std::move(unflushed.front());
  unflushed.erase(unflushed.begin());
  unflushed_count = unflushed.size();
  return oldest;
}

void SharedLinks::Flush() {
  for (Stripe& stripe : stripes_) {
    for (std::size_t left = stripe.unflushed_count; left > 0; --left) {
      if (const std::shared_ptr<FlowSender> sender = stripe.TakeUnflushed()) sender->Flush();
    }
  }
}

void SharedLinks::SendToObservers(ShardNumber shard, std::vector<OutgoingMessage>& messages) {
  for (OutgoingMessage& message : messages) {
    const ShardFrame frame{.to = ShardFrame::To::kObserver, .shard = shard, .bytes = message.bytes};
    Send(message.to, Priority::kBulk, frame, std::move(message.charge));
  }
  messages.clear();
}

std::size_t SharedLinks::Queued(NodeId node, ShardNumber shard) const {
  const Stripe& stripe = stripes_[shard % kStripes];
  MutexLock lock(stripe.mu);
  const auto link = stripe.links.find(node);
  return link != stripe.links.end() ? SenderOf(link->second, shard)->Queued(shard) : 0;
}

}  // namespace beachdb::cluster
