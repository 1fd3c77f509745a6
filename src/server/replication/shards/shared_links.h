// Lets the replicas, the observers and the coordinator of a sharded node use the root's links.
//
// The frames of one shard and one priority arrive in order and at most once. The exception is that
// a frame from or to an observer may overtake frames between replicas, so that a client does not
// wait for a replica's backlog. A frame is lost only if it has no receiver, or with its link, and
// both nodes then get kLinkUp before any later frame.
//
// The own node counts as always linked. Each shard has its own queue for bulk frames, and the
// queues take turns, so that a busy shard delays another one by little more than one large frame.
//
// Thread safety: thread-safe, and no call blocks.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "peers/group_links.h"
#include "replication/shards/shard_frame.h"
#include "replication/thread_inputs.h"
#include "server_base/ids.h"
#include "server_base/slots.h"

namespace beachdb::cluster {

class SharedLinks {
 public:
  using Priority = GroupLinks::Priority;
  // A receiver runs on any thread, under this object's mutex. It must only post the event to an
  // inbox, and must not call this object.
  using Receiver = std::function<void(LinkEvent)>;

  // Bulk frames stay in their shards' queues while the link itself has this many bytes queued.
  static constexpr std::size_t kLinkBytesMax = 512u << 10;
  // A shard's turn ends after this many bytes, so that many small frames share one turn.
  static constexpr std::size_t kTurnBytes = 64u << 10;
  // At most this many bytes overtake a frame, so that clients cannot stop the replication.
  static constexpr std::size_t kOvertakingBytesMax = 512u << 10;

  // `wake` makes the root's Raft loop call MoveTo. `on_hazard` works like Service::NoteHazard.
  explicit SharedLinks(
      std::function<void()> wake,
      std::function<void(std::string_view)> on_hazard = [](std::string_view) {})
      : wake_(std::move(wake)), on_hazard_(std::move(on_hazard)) {}

  // Sets the receiver of all frames for `to`, which is kNode or kObserver. Like every new receiver,
  // it first gets kLinkUp for the own node and for each link. The receiver for kNode also gets each
  // frame for a replica that is not attached, unless a later generation of it is.
  void Attach(ShardFrame::To to, Receiver receiver) EXCLUDES(mu_);
  void AttachReplica(ShardNumber shard, std::uint64_t generation, Receiver receiver) EXCLUDES(mu_);
  // Once these functions return, the receiver is no longer called.
  void Detach(ShardFrame::To to) EXCLUDES(mu_);
  void DetachReplica(ShardNumber shard) EXCLUDES(mu_);

  // Queues the frame until the next Flush, or delivers it at once if `to` is this node. Returns
  // false, and drops the frame, if there is no link. `held` is kept until a bulk frame has left.
  bool Send(NodeId to, Priority priority, const ShardFrame& frame,
            std::shared_ptr<void> held = nullptr) EXCLUDES(mu_);
  // Wakes the root's Raft loop if frames were queued since the last call.
  void Flush();
  // Sends a replica's messages in their order, flushes the links, and clears `messages`.
  void SendToObservers(ShardNumber shard, std::vector<OutgoingMessage>& messages) EXCLUDES(mu_);
  // Returns the size of the shard's bulk frames to `node` that the socket has not taken yet.
  std::size_t Queued(NodeId node, ShardNumber shard) const EXCLUDES(mu_);
  // Returns the identity with which the root links to its peers.
  PeerIdentity self() const EXCLUDES(mu_);

  // Only the root's Raft loop calls the remaining functions.
  void SetSelf(const PeerIdentity& self) EXCLUDES(mu_);
  void OnLinkUp(const PeerIdentity& peer) EXCLUDES(mu_);
  void OnLinkDown(NodeId node) EXCLUDES(mu_);
  void OnFrame(NodeId from, const ShardFrame& frame) EXCLUDES(mu_);
  void OnChannel(std::unique_ptr<Channel> channel) EXCLUDES(mu_);
  // Writes queued frames to the links. Returns whether it should be called again without waiting.
  bool MoveTo(GroupLinks& links) EXCLUDES(mu_);

 private:
  struct QueuedFrame {
    ShardNumber shard = 0;
    std::size_t size = 0;
    std::string bytes = {};  // is empty once the link has the frame
    std::shared_ptr<void> held = {};
    std::size_t overtaking_bytes_left = 0;
  };
  struct Link {
    PeerIdentity peer;
    std::vector<std::string> urgent = {};
    std::map<ShardNumber, std::deque<QueuedFrame>> bulk = {};  // has no empty queue
    ShardNumber served = 0;                                    // the queue that had the last turn
    std::size_t turn_bytes = 0;                                // sent in that turn
    std::deque<QueuedFrame> leaving = {};  // the bulk frames that the link itself has queued
    std::size_t waiting_bytes = 0;         // in `bulk`
    std::size_t leaving_bytes = 0;
    std::map<ShardNumber, std::size_t> shard_bytes = {};  // in `bulk` and `leaving`
  };
  struct Attached {
    std::uint64_t generation = 0;
    Receiver receiver;
  };
  struct Moved {
    NodeId to = 0;
    Priority priority = Priority::kUrgent;
    std::string bytes;
  };

  void Greet(const Receiver& receiver) const REQUIRES(mu_);
  void TellAll(LinkEvent::What what, const PeerIdentity& peer) const REQUIRES(mu_);
  // Returns the receiver of the frame, or nullptr if the frame must be dropped.
  const Receiver* ReceiverOf(const LinkEvent& frame) const REQUIRES(mu_);
  static void Enqueue(Link& link, QueuedFrame frame, bool is_between_replicas);
  // Takes the next bulk frame of the link. REQUIRES: it has one.
  static std::string TakeTurn(Link& link);
  std::vector<Moved> TakeFrames(const GroupLinks& links) EXCLUDES(mu_);
  // Forgets the frames that have left, and returns what MoveTo returns.
  bool NoteProgress(const GroupLinks& links) EXCLUDES(mu_);

  const std::function<void()> wake_;
  const std::function<void(std::string_view)> on_hazard_;
  std::atomic<NodeId> own_id_{0};
  std::atomic<bool> needs_flush_{false};
  std::atomic<bool> has_frames_{false};

  mutable Mutex mu_;
  PeerIdentity self_ GUARDED_BY(mu_);
  std::map<NodeId, Link> links_ GUARDED_BY(mu_);
  std::map<ShardFrame::To, Receiver> receivers_ GUARDED_BY(mu_);
  std::map<ShardNumber, Attached> replicas_ GUARDED_BY(mu_);
};

}  // namespace beachdb::cluster
