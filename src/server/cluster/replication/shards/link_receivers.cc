#include "replication/shards/link_receivers.h"

#include <optional>
#include <string>

#include "replication/wake_batch.h"

namespace beachdb::cluster {
namespace {

LinkEvent EventOfFrame(NodeId from, const ShardFrame& frame) {
  return {.node = from,
          .to = frame.to,
          .shard = frame.shard,
          .generation = frame.generation,
          .sender_generation = frame.sender_generation,
          .bytes = std::string(frame.bytes)};
}

}  // namespace

// ---- receivers ----------------------------------------------------------------------------------

void LinkReceivers::WithGatesLocked(const std::function<void()>& change) {
  MutexLock lock(mu_);
  std::array<std::optional<MutexLock>, std::tuple_size_v<decltype(gates_)>> locks;
  for (std::size_t i = 0; i < gates_.size(); ++i) locks[i].emplace(gates_[i].mu);
  change();
}

void LinkReceivers::Greet(const Receiver& receiver) const {
  if (self_.node != 0) receiver({LinkEvent::What::kLinkUp, self_.node, self_});
  for (const auto& [node, peer] : linked_) receiver({LinkEvent::What::kLinkUp, node, peer});
}

void LinkReceivers::Attach(ShardFrame::To to, Receiver receiver) {
  WithGatesLocked([&] { Greet(receivers_[to] = std::move(receiver)); });
}

void LinkReceivers::AttachReplica(ShardNumber shard, std::uint64_t generation, Receiver receiver) {
  WithGatesLocked([&] {
    Greet(receiver);
    replicas_[shard] = {generation, std::move(receiver)};
  });
}

void LinkReceivers::Detach(ShardFrame::To to) {
  WithGatesLocked([&] { receivers_.erase(to); });
}

void LinkReceivers::DetachReplica(ShardNumber shard) {
  WithGatesLocked([&] { replicas_.erase(shard); });
}

// ---- links --------------------------------------------------------------------------------------

void LinkReceivers::TellAll(LinkEvent::What what, const PeerIdentity& peer) const {
  for (const auto& [to, receiver] : receivers_) receiver({what, peer.node, peer});
  for (const auto& [shard, replica] : replicas_) replica.receiver({what, peer.node, peer});
}

void LinkReceivers::SetSelf(const PeerIdentity& self) {
  MutexLock lock(mu_);
  const bool is_new = std::exchange(self_, self).node != self.node;
  if (is_new) TellAll(LinkEvent::What::kLinkUp, self);
}

PeerIdentity LinkReceivers::self() const {
  MutexLock lock(mu_);
  return self_;
}

void LinkReceivers::OnLinkUp(const PeerIdentity& peer) {
  MutexLock lock(mu_);
  linked_[peer.node] = peer;
  TellAll(LinkEvent::What::kLinkUp, peer);
}

void LinkReceivers::OnLinkDown(NodeId node) {
  MutexLock lock(mu_);
  const auto old = linked_.extract(node);
  if (!old.empty()) TellAll(LinkEvent::What::kLinkDown, old.mapped());
}

void LinkReceivers::OnChannel(std::unique_ptr<Channel> channel) {
  const PeerIdentity peer = channel->peer();
  MutexLock lock(mu_);
  const auto replica = replicas_.find(peer.group.group);
  if (replica == replicas_.end()) return;
  replica->second.receiver({.what = LinkEvent::What::kChannel,
                            .node = peer.node,
                            .shard = peer.group.group,
                            .channel = std::move(channel)});
}

// ---- frames -------------------------------------------------------------------------------------

const LinkReceivers::Receiver* LinkReceivers::ReceiverOf(const LinkEvent& frame) const {
  ShardFrame::To to = frame.to;
  if (to != ShardFrame::To::kNode && !IsShardNumber(frame.shard)) return nullptr;
  if (to == ShardFrame::To::kReplica) {
    const auto replica = replicas_.find(frame.shard);
    const std::uint64_t attached = replica != replicas_.end() ? replica->second.generation : 0;
    if (attached != 0 && (frame.generation == 0 || frame.generation == attached))
      return &replica->second.receiver;
    if (frame.generation < attached) {
      on_hazard_("outdated-generation");
      return nullptr;
    }
    to = ShardFrame::To::kNode;
  }
  const auto found = receivers_.find(to);
  return found != receivers_.end() ? &found->second : nullptr;
}

void LinkReceivers::Collect(std::size_t reader, NodeId from, const ShardFrame& frame) {
  gates_[reader].collected.push_back(EventOfFrame(from, frame));
}

void LinkReceivers::DeliverCollected(std::size_t reader) {
  Gate& gate = gates_[reader];
  if (gate.collected.empty()) return;
  MutexLock lock(gate.mu);
  WakeBatch batch;  // It ends under the lock, which keeps the receivers' inboxes alive.
  for (LinkEvent& event : gate.collected) {
    if (const Receiver* const receiver = ReceiverOf(event)) (*receiver)(std::move(event));
  }
  gate.collected.clear();
}

void LinkReceivers::DeliverOwn(NodeId self, const ShardFrame& frame) {
  LinkEvent event = EventOfFrame(self, frame);
  MutexLock lock(gates_[FlowHandler::kReadersMax + frame.shard % kOwnGates].mu);
  WakeBatch batch;  // A batch of the sender could outlive the receiver.
  if (const Receiver* const receiver = ReceiverOf(event)) (*receiver)(std::move(event));
}

}  // namespace beachdb::cluster
