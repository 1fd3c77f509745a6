#include "reports/cluster_report.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/json_object.h"
#include "base/strings.h"
#include "reports/cluster_diagnosis.h"
#include "reports/shard_facts.h"

namespace beachdb::service {
namespace {

using cluster::ClusterStatus;
using cluster::IdText;
using cluster::MemberStatus;
using cluster::ShardingStatus;

using TextRow = std::vector<std::string>;

// Returns one line for each row, with the cells aligned in columns.
// REQUIRES: there is a row, and all have the same number of cells.
std::string TextTable(const std::vector<TextRow>& rows) {
  std::vector<std::size_t> widths(rows.front().size());
  for (const TextRow& row : rows) {
    for (std::size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], row[i].size());
  }
  std::string text;
  for (const TextRow& row : rows) {
    for (std::size_t i = 0; i + 1 < row.size(); ++i)
      text += fmt::format("{:{}}  ", row[i], widths[i]);
    text += row.back() + "\n";
  }
  return text;
}

std::string IdOrNone(std::uint64_t id) { return id == 0 ? "none" : IdText(id); }
std::string IdOrNull(std::uint64_t id) { return id == 0 ? "null" : JsonQuote(IdText(id)); }

// ---- members ------------------------------------------------------------------------------------

std::string_view MemberRole(const ClusterStatus& status, const MemberStatus& member) {
  if (member.member.id == status.self) return RoleName(status.role);
  if (member.member.id == status.leader) return "leader";
  return member.member.voter ? "follower" : "learner";
}

std::string_view MemberState(const MemberStatus& member) {
  if (!member.live) return "silent";
  if (!member.report) return "live";
  const cluster::Condition condition = member.report->condition();
  if (condition == cluster::Condition::kDiverged) return "diverged";
  if (member.report->stopping) return "stopping";
  if (member.report->snapshot_bytes > 0) return "snapshot";
  if (VerdictOf(condition) == cluster::Verdict::kStuck) return "stuck";
  if (member.report->low_on_space) return "low-space";
  if (condition == cluster::Condition::kBacklog) return "behind";
  return condition == cluster::Condition::kSlowSyncs ? "slow" : "live";
}

TextRow MemberRowOf(const ClusterStatus& status, const MemberStatus& member) {
  const bool has_index = member.report || member.member.id == status.self;
  return {IdText(member.member.id),
          std::string(MemberRole(status, member)),
          EscapePeerText(AddressesOf(member).peer),
          EscapePeerText(AddressesOf(member).client),
          has_index ? std::to_string(AppliedIndexOf(status, member)) : "-",
          has_index ? std::to_string(LagOf(status, member)) : "-",
          std::string(MemberState(member)),
          member.report ? IdText(member.report->config_digest) : "-"};
}

std::string MemberTable(const ClusterStatus& status) {
  std::vector<TextRow> rows = {
      {"ID", "ROLE", "PEER ADDRESS", "CLIENT ADDRESS", "APPLIED", "LAG", "STATE", "CONFIG"}};
  for (const MemberStatus& member : status.members) rows.push_back(MemberRowOf(status, member));
  return TextTable(rows);
}

std::string NodeReportJson(const cluster::NodeReport& report) {
  JsonObject checksum;
  checksum.Add("index", report.checksum.index)
      .Add("hash", IdText(report.checksum.hash))
      .Add("keys", report.checksum.keys);
  return JsonObject()
      .Add("protocol_version", report.protocol_version)
      .Add("wall_ms", report.wall_ms)
      .Add("term", report.term)
      .Raw("leader", IdOrNull(report.leader))
      .Add("last_index", report.last_index)
      .Add("config_digest", IdText(report.config_digest))
      .Add("low_on_space", report.low_on_space)
      .Add("diverged", report.diverged)
      .Add("stopping", report.stopping)
      .Add("snapshot_bytes_done", report.snapshot_bytes_done)
      .Add("snapshot_bytes", report.snapshot_bytes)
      .Raw("checksum", checksum.Text())
      .Text();
}

std::string MemberJson(const ClusterStatus& status, const MemberStatus& member) {
  return JsonObject()
      .Add("id", IdText(member.member.id))
      .Add("voter", member.member.voter)
      .Add("live", member.live)
      .Add("leader", member.member.id == status.leader)
      .Add("peer_address", AddressesOf(member).peer)
      .Add("client_address", AddressesOf(member).client)
      .Add("sentinel_address", AddressesOf(member).sentinel)
      .Add("applied_index", AppliedIndexOf(status, member))
      .Add("lag", LagOf(status, member))
      .Add("state", MemberState(member))
      .Add("silent_ms", member.silent_ms)
      .Add("clock_offset_ms", member.clock_offset_ms)
      .Add("link_error", member.link_error)
      .Raw("report", member.report ? NodeReportJson(*member.report) : "null")
      .Text();
}

std::string ClusterCountersJson(const cluster::ClusterCounters& counters) {
  return JsonObject()
      .Add("elections", counters.elections)
      .Add("leader_changes", counters.leader_changes)
      .Add("snapshots_sent", counters.snapshots_sent)
      .Add("snapshots_installed", counters.snapshots_installed)
      .Add("log_syncs", counters.log_syncs)
      .Add("log_sync_nanos", counters.log_sync_nanos)
      .Add("forwards", counters.forwards)
      .Text();
}

// ---- shards -------------------------------------------------------------------------------------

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
      .Raw("leader", IdOrNull(shard.leader))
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

// Returns a summary line, tables of the nodes and the shards, and a line for each move and split.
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

// Returns the JSON object `sharding` of docs/reference/cluster-clients.md.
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

}  // namespace

