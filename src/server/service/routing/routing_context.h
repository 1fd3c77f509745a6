// The surroundings of a router: the event loop that drives it, and the client that it serves.
//
// Thread safety: none. Only the thread of the event loop uses these classes.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server_base/ids.h"
#include "service/pipeline.h"
#include "service/routing/shard_view.h"

namespace beachdb::service {

struct Service;
class Session;

// The state that all routers of one event loop share during an iteration.
class RoutingLoop {
 public:
  // Returns this iteration's view, or null if the node has none yet.
  const ShardView* View(const Service& service);
  // Returns the shard's read barrier that all reads of this iteration share. The loop must have
  // received its requests and completed pipelines before the first call.
  std::uint64_t BarrierOf(const std::shared_ptr<Shard>& shard);
  // Releases the view and the barriers, so that an idle loop keeps no replica alive.
  void EndIteration();
  cluster::NodeId Self(const Service& service);  // Returns the ID of this node.

  std::uint64_t now = 0;
  bool is_stopping = false;
  bool is_reactor = true;             // If false, all local reads go to the worker pools.
  std::vector<PipelineRef> outgoing;  // The loop submits these pipelines.

 private:
  std::shared_ptr<const ShardView> view_;
  std::vector<std::pair<std::shared_ptr<Shard>, std::uint64_t>> barriers_;
  cluster::NodeId self_ = 0;
};

class RouterClient {
 public:
  virtual ~RouterClient() = default;
  // Takes the next replies, and leaves the string empty.
  virtual void SendReplies(std::string& replies) = 0;
  // Returns whether the client has closed its connection, so that no command should wait for it.
  virtual bool has_left() const = 0;
  // Says that this node cannot serve the client, which should try another one.
  virtual void CloseWhenAnswered() = 0;
};

struct RoutingContext {
  Service& service;
  Session& session;
  RoutingLoop& loop;
  RouterClient& client;
  // It is true from the start of a tracked read until its reply has been sent.
  bool reads_tracked_keys = false;
};

}  // namespace beachdb::service
