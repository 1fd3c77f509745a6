#include "reports/shard_report.h"

#include <algorithm>
#include <cstdint>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/json_object.h"
#include "base/strings.h"
#include "reports/cluster_diagnosis.h"
#include "reports/shard_facts.h"
#include "reports/text_table.h"

namespace beachdb::service {
namespace {

using cluster::IdText;
using cluster::ShardingStatus;

// Commands accept any unique prefix of an ID, and the table of shards would be too wide without it.
std::string ShortIdText(const ShardingStatus& status, cluster::NodeId id) {
  const std::string text = IdText(id);
  const std::string prefix = text.substr(0, 6);
  const bool is_unique = std::ranges::none_of(status.nodes, [&](const ShardingStatus::Node& node) {
    return node.id != id && IdText(node.id).starts_with(prefix);
  });
  return is_unique ? prefix : text;
}

bool IsDrainingNode(const ShardingStatus& status, cluster::NodeId node) {
  return std::ranges::count(status.settings.draining, node) > 0;
}

std::vector<std::uint64_t> HashedDatabasesOf(const cluster::Layout& layout) {
  std::vector<std::uint64_t> databases;
  for (int database = 0; database < cluster::Layout::kDatabases; ++database) {
    if (layout.IsHashed(database)) databases.push_back(static_cast<std::uint64_t>(database));
  }
  return databases;
}

std::vector<std::uint64_t> WholeDatabasesOf(const cluster::Layout& layout,
                                            cluster::ShardNumber shard) {
  std::vector<std::uint64_t> databases;
  for (int database = 0; database < cluster::Layout::kDatabases; ++database) {
    if (!layout.IsHashed(database) && cluster::SlotsOf(shard).Contains(cluster::HomeSlot(database)))
      databases.push_back(static_cast<std::uint64_t>(database));
  }
  return databases;
}

std::string DatabaseListText(const std::vector<std::uint64_t>& databases) {
  return databases.empty() ? "-" : fmt::format("{}", fmt::join(databases, ","));
}

std::string NodeShareTable(const ShardingStatus& status, const std::vector<ShardFacts>& shards) {
  std::vector<TextRow> rows = {
      {"ID", "ZONE", "REPLICAS", "LEADS", "SIZE", "FREE", "COMMANDS/S", "STATE"}};
  for (const ShardingStatus::Node& node : status.nodes) {
    const NodeShare share = ShareOf(shards, node.id);
    const char* const activity = IsDrainingNode(status, node.id) ? "draining" : "live";
    rows.push_back({IdText(node.id),
                    node.report.zone.empty() ? "-" : EscapePeerText(node.report.zone),
                    std::to_string(share.replicas), std::to_string(share.leaderships),
                    FormatBytes(share.bytes), node.live ? FormatBytes(node.report.free_bytes) : "-",
                    std::to_string(share.commands_per_second), node.live ? activity : "silent"});
  }
  return TextTable(rows);
}

std::string ShardTable(const ShardingStatus& status, const std::vector<ShardFacts>& shards) {
  std::vector<TextRow> rows = {{"SHARD", "SLOTS", "WHOLE DATABASES", "SIZE", "KEYS", "COMMANDS/S",
                                "STATE", "LEADER", "REPLICAS"}};
  for (const ShardFacts& facts : shards) {
    const ShardingStatus::Shard& shard = *facts.shard;
    if (shard.is_sealed) continue;
    std::vector<std::string> replicas;
    replicas.reserve(facts.replicas.size());
    for (const ReplicaFacts& replica : facts.replicas) {
      replicas.push_back(ShortIdText(status, replica.member.node) +
                         (replica.state == "live" ? "" : fmt::format("({})", replica.state)));
    }
    const cluster::SlotRange slots = cluster::SlotsOf(shard.number);
    rows.push_back({std::to_string(shard.number), fmt::format("{}-{}", slots.first, slots.last),
                    DatabaseListText(WholeDatabasesOf(status.settings.layout, shard.number)),
                    FormatBytes(facts.bytes), std::to_string(facts.keys),
                    std::to_string(facts.commands_per_second), std::string(facts.state),
                    shard.leader == 0 ? "-" : ShortIdText(status, shard.leader),
                    replicas.empty() ? "-" : fmt::format("{}", fmt::join(replicas, " "))});
  }
  return TextTable(rows);
}

std::string ShardChangeLines(const std::vector<ShardFacts>& shards) {
  std::string lines;
  for (const ShardFacts& facts : shards) {
    const cluster::ShardNumber number = facts.shard->number;
    if (facts.state == "sealed" || facts.state == "splitting") {
      lines += fmt::format("Shard {} is splitting into {} and {}.\n", number,
                           cluster::LowerChildOf(number), cluster::UpperChildOf(number));
    }
    for (const ReplicaFacts& replica : facts.replicas) {
      if (replica.member.voter) continue;
      lines +=
          fmt::format("Shard {} is being copied to member {}", number, IdText(replica.member.node));
      if (replica.report != nullptr && replica.report->snapshot_bytes > 0) {
        lines +=
            fmt::format(", which has {} of {}", FormatBytes(replica.report->snapshot_bytes_done),
                        FormatBytes(replica.report->snapshot_bytes));
      }
      lines += ".\n";
    }
  }
  return lines;
}

std::string ShardReplicaJson(const ReplicaFacts& replica) {
  static const cluster::ReplicaReport kNoReport;
  const cluster::ReplicaReport& report = replica.report != nullptr ? *replica.report : kNoReport;
  return JsonObject()
      .Add("node", IdText(replica.member.node))
      .Add("voter", replica.member.voter)
      .Add("state", replica.state)
      .Add("bytes", report.bytes)
      .Add("applied_index", report.applied_index)
      .Add("snapshot_bytes_done", report.snapshot_bytes_done)
      .Add("snapshot_bytes", report.snapshot_bytes)
      .Text();
}

std::string ShardJson(const cluster::Layout& layout, const ShardFacts& facts) {
  const ShardingStatus::Shard& shard = *facts.shard;
  std::vector<std::string> replicas;
  replicas.reserve(facts.replicas.size());
  for (const ReplicaFacts& replica : facts.replicas) replicas.push_back(ShardReplicaJson(replica));
  return JsonObject()
      .Add("number", shard.number)
      .Add("first_slot", cluster::SlotsOf(shard.number).first)
      .Add("last_slot", cluster::SlotsOf(shard.number).last)
      .Add("whole_databases", WholeDatabasesOf(layout, shard.number))
      .Add("state", facts.state)
      .Raw("leader", shard.leader == 0 ? "null" : JsonQuote(IdText(shard.leader)))
      .Add("term", shard.term)
      .Add("commit_index", facts.commit_index)
      .Add("bytes", facts.bytes)
      .Add("keys", facts.keys)
      .Add("commands_per_second", facts.commands_per_second)
      .Raw("replicas", JsonArray(replicas))
      .Text();
}

std::string ShardedNodeJson(const ShardingStatus& status, const ShardingStatus::Node& node,
                            const NodeShare& share) {
  return JsonObject()
      .Add("id", IdText(node.id))
      .Add("live", node.live)
      .Add("draining", IsDrainingNode(status, node.id))
      .Add("zone", node.report.zone)
      .Add("cluster_address", node.report.cluster_address)
      .Add("replicas", share.replicas)
      .Add("replicas_max", node.report.replicas_max)
      .Add("leaderships", share.leaderships)
      .Add("bytes", share.bytes)
      .Add("free_bytes", node.report.free_bytes)
      .Add("commands_per_second", share.commands_per_second)
      .Text();
}

}  // namespace

std::string ShardingStatusText(const ShardingStatus& status) {
  const std::vector<ShardFacts> shards = FactsOfShards(status);
  const std::string changes = ShardChangeLines(shards);
  const char* const balance = status.is_balanced ? "balanced" : "not balanced yet";
  return fmt::format(
      "Sharded: {} shards with up to {} replicas, hashed databases {}; {}\n\n{}\n{}{}{}",
      std::ranges::count_if(shards, [](const auto& facts) { return !facts.shard->is_sealed; }),
      status.settings.replicas, DatabaseListText(HashedDatabasesOf(status.settings.layout)),
      status.settings.balances ? balance : "the balancer is off", NodeShareTable(status, shards),
      ShardTable(status, shards), changes.empty() ? "" : "\n", changes);
}

std::string ShardingStatusJson(const ShardingStatus& status) {
  const std::vector<ShardFacts> facts = FactsOfShards(status);
  std::vector<std::string> nodes;
  nodes.reserve(status.nodes.size());
  for (const ShardingStatus::Node& node : status.nodes)
    nodes.push_back(ShardedNodeJson(status, node, ShareOf(facts, node.id)));
  std::vector<std::string> shards;
  shards.reserve(facts.size());
  for (const ShardFacts& shard : facts) shards.push_back(ShardJson(status.settings.layout, shard));
  return JsonObject()
      .Add("hashed_databases", HashedDatabasesOf(status.settings.layout))
      .Add("replica_count", status.settings.replicas)
      .Add("balancer", status.settings.balances)
      .Add("balanced", status.is_balanced)
      .Raw("nodes", JsonArray(nodes))
      .Raw("shards", JsonArray(shards))
      .Text();
}

}  // namespace beachdb::service
