// Implements CLUSTER and ASKING for clients of Redis Cluster. On the main port they see one shard
// that has all slots. Every node serves every key there, so no command is redirected with MOVED or
// ASK. cluster_port.h has the answers on redis-cluster-port.
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "base/try.h"
#include "commands/cluster_port.h"
#include "commands/subcommands.h"
#include "commands/table.h"
#include "protocol/hash_slot.h"
#include "reports/topology.h"
#include "service/call.h"
#include "service/command_docs.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

using protocol::HashSlotOf;
using protocol::kHashSlots;

Error ClusterSupportDisabled() {
  return InvalidArgument("This instance has cluster support disabled");
}

Status ReplyKeySlot(Call& call) {
  // The hash is computed on the event loop thread, so its input must be limited.
  constexpr std::size_t kHashedBytesMax = 64u << 10;
  if (call.args[2].size() > kHashedBytesMax)
    return InvalidArgument("the key is too long: the limit is 64 KiB");
  return call.ReplyInteger(HashSlotOf(call.args[2]));
}

// Each node has three elements. Redis 7 adds a fourth, which go-redis 8 rejects.
void WriteClusterSlots(const std::vector<TopologyNode>& nodes, protocol::Reply& reply) {
  reply.Array(1).Array(2 + nodes.size()).Integer(0).Integer(kHashSlots - 1);
  for (const TopologyNode& node : nodes)
    reply.Array(3).Bytes(node.client.host).Integer(node.client.port).Bytes(RedisNodeId(node.id));
}

void WriteClusterShards(const std::vector<TopologyNode>& nodes, const Settings& settings,
                        protocol::Reply& reply) {
  const bool tls = !settings.tls_cert.empty();
  reply.Array(1).Map(2).Bytes("slots").Array(2).Integer(0).Integer(kHashSlots - 1);
  reply.Bytes("nodes").Array(nodes.size());
  for (const TopologyNode& node : nodes) {
    reply.Map(tls ? 8 : 7).Bytes("id").Bytes(RedisNodeId(node.id));
    reply.Bytes("port").Integer(node.client.port);
    if (tls) reply.Bytes("tls-port").Integer(node.client.port);
    reply.Bytes("ip").Bytes(node.client.host).Bytes("endpoint").Bytes(node.client.host);
    reply.Bytes("role").Bytes(&node == &nodes.front() ? "master" : "replica");
    reply.Bytes("replication-offset").Integer(node.applied_index).Bytes("health").Bytes("online");
  }
}

std::string ClusterNodesText(const cluster::ClusterStatus& status,
                             const std::vector<TopologyNode>& nodes, std::int64_t now_ms) {
  std::string text;
  for (const TopologyNode& node : nodes) {
    const bool master = &node == &nodes.front();
    const bool myself = node.id == status.self;
    text += fmt::format("{} {}:{}@{} {}{} {} 0 {} {} connected{}\n", RedisNodeId(node.id),
                        node.client.host, node.client.port, node.peer_port, myself ? "myself," : "",
                        master ? "master" : "slave", master ? "-" : RedisNodeId(nodes.front().id),
                        myself ? 0 : now_ms, status.term, master ? " 0-16383" : "");
  }
  return text;
}

std::string ClusterInfoText(const Service& service, const cluster::ClusterStatus& status,
                            std::size_t nodes) {
  // The clients of a sharded cluster do not need the root's leader.
  const bool works = service.is_sharded() ? service.ready() : status.leader != 0;
  return fmt::format(
      "cluster_state:{0}\r\ncluster_slots_assigned:{1}\r\ncluster_slots_ok:{1}\r\n"
      "cluster_slots_pfail:0\r\ncluster_slots_fail:0\r\ncluster_known_nodes:{2}\r\n"
      "cluster_size:{3}\r\ncluster_current_epoch:{4}\r\ncluster_my_epoch:{4}\r\n",
      works && nodes > 0 ? "ok" : "fail", nodes > 0 ? kHashSlots : 0, nodes, nodes > 0 ? 1 : 0,
      status.term);
}

Status RedisCluster(Call& call) {
  const bool enabled = call.in_redis_cluster_mode();
  if (!enabled && FindSubcommand(*call.command.spec, call.args[1]) == nullptr)
    return ClusterSupportDisabled();
  ASSIGN_OR_RETURN(const std::string_view subcommand, CheckSubcommand(call));
  if (subcommand == "help") return ReplyHelp(call);
  if (!enabled) return ClusterSupportDisabled();
  if (subcommand == "keyslot") return ReplyKeySlot(call);
  const auto status = call.service.cluster->status();
  if (subcommand == "myid") return Call::Replied(call.reply.Bytes(RedisNodeId(status->self)));
  if (call.pipeline.client.on_cluster_port)
    return DescribeShardedCluster(call.service, subcommand, call.reply);
  const std::vector<TopologyNode> nodes = TopologyOf(*status);
  if (subcommand == "info")
    return Call::Replied(call.reply.Text(ClusterInfoText(call.service, *status, nodes.size())));
  if (nodes.empty()) return TryAgain("this node knows no live member of a cluster");
  if (subcommand == "slots") WriteClusterSlots(nodes, call.reply);
  if (subcommand == "shards") WriteClusterShards(nodes, call.service.settings, call.reply);
  if (subcommand == "nodes") call.reply.Text(ClusterNodesText(*status, nodes, call.now_ms()));
  return OkStatus();
}

Status Asking(Call& call) {
  return call.in_redis_cluster_mode() ? call.ReplyOk() : ClusterSupportDisabled();
}

}  // namespace

// These commands have Route::kSession because it needs no read barrier. Clients can therefore
// discover the nodes while there is no leader.
std::span<const CommandRow> RedisClusterCommands() {
  using enum Route;
  static constexpr CommandRow kCommands[] = {
      {{.name = "cluster", .arity = -2, .route = kSession, .run = RedisCluster, .flags = kInMulti},
       {.syntax = "subcommand [argument ...]",
        .summary = "Describes the cluster to clients of Redis Cluster. It needs redis-cluster-mode "
                   "or redis-cluster-port.",
        .cost = "O(n) for n members"}},
      {{.name = "asking", .arity = 1, .route = kSession, .run = Asking, .flags = kInMulti},
       {.summary = "Has no effect, because no node sends ASK. It needs redis-cluster-mode or "
                   "redis-cluster-port.",
        .cost = "O(1)",
        .group = "connection",
        .flags = kDocFast}},
  };
  return kCommands;
}

}  // namespace beachdb::service
