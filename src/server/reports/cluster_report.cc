#include "reports/cluster_report.h"

#include <cstdint>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "base/json_object.h"
#include "reports/cluster_diagnosis.h"
#include "reports/shard_report.h"
#include "reports/text_table.h"

namespace beachdb::service {
namespace {

using cluster::ClusterStatus;
using cluster::IdText;
using cluster::MemberStatus;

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

std::string IdOrNone(std::uint64_t id) { return id == 0 ? "none" : IdText(id); }
std::string IdOrNull(std::uint64_t id) { return id == 0 ? "null" : JsonQuote(IdText(id)); }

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
