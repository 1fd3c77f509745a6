// Presents the cluster as one master with replicas that Redis Sentinel monitors, and answers the
// commands that ask about it. The class is not thread-safe.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "beachdb/result.h"
#include "protocol/reply.h"
#include "protocol/request.h"
#include "reports/topology.h"
#include "server_base/cluster_control.h"
#include "service/service.h"

namespace beachdb::server {

struct SentinelEvent {
  const char* channel;
  std::string message;
};

class SentinelView {
 public:
  explicit SentinelView(service::Service& service) : service_(service) {}

  // Reads the cluster's current status. Returns the events to publish, which are none unless the
  // master's address or the list of replicas has changed.
  std::vector<SentinelEvent> Refresh();

  // Answers the command SENTINEL. `args` has at least two elements. Writes nothing on an error.
  Status AnswerSentinel(protocol::Arguments args, protocol::Reply& reply) const;
  std::string InfoText(protocol::Arguments args) const;

 private:
  const std::string& name() const { return service_.settings.sentinel_master_name; }
  std::span<const service::TopologyNode> replicas() const;
  SentinelEvent ReplicaEvent(const char* channel, const service::Endpoint& replica) const;
  bool IsOtherSentinel(const service::TopologyNode& node) const;
  std::size_t OtherSentinels() const;
  void WriteMaster(protocol::Reply& reply) const;
  void WriteReplicas(protocol::Reply& reply) const;
  void WriteSentinels(protocol::Reply& reply) const;
  void WriteQuorumCheck(protocol::Reply& reply) const;

  service::Service& service_;
  std::shared_ptr<const cluster::ClusterStatus> status_;
  std::vector<service::TopologyNode> nodes_;     // The first node is the master.
  std::optional<service::TopologyNode> latest_;  // the latest master, even if there is none now
};

}  // namespace beachdb::server
