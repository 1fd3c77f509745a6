// Implements the `beach cluster` commands that work on the directory of a stopped member.
#include "tools/beach/cluster_offline.h"

#include <filesystem>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "archive/restore/expiry_clock.h"
#include "base/json_object.h"
#include "base/try.h"
#include "format/member_files.h"
#include "io/environment.h"
#include "raft_store/offline_shards.h"
#include "text/encodings.h"
#include "tools/beach/database.h"
#include "tools/beach/indexes.h"

namespace beachdb::tools {
namespace {

using cluster::IdText;
using cluster::MemberReport;

std::string LogPositionText(cluster::LogPosition position) {
  return fmt::format("term {}, index {}", position.term, position.index);
}

std::vector<std::string> OfflineProblems(const MemberReport& report) {
  std::vector<std::string> problems;
  if (report.node.unfinished != cluster::Unfinished::kNone) {
    problems.push_back(fmt::format("`beach cluster {}` was interrupted: run it again",
                                   cluster::UnfinishedName(report.node.unfinished)));
  }
  if (report.node.identity.diverged)
    problems.emplace_back("a comparison found that this node's data differs from the majority's");
  if (!report.database.ok())
    problems.push_back("the database is unreadable: " + report.database.error().message());
  if (!report.log.ok())
    problems.push_back("the log is unreadable: " + report.log.error().message());
  if (report.log_salvaged) {
    problems.push_back(
        fmt::format("a recovery keeps the entries up to index {}, and loses any later ones",
                    report.last.index));
  }
  // An interrupted operation may have removed the log on purpose.
  if (report.log_lost && report.node.unfinished == cluster::Unfinished::kNone) {
    const cluster::ShardNumber shard = report.applied.shard_number();
    problems.push_back(fmt::format(
        "the log and the vote are missing, or are older than the database: if the other members "
        "have a quorum, run `beach cluster rejoin DIR{}`",
        shard == cluster::kRootShard ? "" : fmt::format(" --shard {}", shard)));
  }
  return problems;
}

// Returns an error if `directory` is that of one replica inside a node's data directory.
Status CheckIsNoReplica(const std::string& directory) {
  std::error_code unknown;
  const std::filesystem::path path = std::filesystem::canonical(directory, unknown);
  const std::filesystem::path data = path.parent_path().parent_path();
  if (path.parent_path().filename() != kShardsFolder ||
      !std::filesystem::exists(data / kShardsName, unknown))
    return OkStatus();
  return Error(Code::kInvalidArgument,
               fmt::format("{} is only one replica of a node: name {}, and add --shard {}",
                           directory, data.string(), path.filename().string()));
}

// Returns the report on the replica that --shard chooses, or on the root.
Result<MemberReport> InspectChosen(const Common& common, const std::string& directory) {
  if (common.shard <= cluster::kRootShard) return cluster::Inspect(directory, OfflineOptions());
  ASSIGN_OR_RETURN(const auto node, cluster::StoppedShardedNode::Lock(directory, OfflineOptions()));
  return node.Inspect(common.shard);
}

// Adds the shards of a sharded node to the report on its root. An unreadable list is a problem.
void DescribeHeldShards(const std::string& directory, JsonObject& json,
                        std::vector<std::string>& lines, std::vector<std::string>& problems) {
  const auto node = cluster::StoppedShardedNode::Lock(directory, OfflineOptions());
  if (!node.ok()) return problems.push_back(node.error().message());
  const std::vector<cluster::ShardNumber> held = node->HeldShards();
  json.Raw("shards", fmt::format("[{}]", fmt::join(held, ",")));
  lines.push_back(held.empty() ? "shards      none"
                               : fmt::format("shards      {} (--shard N describes one)",
                                             fmt::join(held, ", ")));
}

Outcome RejoinShard(const Common& common, const std::string& directory, Console& console) {
  ASSIGN_OR_RETURN(auto node, cluster::StoppedShardedNode::Lock(directory, OfflineOptions()));
  ASSIGN_OR_RETURN(const std::string old_data, node.Discard(common.shard));
  PrintOffline(
      common, JsonObject().Add("shard", common.shard).Bytes("old_data", old_data),
      {fmt::format("The old replica is now in {}. Remove it when the cluster is healthy.",
                   old_data),
       fmt::format("Start beachd. The balancer replaces the replica while shard {} has a quorum.",
                   common.shard)},
      console);
  return kExitDone;
}

}  // namespace

Options OfflineOptions() {
  Options options;
  options.log = [](LogLevel level, std::string_view line) {
    if (level >= LogLevel::kWarning) Say("beach", "note: " + std::string(line));
  };
  options.environment = &SystemEnvironment();
  return options;
}

Status AllowOfflineChange(const Common& common, const std::string& directory) {
  if (common.read_only) {
    return Error(Code::kInvalidArgument,
                 "this command changes the directory: remove --read-only to run it");
  }
  NoteOtherOwner(directory);
  return OkStatus();
}

void PrintOffline(const Common& common, const JsonObject& json,
                  const std::vector<std::string>& lines, Console& console) {
  if (common.json) {
    console.WriteLine(json.Text());
    return;
  }
  for (const std::string& line : lines) console.WriteLine(ForTerminal(line));
}

void DescribeSurvivor(const std::string& directory, const MemberReport& report,
                      std::vector<std::string>& lines) {
  lines.push_back(
      fmt::format("The last entry of {} is at {}.", directory, LogPositionText(report.last)));
  for (const std::string& problem : OfflineProblems(report))
    lines.push_back(fmt::format("Problem in {}: {}", directory, problem));
}

Status CheckSameCluster(const ClusterArguments& arguments, const MemberReport& own,
                        const std::string& directory, const MemberReport& other) {
  if (other.node.identity.cluster == own.node.identity.cluster) return OkStatus();
  return Error(Code::kInvalidArgument,
               fmt::format("{} belongs to cluster {}, but {} to cluster {}: name only "
                           "survivors of the same cluster",
                           directory, IdText(other.node.identity.cluster), arguments.directory,
                           IdText(own.node.identity.cluster)));
}

Result<std::string> CompareSurvivors(const ClusterArguments& arguments, const MemberReport& own,
                                     std::vector<std::string>& lines) {
  std::pair best(arguments.directory, own.last);
  for (const std::string& directory : arguments.other_directories) {
    ASSIGN_OR_RETURN(const MemberReport other, cluster::Inspect(directory, OfflineOptions()));
    RETURN_IF_ERROR(CheckSameCluster(arguments, own, directory, other));
    DescribeSurvivor(directory, other, lines);
    // A node whose data is known to be wrong is not a better survivor, however recent it is.
    if (!other.node.identity.diverged && cluster::IsMoreRecent(other.last, best.second))
      best = {directory, other.last};
  }
  return best.first;
}

Outcome InspectMember(const Common& common, const ClusterArguments& arguments, Console& console) {
  NoteOtherOwner(arguments.directory);
  RETURN_IF_ERROR(CheckIsNoReplica(arguments.directory));
  ASSIGN_OR_RETURN(const MemberReport report, InspectChosen(common, arguments.directory));
  const cluster::NodeIdentity& identity = report.node.identity;
  std::vector<std::string> lines = {
      "node        " + IdText(identity.node),
      "cluster     " + (identity.cluster == 0 ? "none yet" : IdText(identity.cluster)),
      fmt::format("term        {}", report.term),
      "applied     " + LogPositionText(report.applied.position),
      fmt::format("committed   index {} or later", report.commit_index),
      "last entry  " + LogPositionText(report.last)};
  if (identity.replaces != 0) lines.push_back("replaces    " + IdText(identity.replaces));
  std::vector<std::string> members;
  for (const cluster::Member& member : report.members.members) {
    lines.push_back(fmt::format("{:<12}{}  peer {}  client {}", member.voter ? "voter" : "learner",
                                IdText(member.id), member.addresses.peer, member.addresses.client));
    members.push_back(JsonObject()
                          .Add("id", IdText(member.id))
                          .Add("voter", member.voter)
                          .Add("peer", member.addresses.peer)
                          .Add("client", member.addresses.client)
                          .Text());
  }
  if (report.log_ignored && !report.log_lost)
    lines.emplace_back("note: the log lacks the applied entry, so it is ignored");
  JsonObject json;
  json.Add("node", IdText(identity.node))
      .Add("cluster", IdText(identity.cluster))
      .Add("term", report.term)
      .Add("applied_index", report.applied.position.index)
      .Add("commit_index", report.commit_index)
      .Add("last_term", report.last.term)
      .Add("last_index", report.last.index)
      .Raw("members", JsonArray(members));
  std::vector<std::string> problems = OfflineProblems(report);
  if (identity.sharded && common.shard <= cluster::kRootShard)
    DescribeHeldShards(arguments.directory, json, lines, problems);
  for (std::string& problem : problems) {
    lines.push_back("problem: " + problem);
    problem = JsonText(problem);
  }
  PrintOffline(common, json.Raw("problems", JsonArray(problems)), lines, console);
  return problems.empty() ? kExitDone : kExitNotFound;
}

Outcome RecoverCluster(const Common& common, const ClusterArguments& arguments, Console& console) {
  const std::string& directory = arguments.directory;
  if (arguments.yes) RETURN_IF_ERROR(AllowOfflineChange(common, directory));
  RETURN_IF_ERROR(CheckIsNoReplica(directory));
  if (!arguments.lost.empty()) return RecoverShardedRoot(common, arguments, console);
  if (!arguments.shards.empty()) return RecoverShards(common, arguments, console);
  ASSIGN_OR_RETURN(const MemberReport report, cluster::Inspect(directory, OfflineOptions()));
  RETURN_IF_ERROR(report.database);
  if (report.node.identity.sharded) {
    // The only node of a cluster has no lost members that it could name.
    if (report.members.members.size() == 1 &&
        (!report.HasSoundLog() || report.node.unfinished == cluster::Unfinished::kRecover))
      return RecoverShardedRoot(common, arguments, console);
    return Error(Code::kInvalidArgument,
                 directory +
                     " belongs to a sharded cluster: recover its root with --lost MEMBERS, or a "
                     "shard with --shard N");
  }
  std::vector<std::string> lines = {
      fmt::format("Recovery makes node {} the only member of a new cluster.",
                  IdText(report.node.identity.node)),
      "Use it only if a majority of the voters is lost for good, and on only one survivor.",
      "Acknowledged writes that this node has not received will be lost.",
      fmt::format("Entries after index {} are not known to be committed, but will be applied.",
                  report.commit_index)};
  DescribeSurvivor(directory, report, lines);
  ASSIGN_OR_RETURN(const std::string best, CompareSurvivors(arguments, report, lines));
  if (arguments.other_directories.empty()) {
    lines.emplace_back(
        "Run `beach cluster inspect DIR` on each survivor, and recover the one whose");
    lines.emplace_back("last entry has the highest term, and among those the highest index.");
  } else {
    lines.push_back(fmt::format("The most recent survivor is {}.", best));
  }
  if (best != directory) {
    lines.push_back(fmt::format("Nothing was changed. Recover {} instead.", best));
  } else if (!arguments.yes) {
    lines.emplace_back("Nothing was changed. Add --yes to recover.");
  }
  JsonObject json;
  json.Add("last_term", report.last.term).Add("last_index", report.last.index);
  json.Add("commit_index", report.commit_index).Bytes("most_recent", best);
  if (best != directory || !arguments.yes) {
    PrintOffline(common, json.Add("recovered", false), lines, console);
    return kExitNotFound;
  }
  if (!common.json) PrintOffline(common, json, lines, console);
  RETURN_IF_ERROR(console.Flush());
  ASSIGN_OR_RETURN(const cluster::NodeIdentity identity,
                   cluster::Recover(directory, OfflineOptions()));
  PrintOffline(common, json.Add("recovered", true).Add("cluster", IdText(identity.cluster)),
               {fmt::format("Recovered as cluster {}. Start beachd on {}, then let the other nodes "
                            "join with empty directories.",
                            IdText(identity.cluster), directory)},
               console);
  return kExitDone;
}

Outcome LeaveCluster(const Common& common, const ClusterArguments& arguments, Console& console) {
  RETURN_IF_ERROR(AllowOfflineChange(common, arguments.directory));
  const auto remove_lead = [](Db& db, std::int64_t lead_ms) -> Status {
    // The warning of a restore does not apply, because this machine's clock judges the TTLs next.
    RETURN_IF_ERROR(archive::RemoveClockLead(db, lead_ms, RestartIndexes));
    return OkStatus();
  };
  RETURN_IF_ERROR(cluster::Leave(arguments.directory, OfflineOptions(), remove_lead));
  PrintOffline(common, JsonObject().Bytes("directory", arguments.directory),
               {arguments.directory +
                " is now a standalone database. Start beachd without its cluster options."},
               console);
  return kExitDone;
}

Outcome RejoinCluster(const Common& common, const ClusterArguments& arguments, Console& console) {
  RETURN_IF_ERROR(AllowOfflineChange(common, arguments.directory));
  RETURN_IF_ERROR(CheckIsNoReplica(arguments.directory));
  if (common.shard != 0) return RejoinShard(common, arguments.directory, console);
  ASSIGN_OR_RETURN(const cluster::Rejoined rejoined,
                   cluster::Rejoin(arguments.directory, OfflineOptions()));
  const std::string node = IdText(rejoined.identity.node);
  const std::string replaces = IdText(rejoined.identity.replaces);
  PrintOffline(
      common,
      JsonObject().Add("node", node).Add("replaces", replaces).Bytes("old_data", rejoined.old_data),
      {fmt::format("The old data is now in {}. Remove it when the node has caught up.",
                   rejoined.old_data),
       fmt::format("Start beachd with --cluster-peers naming a member. It joins as node {} and "
                   "replaces node {}.",
                   node, replaces)},
      console);
  return kExitDone;
}

}  // namespace beachdb::tools