std::string ClusterStatusText(const ClusterStatus& status,
                              const cluster::ShardingStatus* sharding) {
  const ClusterDiagnosis diagnosis = DiagnoseCluster(status, sharding);
  std::string text = fmt::format(
      "{}: cluster {}, term {}, leader {}, commit index {}; this node is {} ({})\n",
      diagnosis.healthy ? "Healthy" : "Not healthy", IdOrNone(status.cluster), status.term,
      IdOrNone(status.leader), status.commit_index, IdText(status.self), RoleName(status.role));
  if (!status.members.empty()) text += "\n" + MemberTable(status);
  if (sharding != nullptr) text += "\n" + ShardingStatusText(*sharding);
  if (!diagnosis.problems.empty()) text += "\n";
  for (const std::string& problem : diagnosis.problems) text += "- " + problem + "\n";
  return text;
}

std::string ClusterStatusJson(const ClusterStatus& status,
                              const cluster::ShardingStatus* sharding) {
  ClusterDiagnosis diagnosis = DiagnoseCluster(status, sharding);
  for (std::string& problem : diagnosis.problems) problem = JsonQuote(problem);
  std::vector<std::string> members;
  members.reserve(status.members.size());
  for (const MemberStatus& member : status.members) members.push_back(MemberJson(status, member));
  JsonObject json;
  json.Raw("cluster", IdOrNull(status.cluster))
      .Add("node", IdText(status.self))
      .Add("role", RoleName(status.role))
      .Add("term", status.term)
      .Raw("leader", IdOrNull(status.leader))
      .Add("healthy", diagnosis.healthy)
      .Raw("problems", JsonArray(diagnosis.problems))
      .Add("commit_index", status.commit_index)
      .Add("applied_index", status.applied_index)
      .Add("log_first_index", status.log_first_index)
      .Add("log_last_index", status.log_last_index)
      .Add("log_bytes", status.log_bytes)
      .Add("durable_replicas", status.durable_replicas)
      .Add("cluster_version", status.version)
      .Add("clock_lead_ms", status.clock_lead_ms)
      .Raw("counters", ClusterCountersJson(status.counters))
      .Raw("members", JsonArray(members));
  if (sharding != nullptr) json.Raw("sharding", ShardingStatusJson(*sharding));
  return json.Text();
}

std::string ClusterInfoLines(const ClusterStatus& status) {
  std::string lines =
      fmt::format("raft_role:{}\r\nraft_cluster:{}\r\nraft_node:{}\r\nraft_leader:{}\r\n",
                  RoleName(status.role), IdOrNone(status.cluster), IdText(status.self),
                  IdOrNone(status.leader));
  int number = 0;
  for (const MemberStatus& member : status.members) {
    lines += fmt::format("raft_member{}:id={},voter={:d},state={},lag={},address={}\r\n", number++,
                         IdText(member.member.id), member.member.voter, MemberState(member),
                         LagOf(status, member), EscapePeerText(AddressesOf(member).client));
  }
  return lines;
}

}  // namespace beachdb::service
