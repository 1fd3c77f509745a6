// Implements `beach cluster recover` for the root and the shards of a sharded cluster.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/strings.h"
#include "base/try.h"
#include "file_views/event_file.h"
#include "raft_store/offline_shards.h"
#include "tools/beach/cluster_offline.h"
#include "tools/beach/remote.h"

namespace beachdb::tools {
namespace {

using cluster::IdText;
using cluster::MemberReport;
using cluster::NodeId;
using cluster::ShardNumber;
using cluster::StoppedShardedNode;

Error RefusedRecovery(std::string why) { return {Code::kInvalidArgument, std::move(why)}; }

template <typename Predicate>
bool HasQuorumAmong(const cluster::Membership& members, Predicate survives) {
  const auto count = std::ranges::count_if(members.members, [&](const cluster::Member& member) {
    return member.voter && survives(member.id);
  });
  return std::cmp_greater_equal(count, members.majority());
}

// ---- the root -----------------------------------------------------------------------------------

Result<std::vector<NodeId>> ResolveLostNodes(const std::vector<std::string>& names,
                                             const MemberReport& root) {
  std::vector<NodeId> lost;
  for (const std::string& name : names) {
    const std::size_t before = lost.size();
    for (const cluster::Member& member : root.members.members) {
      if (name == member.addresses.peer || name == member.addresses.client ||
          (name.size() >= 4 && IdText(member.id).starts_with(name)))
        lost.push_back(member.id);
    }
    // An interrupted recovery may have removed the member already.
    const bool may_be_gone =
        root.node.unfinished == cluster::Unfinished::kRecover && root.members.voters() == 1;
    if (lost.size() == before + 1 || (lost.size() == before && may_be_gone)) continue;
    return RefusedRecovery(fmt::format(
        "'{}' names {}: use an ID, or at least its first four digits, from beach cluster inspect",
        EscapeBytes(name), lost.size() == before ? "no member" : "several members"));
  }
  return lost;
}

// Returns the shards of the node that have no quorum among the members of its root.
Result<std::vector<ShardNumber>> ShardsWithoutQuorum(const std::string& directory) {
  ASSIGN_OR_RETURN(const auto node, StoppedShardedNode::Lock(directory, OfflineOptions()));
  const auto is_member = [&](NodeId id) { return node.root().members.Find(id) != nullptr; };
  std::vector<ShardNumber> shards = node.HeldShards();
  std::erase_if(shards, [&](ShardNumber shard) {
    const Result<MemberReport> report = node.Inspect(shard);
    return !report.ok() || report->members.members.empty() || report->applied.seal ||
           HasQuorumAmong(report->members, is_member);
  });
  return shards;
}

// ---- a shard ------------------------------------------------------------------------------------

// Decides whether a shard may be recovered on the node of DIR, by what all survivors know.
class ShardRecovery {
 public:
  static Result<ShardRecovery> Prepare(const Common& common, const ClusterArguments& arguments) {
    ASSIGN_OR_RETURN(auto node, StoppedShardedNode::Lock(arguments.directory, OfflineOptions()));
    ShardRecovery recovery(arguments, std::move(node));
    const MemberReport& root = recovery.node_.root();
    RETURN_IF_ERROR(root.database);
    for (const std::string& directory : arguments.other_directories) {
      ASSIGN_OR_RETURN(auto other, StoppedShardedNode::Lock(directory, OfflineOptions()));
      RETURN_IF_ERROR(CheckSameCluster(arguments, root, directory, other.root()));
      recovery.others_.emplace_back(directory, std::move(other));
    }
    if (!common.server.empty()) RETURN_IF_ERROR(recovery.AskRunningNode(common));
    if (root.members.members.size() > 1 && recovery.others_.empty() && common.server.empty()) {
      return RefusedRecovery(
          "other nodes may have a more recent replica, or may know that the shard has split: name "
          "a running node with --connect, or the directories of the stopped survivors; if all "
          "other nodes are lost, first recover the root with --lost");
    }
    return recovery;
  }

