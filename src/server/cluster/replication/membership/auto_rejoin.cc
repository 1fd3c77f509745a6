#include "replication/membership/auto_rejoin.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/try.h"
#include "raft_store/missing_files.h"
#include "raft_store/offline.h"
#include "raft_store/set_aside.h"
#include "replication/membership/lobby.h"
#include "server_base/data_directory.h"

namespace beachdb::cluster {
namespace {

// The node that asks compares this text, so it is a part of the protocol.
constexpr std::string_view kNotAMemberObstacle =
    "it is not a member; to add it, start it with an empty directory";

// Returns whether the report was made after the request, and shows a node that holds all writes.
bool VouchesFor(const NodeReport* report, const RejoinRequest& request) {
  return report != nullptr && report->term == request.term &&
         report->applied_index >= request.index && !report->diverged &&
         !(report->health && report->health->is_damaged) &&
         TraitsOf(report->condition()).may_take_over;
}

bool HasWorkingReplica(const ShardingStatus& status, ShardNumber shard, const ShardMember& member) {
  const auto node = std::ranges::find(status.nodes, member.node, &ShardingStatus::Node::id);
  if (node == status.nodes.end() || !node->live) return false;
  return std::ranges::any_of(node->report.replicas, [&](const ReplicaReport& replica) {
    return replica.shard == shard && replica.generation == member.generation &&
           replica.state == ReplicaReport::State::kHeld;
  });
}

// Returns 0, or a shard that may need the node for its quorum: the root if there is no status yet.
// A shard without known members counts too, because `node` may hold that shard's only replica.
ShardNumber FindShardThatNeeds(NodeId node, const ShardingStatus* status) {
  if (status == nullptr) return kRootShard;
  for (const ShardingStatus::Shard& shard : status->shards) {
    if (!shard.members.empty() && std::ranges::count(shard.members, node, &ShardMember::node) == 0)
      continue;
    const auto others = std::ranges::count_if(shard.members, [&](const ShardMember& member) {
      return member.voter && member.node != node &&
             HasWorkingReplica(*status, shard.number, member);
    });
    if (2 * others <= std::ranges::count_if(shard.members, &ShardMember::voter))
      return shard.number;
  }
  return 0;
}

// The snapshot is about as large as the old copy, and its compactions need space too.
Status RemoveOldCopiesIfTight(service::Shard& shard) {
  constexpr std::uint64_t kSpareBytes = 128u << 20;
  FileSystem& fs = shard.db.fs();
  const std::string& directory = shard.directory;
  ASSIGN_OR_RETURN(const std::uint64_t bytes, SizeOfOldCopies(fs, directory));
  if (bytes == 0) return OkStatus();
  ASSIGN_OR_RETURN(const std::uint64_t free_bytes, fs.FreeSpace(directory));
  if (free_bytes >= 2 * bytes + kSpareBytes) return OkStatus();
  shard.service.logger.Warning(
      "removing the data that was set aside, because the disk needs the space");
  return RemoveOldCopies(fs, directory);
}

// Returns true after a grant. Returns false if the node needs none, because it is not a member and
// has nothing to set aside, as after an interrupted join.
Result<bool> AwaitGrant(const NodeContext& context, Lobby& lobby, NodeId member,
                        const Error& damage) {
  service::Shard& shard = context.shard;
  // The lock keeps the offline tools from changing the directory that the grant is meant for.
  ASSIGN_OR_RETURN(const auto lock, LockMemberDirectory(shard.db.fs(), shard.directory));
  ASSIGN_OR_RETURN(const bool has_only_id, HoldsOnlyAnId(shard.db.fs(), shard.directory));
  RejoinPermit permit(context, member);
  while (!permit.granted()) {
    std::vector<std::string> reasons = {"This node has found damage: " + damage.message(),
                                        permit.Describe()};
    for (std::string& sentence : lobby.Unanswered()) reasons.push_back(std::move(sentence));
    lobby.Send(permit.request());
    RETURN_IF_ERROR(lobby.Wait(Condition::kDamaged, std::move(reasons)));
    for (const auto& [node, peer] : lobby.peers()) {
      if (!peer.rejoin) continue;
      if (has_only_id && peer.rejoin->obstacle == kNotAMemberObstacle) return false;
      permit.OnReply(*peer.rejoin);
    }
  }
  return true;
}

}  // namespace

void RejoinPermit::OnReply(const RejoinReply& reply) {
  request_.term = reply.term;
  request_.index = reply.index;
  granted_ = granted_ || reply.granted;
  obstacle_ = reply.obstacle;
  obstacle_until_ = context_.Now() + kSecond;
}

std::string RejoinPermit::Describe() const {
  return fmt::format(
      "This node sets its data aside and rejoins as soon as the other members have a quorum "
      "without it, but {}.",
      context_.Now() < obstacle_until_ ? obstacle_ : "no leader among them answers");
}

RejoinReply AnswerRejoin(const RaftGroup& group, const PeerTable& peers,
                         const ShardingStatus* shards, const RejoinRequest& request) {
  const CoreState& state = group.state();
  const Membership& members = group.members();
  // An idle leader also appends an entry every second, and a sealed one when it gives this answer.
  if (request.term != state.term)
    return {state.term, state.last_index + 1, false, "the leader has only begun to check that"};
  RejoinReply reply{request.term, request.index};
  const auto vouches = [&](const Member& member) {
    return member.voter && member.id != request.node &&
           VouchesFor(peers.LiveReport(member.id), request);
  };
  const auto intact = static_cast<std::size_t>(std::ranges::count_if(members.members, vouches));
  // A sharded node also loses its replicas, whose shards may have any other node as a member.
  const std::size_t needed =
      members.sharding ? std::max(members.majority(), members.voters() - 1) : members.majority();
  if (members.Find(request.node) == nullptr) {
    reply.obstacle = kNotAMemberObstacle;
  } else if (state.change_pending) {
    reply.obstacle = "the members are changing";
  } else if (intact < needed) {
    reply.obstacle = fmt::format("only {} other voters are known to be intact, and {} are needed",
                                 intact, needed);
  } else if (const ShardNumber shard =
                 members.sharding ? FindShardThatNeeds(request.node, shards) : 0) {
    reply.obstacle = fmt::format("shard {} has no quorum without this node's replica", shard);
  } else {
    reply.granted = true;
  }
  return reply;
}

Error LeaveDamageNote(service::Shard& shard, const Error& damage) {
  const Status noted = WriteDamageNote(shard.db.fs(), shard.directory, damage.message());
  if (noted.ok()) {
    return {Code::kShutDown,
            "this node is damaged, and rejoins by itself when it is started again: " +
                damage.message()};
  }
  shard.service.logger.Warning("cannot prepare an automatic rejoin: " + noted.error().message());
  return damage;
}

Status CheckDamageNote(service::Shard& shard) {
  FileSystem& fs = shard.db.fs();
  ASSIGN_OR_RETURN(const std::optional<std::string> note, ReadDamageNote(fs, shard.directory));
  if (!note) return OkStatus();
  if (shard.service.settings.auto_rejoin != 0) return Error(Code::kCorruption, *note);
  shard.service.logger.Warning("auto-rejoin is off, so this node uses its data despite: " + *note);
  return RemoveDamageNote(fs, shard.directory);
}

Status ResumeRejoin(service::Shard& shard, const Options& engine) {
  if (shard.service.settings.auto_rejoin == 0) return OkStatus();
  const std::string& directory = shard.directory;
  ASSIGN_OR_RETURN(const std::optional<NodeFile> file, ReadNodeFile(shard.db.fs(), directory));
  if (!file) return OkStatus();
  if (file->unfinished == Unfinished::kRejoin) {
    shard.service.logger.Info("finishing an interrupted rejoin");
    RETURN_IF_ERROR(Rejoin(directory, engine));
  }
  return RemoveOldCopiesIfTight(shard);
}

Result<NodeIdentity> RejoinWhenGranted(const NodeContext& context, NodeStatus& status,
                                       const NodeOptions& options, const NodeIdentity& old,
                                       const Error& damage) {
  service::Shard& shard = context.shard;
  const std::string& directory = shard.directory;
  Lobby lobby(context, status, options);
  RETURN_IF_ERROR(lobby.Open(old.cluster, old.version));
  ASSIGN_OR_RETURN(const bool is_granted, AwaitGrant(context, lobby, old.node, damage));
  if (!is_granted) {
    ASSIGN_OR_RETURN(const Rejoined renamed, RejoinAs(directory, options.engine, context.id));
    shard.service.logger.Warning("this node is not a member and has no data, so it joins anew");
    return renamed.identity;
  }
  RETURN_IF_ERROR(RemoveOldCopies(shard.db.fs(), directory));
  ASSIGN_OR_RETURN(const Rejoined rejoined, RejoinAs(directory, options.engine, context.id));
  shard.service.logger.Warning(
      fmt::format("the other members have a quorum, so this node has moved its data to {} and "
                  "rejoins in place of node {}",
                  rejoined.old_data, IdText(old.node)));
  RETURN_IF_ERROR(RemoveOldCopiesIfTight(shard));
  return rejoined.identity;
}

}  // namespace beachdb::cluster
