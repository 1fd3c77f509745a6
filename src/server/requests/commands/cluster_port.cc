#include "commands/cluster_port.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "reports/shard_facts.h"
#include "reports/topology.h"
#include "service/call.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

using cluster::ShardingStatus;
using cluster::SlotRange;

struct SlotMaster {
  cluster::NodeId id = 0;
  Endpoint endpoint;
  std::uint16_t peer_port = 0;
  std::vector<SlotRange> slots = {};
};

struct SlotTable {
  std::vector<SlotMaster> masters;
  std::size_t slots_without_leader = 0;
  std::uint64_t epoch = 0;
};

// Returns an empty table if this node cannot name the master of every slot.
SlotTable SlotTableOf(const ShardingStatus& status) {
  SlotTable table;
  for (const ShardingStatus::Node& node : status.nodes) {
    const std::optional<Endpoint> endpoint = ParseEndpoint(node.report.cluster_address);
    const bool has_slots =
        std::ranges::count(status.shards, node.id, &ShardingStatus::Shard::master) > 0;
    if (!endpoint || !(node.live || has_slots)) continue;
    table.masters.push_back(
        {node.id, *endpoint, ParseEndpoint(node.addresses.peer).value_or(Endpoint()).port});
  }
  for (const ShardingStatus::Shard& shard : status.shards) {
    if (shard.is_sealed) continue;
    const SlotRange slots = cluster::SlotsOf(shard.number);
    const auto master = std::ranges::find(table.masters, shard.master, &SlotMaster::id);
    if (master == table.masters.end()) return {};
    std::vector<SlotRange>& ranges = master->slots;
    if (!ranges.empty() && ranges.back().last + 1 == slots.first) {
      ranges.back().last = slots.last;
    } else {
      ranges.push_back(slots);
    }
    if (shard.leader == 0) table.slots_without_leader += slots.size();
    table.epoch = std::max(table.epoch, shard.term);
  }
  // A node that has just been cut off stays ready for a few seconds.
  const bool is_cut_off =
      table.masters.size() == 1 && table.slots_without_leader == cluster::kSlots;
  return is_cut_off ? SlotTable() : table;
}

// Each node has three elements. Redis 7 adds a fourth, which go-redis 8 rejects.
void WriteSlotRanges(const SlotTable& table, protocol::Reply& reply) {
  std::vector<std::pair<SlotRange, const SlotMaster*>> ranges;
  for (const SlotMaster& master : table.masters) {
    for (const SlotRange slots : master.slots) ranges.emplace_back(slots, &master);
  }
  std::ranges::sort(ranges, {}, [](const auto& range) { return range.first.first; });
  reply.Array(ranges.size());
  for (const auto& [slots, master] : ranges) {
    reply.Array(3).Integer(slots.first).Integer(slots.last);
    reply.Array(3).Bytes(master->endpoint.host).Integer(master->endpoint.port);
    reply.Bytes(RedisNodeId(master->id));
  }
}

void WriteSlotMasters(const SlotTable& table, const Settings& settings, protocol::Reply& reply) {
  const bool tls = !settings.tls_cert.empty();
  reply.Array(table.masters.size());
  for (const SlotMaster& master : table.masters) {
    const Endpoint& at = master.endpoint;
    reply.Map(2).Bytes("slots").Array(2 * master.slots.size());
    for (const SlotRange slots : master.slots) reply.Integer(slots.first).Integer(slots.last);
    reply.Bytes("nodes").Array(1).Map(tls ? 8 : 7).Bytes("id").Bytes(RedisNodeId(master.id));
    reply.Bytes("port").Integer(at.port);
    if (tls) reply.Bytes("tls-port").Integer(at.port);
    reply.Bytes("ip").Bytes(at.host).Bytes("endpoint").Bytes(at.host).Bytes("role").Bytes("master");
    reply.Bytes("replication-offset").Integer(0).Bytes("health").Bytes("online");
  }
}

std::string SlotMastersText(const SlotTable& table, cluster::NodeId self, std::uint64_t now_ms) {
  std::string text;
  for (const SlotMaster& master : table.masters) {
    const bool myself = master.id == self;
    text += fmt::format("{} {}:{}@{} {}master - 0 {} {} connected", RedisNodeId(master.id),
                        master.endpoint.host, master.endpoint.port, master.peer_port,
                        myself ? "myself," : "", myself ? 0 : now_ms, table.epoch);
    for (const SlotRange slots : master.slots)
      text += fmt::format(" {}-{}", slots.first, slots.last);
    text += '\n';
  }
  return text;
}

// The state is ok while any shard works, because clients refuse to connect otherwise.
std::string SlotTableInfo(const SlotTable& table) {
  const std::size_t assigned = table.masters.empty() ? 0 : cluster::kSlots;
  const std::size_t working = assigned - table.slots_without_leader;
  return fmt::format(
      "cluster_state:{0}\r\ncluster_slots_assigned:{1}\r\ncluster_slots_ok:{2}\r\n"
      "cluster_slots_pfail:0\r\ncluster_slots_fail:{3}\r\ncluster_known_nodes:{4}\r\n"
      "cluster_size:{5}\r\ncluster_current_epoch:{6}\r\ncluster_my_epoch:{6}\r\n",
      working > 0 ? "ok" : "fail", assigned, working, table.slots_without_leader,
      table.masters.size(),
      std::ranges::count_if(table.masters, [](const auto& each) { return !each.slots.empty(); }),
      table.epoch);
}

}  // namespace

Status DescribeShardedCluster(const Service& service, std::string_view subcommand,
                              protocol::Reply& reply) {
  const auto status = ShardingStatusOf(service);
  const SlotTable table =
      status == nullptr || !service.FollowsCluster() ? SlotTable() : SlotTableOf(*status);
  if (subcommand == "info") return Call::Replied(reply.Text(SlotTableInfo(table)));
  if (status == nullptr) {
    return TryAgain(
        "the cluster is not sharded yet; run `beach cluster shard`, or use the main port with "
        "redis-cluster-mode");
  }
  if (table.masters.empty())
    return TryAgain("this node does not know the current masters; ask another node");
  if (subcommand == "slots") WriteSlotRanges(table, reply);
  if (subcommand == "shards") WriteSlotMasters(table, service.settings, reply);
  if (subcommand == "nodes")
    reply.Text(SlotMastersText(table, status->self, service.clock.WallMicros() / 1000));
  return OkStatus();
}

}  // namespace beachdb::service
