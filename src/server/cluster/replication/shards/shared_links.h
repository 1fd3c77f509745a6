// Lets the replicas, the observers and the coordinator of a sharded node use the root's links.
//
// The frames of one shard and one priority arrive in order and at most once. The exception is that
// a frame from or to an observer may overtake frames between replicas, so that a client does not
// wait for a replica's backlog. A frame is lost only if it has no receiver, or with its link, and
// both nodes then get kLinkUp before any later frame of that shard.
//
// The own node counts as always linked. Each shard has its own queue for bulk frames, and the
// queues take turns, so that a busy shard delays another one by little more than one large frame.
//
// Thread safety: thread-safe, and no call waits for a peer or for the root's Raft loop.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "peers/flows.h"
#include "peers/group_links.h"
#include "replication/shards/link_receivers.h"
#include "replication/shards/shard_frame.h"
#include "replication/thread_inputs.h"
#include "server_base/ids.h"
#include "server_base/slots.h"

namespace beachdb::cluster {

class SharedLinks final : public FlowHandler {
 public:
  using Priority = GroupLinks::Priority;
  // A receiver runs under a mutex of this object, and on several threads at once. It must only post
  // the event to an inbox that outlives it (see wake_batch.h), and must not call this object.
  using Receiver = LinkReceivers::Receiver;

  // `on_first_use` is called when is_used() changes. `on_hazard` works like Service::NoteHazard.
  explicit SharedLinks(
      std::function<void()> on_first_use,
      std::function<void(std::string_view)> on_hazard = [](std::string_view) {})
      : on_first_use_(std::move(on_first_use)), on_hazard_(std::move(on_hazard)) {}

  // Sets the receiver of all frames for `to`, which is kNode or kObserver. Like every new receiver,
  // it first gets kLinkUp for the own node and for each link. The receiver for kNode also gets each
  // frame for a replica that is not attached, unless a later generation of it is.
  void Attach(ShardFrame::To to, Receiver receiver);
  void AttachReplica(ShardNumber shard, std::uint64_t generation, Receiver receiver) {
    receivers_.AttachReplica(shard, generation, std::move(receiver));
  }
  // Once these functions return, the receiver is no longer called.
  void Detach(ShardFrame::To to) { receivers_.Detach(to); }
  void DetachReplica(ShardNumber shard) { receivers_.DetachReplica(shard); }

  // Queues the frame until the next Flush, or delivers it at once if `to` is this node. Returns
  // false, and drops the frame, if there is no link. `held` is kept while the frame is queued.
  bool Send(NodeId to, Priority priority, const ShardFrame& frame,
            std::shared_ptr<void> held = nullptr);
  // Writes the queued frames to the sockets, on the calling thread (see FlowSender::Flush).
  void Flush();
  // Queues a replica's messages in their order, and clears `messages`.
  void SendToObservers(ShardNumber shard, std::vector<OutgoingMessage>& messages);
  // Returns the size of the shard's bulk frames to `node` that wait for the send window.
  std::size_t Queued(NodeId node, ShardNumber shard) const;
  // Returns the identity with which the root links to its peers.
  PeerIdentity self() const { return receivers_.self(); }
  // Returns whether Attach has been called, which happens only in a sharded cluster.
  bool is_used() const { return is_used_; }

  // Only the root's Raft loop and its transport call the remaining functions.
  void SetSelf(const PeerIdentity& self);
  void OnLinkUp(const PeerIdentity& peer, const Senders& senders) override;
  void OnLinkDown(NodeId peer) override;
  bool TakeMessage(std::size_t reader, const PeerIdentity& from, std::string_view message) override;
  void EndRead(std::size_t reader) override { receivers_.DeliverCollected(reader); }
  void OfferChannel(std::unique_ptr<Channel>& channel) override;

 private:
  static constexpr std::size_t kStripes = 16;

  // A copy of the table of links for some of the shards, so that no mutex is common to all senders.
  struct alignas(64) Stripe {
    // Returns the connection that has waited longest for Flush, or null.
    std::shared_ptr<FlowSender> TakeUnflushed() EXCLUDES(mu);

    mutable Mutex mu;
    std::map<NodeId, Senders> links GUARDED_BY(mu);
    Senders unflushed GUARDED_BY(mu);
    std::atomic<std::size_t> unflushed_count{0};
  };

  // Replaces the connections to `node`. An empty list removes the link.
  void SetSenders(NodeId node, const Senders& senders);

  const std::function<void()> on_first_use_;
  const std::function<void(std::string_view)> on_hazard_;
  std::atomic<NodeId> own_id_{0};
  std::atomic<bool> is_used_{false};
  LinkReceivers receivers_{on_hazard_};
  std::array<Stripe, kStripes> stripes_;
};

}  // namespace beachdb::cluster
