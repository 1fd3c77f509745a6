// The surroundings of a dispatcher: the event loop that drives it, and the client that it serves.
//
// Thread safety: none. Only the thread of the event loop uses these classes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "server_base/ids.h"
#include "service/dispatch/reply_queue.h"
#include "service/jobs/repeats.h"
#include "service/pipeline.h"
#include "service/snapshot_bodies.h"

namespace beachdb::service {

struct Service;
class Session;
struct ShardView;

// The state that all dispatchers of one event loop share during an iteration.
class DispatchLoop {
 public:
  // Returns the shard's read barrier that all reads of this iteration share. The loop must have
  // received its requests before the first call. The shard is the node's own, or one of View.
  std::uint64_t BarrierOf(Shard& shard);
  // Returns whether a read of this iteration waits for nothing but its barrier. Otherwise it
  // needs a run, which routes it, refuses it, or waits for the users.
  bool MayReadWithoutRun(const Service& service) const;
  // Returns this iteration's view of a sharded cluster, or null if the node has none yet.
  const ShardView* View(const Service& service);
  cluster::NodeId Self(const Service& service);  // Returns the ID of this node.
  // Releases the view and the barriers, so that an idle loop keeps no replica alive.
  void EndIteration();

  std::uint64_t now = 0;
  bool holds_pops = false;  // true in the step of a graceful stop that precedes stopping_since
  std::optional<std::uint64_t> stopping_since;
  bool is_reactor = true;             // If false, all local reads go to the worker pools.
  std::vector<PipelineRef> outgoing;  // The loop submits these pipelines.
  std::size_t answered = 0;           // the number of parts that the loop has run itself
  SnapshotBodies bodies;              // It also serves later iterations.

 private:
  std::vector<std::pair<const Shard*, std::uint64_t>> barriers_;
  std::shared_ptr<const ShardView> view_;
  cluster::NodeId self_ = 0;
};

// Passes the tickets and refusals of finished runs to the connection, which resets these fields.
struct ReceiptNews {
  std::vector<ReceiptTicket> replied;   // Their replies have been queued.
  std::vector<ReceiptTicket> unwanted;  // The client has turned its replies off.
  bool may_drop_jobs = false;           // see Refusals
};

// The state that the runs and parts of one dispatcher share. See Dispatcher for the flags.
struct DispatchContext {
  Service& service;
  Session& session;
  DispatchLoop& loop;
  ReplyQueue& replies;
  bool client_has_left = false;
  bool client_has_given_up = false;
  bool is_peer_lost = false;
  bool closes_when_answered = false;
  bool reads_tracked_keys = false;
  bool is_cut_off = false;  // The connection closes after a signal (see Refusals).
  RecentWrites recent_writes = {};
  std::unique_ptr<ReceiptNews> receipts = nullptr;  // It is null before the first receipt.
};

}  // namespace beachdb::service
