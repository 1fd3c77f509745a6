#include "replication/shards/shared_links.h"

#include <iterator>

#include "peers/transport.h"
#include "replication/messages.h"

namespace beachdb::cluster {

// ---- receivers ----------------------------------------------------------------------------------

void SharedLinks::Greet(const Receiver& receiver) const {
  if (self_.node != 0) receiver({LinkEvent::What::kLinkUp, self_.node, self_});
  for (const auto& [node, link] : links_) receiver({LinkEvent::What::kLinkUp, node, link.peer});
}

void SharedLinks::TellAll(LinkEvent::What what, const PeerIdentity& peer) const {
  for (const auto& [to, receiver] : receivers_) receiver({what, peer.node, peer});
  for (const auto& [shard, replica] : replicas_) replica.receiver({what, peer.node, peer});
}

void SharedLinks::Attach(ShardFrame::To to, Receiver receiver) {
  MutexLock lock(mu_);
  Greet(receivers_[to] = std::move(receiver));
}

void SharedLinks::AttachReplica(ShardNumber shard, std::uint64_t generation, Receiver receiver) {
  MutexLock lock(mu_);
  Greet(receiver);
  replicas_[shard] = {generation, std::move(receiver)};
}

void SharedLinks::Detach(ShardFrame::To to) {
  MutexLock lock(mu_);
  receivers_.erase(to);
}

void SharedLinks::DetachReplica(ShardNumber shard) {
  MutexLock lock(mu_);
  replicas_.erase(shard);
}

const SharedLinks::Receiver* SharedLinks::ReceiverOf(const LinkEvent& frame) const {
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

// ---- input from the root's links ----------------------------------------------------------------

void SharedLinks::SetSelf(const PeerIdentity& self) {
  MutexLock lock(mu_);
  const bool is_new = std::exchange(self_, self).node != self.node;
  own_id_ = self.node;
  if (is_new) TellAll(LinkEvent::What::kLinkUp, self);
}

PeerIdentity SharedLinks::self() const {
  MutexLock lock(mu_);
  return self_;
}

void SharedLinks::OnLinkUp(const PeerIdentity& peer) {
  Link link{peer};  // The old link's frames are destroyed after the mutex has been unlocked.
  MutexLock lock(mu_);
  std::swap(links_[peer.node], link);
  TellAll(LinkEvent::What::kLinkUp, peer);
}

void SharedLinks::OnLinkDown(NodeId node) {
  std::map<NodeId, Link>::node_type old;  // is destroyed after the mutex has been unlocked
  MutexLock lock(mu_);
  old = links_.extract(node);
  if (!old.empty()) TellAll(LinkEvent::What::kLinkDown, old.mapped().peer);
}

void SharedLinks::OnFrame(NodeId from, const ShardFrame& frame) {
  LinkEvent event{.node = from,
                  .to = frame.to,
                  .shard = frame.shard,
                  .generation = frame.generation,
                  .sender_generation = frame.sender_generation,
                  .bytes = std::string(frame.bytes)};
  MutexLock lock(mu_);
  if (const Receiver* const receiver = ReceiverOf(event)) (*receiver)(std::move(event));
}

void SharedLinks::OnChannel(std::unique_ptr<Channel> channel) {
  const PeerIdentity peer = channel->peer();
  MutexLock lock(mu_);
  const auto replica = replicas_.find(peer.group.group);
  if (replica == replicas_.end()) return;
  replica->second.receiver({.what = LinkEvent::What::kChannel,
                            .node = peer.node,
                            .shard = peer.group.group,
                            .channel = std::move(channel)});
}

// ---- output -------------------------------------------------------------------------------------

bool SharedLinks::Send(NodeId to, Priority priority, const ShardFrame& frame,
                       std::shared_ptr<void> held) {
  if (to != 0 && to == own_id_) {
    OnFrame(to, frame);
    return true;
  }
  std::string bytes = EncodeMessage(frame);
  MutexLock lock(mu_);
  const auto found = links_.find(to);
  if (found == links_.end()) return false;
  Link& link = found->second;
  if (priority == Priority::kUrgent) {
    link.urgent.push_back(std::move(bytes));
  } else {
    const std::size_t size = bytes.size();
    Enqueue(link, {frame.shard, size, std::move(bytes), std::move(held)}, frame.generation != 0);
  }
  has_frames_ = true;
  needs_flush_ = true;
  on_hazard_("shard-frame-sent");
  return true;
}

void SharedLinks::Enqueue(Link& link, QueuedFrame frame, bool is_between_replicas) {
  link.waiting_bytes += frame.size;
  link.shard_bytes[frame.shard] += frame.size;
  std::deque<QueuedFrame>& queue = link.bulk[frame.shard];
  auto position = queue.end();
  if (is_between_replicas) {
    frame.overtaking_bytes_left = kOvertakingBytesMax;
  } else {
    while (position != queue.begin() && std::prev(position)->overtaking_bytes_left >= frame.size)
      (--position)->overtaking_bytes_left -= frame.size;
  }
  queue.insert(position, std::move(frame));
}

void SharedLinks::Flush() {
  if (needs_flush_.exchange(false)) wake_();
}

void SharedLinks::SendToObservers(ShardNumber shard, std::vector<OutgoingMessage>& messages) {
  for (OutgoingMessage& message : messages) {
    const ShardFrame frame{.to = ShardFrame::To::kObserver, .shard = shard, .bytes = message.bytes};
    Send(message.to, Priority::kBulk, frame, std::move(message.charge));
  }
  messages.clear();
  Flush();
}

std::size_t SharedLinks::Queued(NodeId node, ShardNumber shard) const {
  MutexLock lock(mu_);
  const auto link = links_.find(node);
  if (link == links_.end()) return 0;
  const auto bytes = link->second.shard_bytes.find(shard);
  return bytes != link->second.shard_bytes.end() ? bytes->second : 0;
}

std::string SharedLinks::TakeTurn(Link& link) {
  auto next = link.bulk.find(link.served);
  if (next == link.bulk.end() || link.turn_bytes >= kTurnBytes) {
    next = link.bulk.upper_bound(link.served);
    link.turn_bytes = 0;
  }
  if (next == link.bulk.end()) next = link.bulk.begin();
  link.served = next->first;
  QueuedFrame& frame = link.leaving.emplace_back(std::move(next->second.front()));
  next->second.pop_front();
  if (next->second.empty()) link.bulk.erase(next);
  link.waiting_bytes -= frame.size;
  link.leaving_bytes += frame.size;
  link.turn_bytes += frame.size;
  return std::exchange(frame.bytes, {});
}

std::vector<SharedLinks::Moved> SharedLinks::TakeFrames(const GroupLinks& links) {
  std::vector<Moved> frames;
  MutexLock lock(mu_);
  for (auto& [node, link] : links_) {
    for (std::string& bytes : link.urgent)
      frames.push_back({node, Priority::kUrgent, std::move(bytes)});
    link.urgent.clear();
    // The transport closes a link whose peer does not keep up, but only if it gets the frames.
    const bool overflows = link.waiting_bytes > Transport::kQueuedMax;
    std::size_t queued = link.bulk.empty() ? 0 : links.Queued(node);
    while (!link.bulk.empty() && (queued < kLinkBytesMax || overflows)) {
      frames.push_back({node, Priority::kBulk, TakeTurn(link)});
      queued += frames.back().bytes.size();
    }
  }
  return frames;
}

bool SharedLinks::NoteProgress(const GroupLinks& links) {
  std::vector<std::shared_ptr<void>> released;  // is destroyed after the mutex has been unlocked
  bool has_frames = false;
  bool has_room = false;
  MutexLock lock(mu_);
  for (auto& [node, link] : links_) {
    const std::size_t queued = link.leaving.empty() && link.bulk.empty() ? 0 : links.Queued(node);
    // A frame has left if the link holds no more than the frames after it.
    while (!link.leaving.empty() && link.leaving_bytes - link.leaving.front().size >= queued) {
      QueuedFrame& frame = link.leaving.front();
      link.leaving_bytes -= frame.size;
      if ((link.shard_bytes[frame.shard] -= frame.size) == 0) link.shard_bytes.erase(frame.shard);
      if (frame.held != nullptr) released.push_back(std::move(frame.held));
      link.leaving.pop_front();
    }
    has_room = has_room || (!link.bulk.empty() && queued < kLinkBytesMax);
    has_frames = has_frames || !link.urgent.empty() || !link.shard_bytes.empty();
  }
  has_frames_ = has_frames;
  return has_room;
}

bool SharedLinks::MoveTo(GroupLinks& links) {
  if (!has_frames_) return false;
  for (Moved& frame : TakeFrames(links))
    links.Send(frame.to, frame.priority, std::move(frame.bytes));
  links.Flush();
  return NoteProgress(links);
}

}  // namespace beachdb::cluster
