// Describes a cluster as one master with replicas, which is the form that clients of Redis Cluster
// and Redis Sentinel expect. Every node serves every request, so naming a master that is not the
// leader only costs a forward.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server_base/cluster_control.h"

namespace beachdb::service {

struct Endpoint {
  std::string host;  // An IPv6 address has no brackets.
  std::uint16_t port = 0;

  friend bool operator==(const Endpoint&, const Endpoint&) = default;
};

struct TopologyNode {
  cluster::NodeId id = 0;
  Endpoint client;
  std::uint16_t peer_port = 0;
  std::optional<Endpoint> sentinel;
  std::uint64_t applied_index = 0;
};

// Returns the master, followed by the other members that are live and ready. The master is the
// leader. Without a known leader it is this node if that is ready, and otherwise another member.
// Members with a malformed client address are omitted. The result may be empty.
std::vector<TopologyNode> TopologyOf(const cluster::ClusterStatus& status);

// Splits an advertised "host:port". Returns nullopt if it is malformed, or if the host has a
// character that could break a reply whose fields are separated by spaces or commas.
std::optional<Endpoint> ParseEndpoint(std::string_view address);
// Returns a node's ID as 40 hexadecimal digits. It starts with the 16 digits of cluster::IdText.
std::string RedisNodeId(cluster::NodeId id);

}  // namespace beachdb::service
