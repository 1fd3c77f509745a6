// Passes the events of shared_links.h to their receivers.
//
// Thread safety: thread-safe. A frame passes one of several *gates*, so that the threads that
// deliver frames do not contend. A change of the receivers locks `mu_` and then all gates, and any
// one of these mutexes suffices to call a receiver.
#pragma once

#include <array>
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
#include "replication/shards/shard_frame.h"

namespace beachdb::cluster {

class LinkReceivers {
 public:
  using Receiver = std::function<void(LinkEvent)>;

  explicit LinkReceivers(std::function<void(std::string_view)> on_hazard)
      : on_hazard_(std::move(on_hazard)) {}

  // SharedLinks describes these functions.
  void Attach(ShardFrame::To to, Receiver receiver) EXCLUDES(mu_);
  void AttachReplica(ShardNumber shard, std::uint64_t generation, Receiver receiver) EXCLUDES(mu_);
  void Detach(ShardFrame::To to) EXCLUDES(mu_);
  void DetachReplica(ShardNumber shard) EXCLUDES(mu_);
  void SetSelf(const PeerIdentity& self) EXCLUDES(mu_);
  PeerIdentity self() const EXCLUDES(mu_);

  void OnLinkUp(const PeerIdentity& peer) EXCLUDES(mu_);
  void OnLinkDown(NodeId node) EXCLUDES(mu_);
  void OnChannel(std::unique_ptr<Channel> channel) EXCLUDES(mu_);

  // Keeps a copy of the frame for DeliverCollected, which wakes each receiver at most once. Only
  // the thread with the number `reader` calls these two functions.
  void Collect(std::size_t reader, NodeId from, const ShardFrame& frame);
  void DeliverCollected(std::size_t reader);
  // Delivers a frame that this node has sent to itself.
  void DeliverOwn(NodeId self, const ShardFrame& frame);

 private:
  static constexpr std::size_t kOwnGates = 16;

  struct alignas(64) Gate {
    Mutex mu;
    std::vector<LinkEvent> collected;  // belongs to the gate's reader
  };
  struct Attached {
    std::uint64_t generation = 0;
    Receiver receiver;
  };

  // Runs `change` while no receiver is being called.
  void WithGatesLocked(const std::function<void()>& change) EXCLUDES(mu_);
  void Greet(const Receiver& receiver) const;
  void TellAll(LinkEvent::What what, const PeerIdentity& peer) const REQUIRES(mu_);
  // Returns the receiver of the frame, or nullptr if the frame must be dropped.
  const Receiver* ReceiverOf(const LinkEvent& frame) const;

  // Each reader has a gate. The node's own frames use the remaining ones, by their shards.
  std::array<Gate, FlowHandler::kReadersMax + kOwnGates> gates_;
  const std::function<void(std::string_view)> on_hazard_;
  std::map<ShardFrame::To, Receiver> receivers_;
  std::map<ShardNumber, Attached> replicas_;

  mutable Mutex mu_;  // also guards the following fields
  PeerIdentity self_;
  std::map<NodeId, PeerIdentity> linked_;
};

}  // namespace beachdb::cluster