  // Describes the survivors in `lines`. Returns why nothing must be changed, or an empty string.
  Result<std::string> Examine(ShardNumber shard, std::vector<std::string>& lines) {
    RETURN_IF_ERROR(node_.CheckHasNotSplit(shard));
    ASSIGN_OR_RETURN(const MemberReport own, node_.Inspect(shard));
    RETURN_IF_ERROR(own.database);
    lines.push_back(
        fmt::format("Entries after index {} are not known to be committed, but will be applied.",
                    own.commit_index));
    DescribeSurvivor(arguments_.directory, own, lines);
    Findings found;
    if (own.HasSoundLog()) found.survivors.insert(own.node.identity.node);
    RETURN_IF_ERROR(ExamineStopped(shard, own, found, lines));
    if (status_) RETURN_IF_ERROR(ExamineRunning(shard, own, found, lines));
    const auto survives = [&](NodeId node) { return found.survivors.contains(node); };
    if (found.has_leader ||
        (own.node.unfinished == cluster::Unfinished::kNone &&
         HasQuorumAmong(own.members, survives) && HasQuorumAmong(own.committed_members, survives)))
      return std::string("The survivors have a quorum, so it is enough to start them.");
    return found.more_recent.empty()
               ? ""
               : fmt::format("{} is more recent, so recover the shard there.", found.more_recent);
  }

  Result<cluster::AppliedState> Recover(ShardNumber shard) { return node_.Recover(shard); }

 private:
  struct Findings {
    std::set<NodeId> survivors;  // the nodes that have a sound replica
    std::string more_recent = {};
    bool has_leader = false;
  };

  ShardRecovery(const ClusterArguments& arguments, StoppedShardedNode node)
      : arguments_(arguments), node_(std::move(node)) {}

  Status AskRunningNode(const Common& common) {
    constexpr std::uint32_t kTimeoutMs = 5000;
    ASSIGN_OR_RETURN(const std::unique_ptr<Remote> remote, Remote::Connect(common, kTimeoutMs));
    ASSIGN_OR_RETURN(const std::string text, remote->AskText({"BEACH.CLUSTER", "STATUS", "JSON"}));
    ASSIGN_OR_RETURN(nlohmann::json status, ParseReport(text));
    if (EventWord(status, "cluster") != IdText(node_.root().node.identity.cluster) ||
        !status["sharding"].is_object()) {
      return RefusedRecovery(fmt::format(
          "{} does not know the shards of the cluster of {}: connect to another survivor",
          common.server, arguments_.directory));
    }
    status_ = std::move(status["sharding"]);
    return OkStatus();
  }

  Status ExamineStopped(ShardNumber shard, const MemberReport& own, Findings& found,
                        std::vector<std::string>& lines) const {
    cluster::LogPosition latest = own.last;
    for (const auto& [directory, other] : others_) {
      RETURN_IF_ERROR(other.CheckHasNotSplit(shard));
      if (!other.Holds(shard)) continue;
      ASSIGN_OR_RETURN(const MemberReport report, other.Inspect(shard));
      DescribeSurvivor(directory, report, lines);
      if (report.node.identity.diverged || !report.database.ok()) continue;
      if (report.HasSoundLog()) found.survivors.insert(report.node.identity.node);
      if (!cluster::IsMoreRecent(report.last, latest)) continue;
      latest = report.last;
      found.more_recent = directory;
    }
    return OkStatus();
  }

  Status ExamineRunning(ShardNumber number, const MemberReport& own, Findings& found,
                        std::vector<std::string>& lines) {
    nlohmann::json& shards = (*status_)["shards"];
    const auto shard = std::ranges::find_if(shards, [number](const nlohmann::json& one) {
      return EventNumber(one, "number") == number && EventWord(one, "state") != "sealed";
    });
    if (shard == shards.end()) {
      return RefusedRecovery(fmt::format(
          "shard {} has split, or the running nodes do not know it: recover only the shards that "
          "beach cluster status lists without a leader",
          number));
    }
    found.has_leader = !EventWord(*shard, "leader").empty();
    for (const nlohmann::json& replica : (*shard)["replicas"]) {
      const std::string node = EventWord(replica, "node");
      const std::string state = EventWord(replica, "state");
      const std::uint64_t applied = EventNumber(replica, "applied_index");
      if (node == IdText(own.node.identity.node) || state == "silent" || state == "missing" ||
          state == "diverged")
        continue;
      lines.push_back(fmt::format("Node {} runs, and has applied index {}.", node, applied));
      for (const cluster::Member& member : own.members.members) {
        if (IdText(member.id) == node) found.survivors.insert(member.id);
      }
      if (applied > own.last.index) found.more_recent = "Node " + node;
    }
    return OkStatus();
  }

  const ClusterArguments& arguments_;
  StoppedShardedNode node_;
  std::vector<std::pair<std::string, StoppedShardedNode>> others_;
  std::optional<nlohmann::json> status_;  // the field "sharding" of a running node's status
};

// Prints one JSON object or one paragraph. Returns whether the shard was recovered.
Result<bool> RecoverOneShard(const Common& common, const ClusterArguments& arguments,
                             ShardRecovery& recovery, ShardNumber shard, Console& console) {
  std::vector<std::string> lines = {
      fmt::format("Recovery makes this node the only member of shard {}.", shard),
      "Acknowledged writes to its slots that this node has not received will be lost."};
  ASSIGN_OR_RETURN(const std::string obstacle, recovery.Examine(shard, lines));
  JsonObject json;
  json.Add("shard", shard);
  if (!obstacle.empty() || !arguments.yes) {
    if (!obstacle.empty()) json.Bytes("obstacle", obstacle);
    lines.push_back("Nothing was changed. " +
                    (obstacle.empty() ? "Add --yes to recover." : obstacle));
    PrintOffline(common, json.Add("recovered", false), lines, console);
    return false;
  }
  if (!common.json) PrintOffline(common, json, lines, console);
  RETURN_IF_ERROR(console.Flush());
  ASSIGN_OR_RETURN(const cluster::AppliedState state, recovery.Recover(shard));
  lines = {fmt::format("Recovered shard {}. Start beachd, and the balancer adds replicas.", shard)};
  if (state.seal) {
    lines.push_back(fmt::format(
        "Its log ended with a split. After the start, also recover the shards {} and {}.",
        state.seal->seal.lower, state.seal->seal.upper));
  }
  PrintOffline(common, json.Add("recovered", true), lines, console);
  return true;
}

}  // namespace

Outcome RecoverShardedRoot(const Common& common, const ClusterArguments& arguments,
                           Console& console) {
  const std::string& directory = arguments.directory;
  ASSIGN_OR_RETURN(const MemberReport report, cluster::Inspect(directory, OfflineOptions()));
  RETURN_IF_ERROR(report.database);
  if (!report.node.identity.sharded)
    return RefusedRecovery(directory + " does not belong to a sharded cluster: remove --lost");
  ASSIGN_OR_RETURN(const std::vector<NodeId> lost, ResolveLostNodes(arguments.lost, report));
  RETURN_IF_ERROR(cluster::CheckLostNodes(report, lost));
  std::vector<std::string> lines = {
      fmt::format("Recovery makes node {} the only voter of the root, which holds no keys.",
                  IdText(report.node.identity.node)),
      "Use it only if a majority of the nodes is lost for good, and on only one survivor.",
      "Changes of the members and the settings that this node has not received will be lost."};
  for (const NodeId node : lost)
    lines.push_back(fmt::format("Node {} will be removed, and banned for good.", IdText(node)));
  DescribeSurvivor(directory, report, lines);
  ASSIGN_OR_RETURN(const std::string best, CompareSurvivors(arguments, report, lines));
  JsonObject json;
  json.Add("last_term", report.last.term).Add("last_index", report.last.index);
  json.Add("commit_index", report.commit_index).Bytes("most_recent", best);
  if (best != directory || !arguments.yes) {
    lines.push_back(best != directory
                        ? fmt::format("Nothing was changed. Recover {} instead.", best)
                        : "Nothing was changed. Add --yes to recover.");
    PrintOffline(common, json.Add("recovered", false), lines, console);
    return kExitNotFound;
  }
  if (!common.json) PrintOffline(common, json, lines, console);
  RETURN_IF_ERROR(console.Flush());
  ASSIGN_OR_RETURN(const auto state, cluster::RecoverRoot(directory, OfflineOptions(), lost));
  ASSIGN_OR_RETURN(const std::vector<ShardNumber> shards,
                   ShardsWithoutQuorum(directory).WithContext("the root is recovered, but "));
  lines = {"Recovered the root. The other survivors keep their directories, and catch up."};
  if (!shards.empty()) {
    lines.push_back(fmt::format(
        "Shards of this node have lost their quorum too. See: beach cluster recover {} --shard {}",
        directory, fmt::join(shards, ",")));
  }
  lines.emplace_back(
      "After the start of beachd, beach cluster status lists any shards without a leader.");
  json.Add("recovered", true).Add("cluster", IdText(state.cluster));
  PrintOffline(common,
               json.Raw("shards_without_quorum", fmt::format("[{}]", fmt::join(shards, ","))),
               lines, console);
  return kExitDone;
}

Outcome RecoverShards(const Common& common, const ClusterArguments& arguments, Console& console) {
  ASSIGN_OR_RETURN(ShardRecovery recovery, ShardRecovery::Prepare(common, arguments));
  ExitCode code = kExitDone;
  for (const ShardNumber shard : arguments.shards) {
    ASSIGN_OR_RETURN(const bool recovered,
                     RecoverOneShard(common, arguments, recovery, shard, console));
    if (!recovered) code = kExitNotFound;
  }
  return code;
}

}  // namespace beachdb::tools
