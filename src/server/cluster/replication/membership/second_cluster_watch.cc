#include "replication/membership/second_cluster_watch.h"

#include <optional>
#include <string_view>

#include <fmt/format.h>

#include "base/try.h"
#include "raft_store/missing_files.h"
#include "replication/membership/first_start.h"

namespace beachdb::cluster {
namespace {

constexpr std::string_view kAloneName = "ALONE";

}  // namespace

Error SecondClusterError(const PeerIdentity& caller, const std::string& directory) {
  const std::string remedy =
      directory.empty()
          ? "start this node with --cluster join"
          : fmt::format(
                "move {} away, which keeps any writes that this node has accepted, and "
                "start the node with --cluster join",
                directory);
  return {Code::kInvalidArgument,
          fmt::format("the node at {0} expects a member of the cluster {1} at this address, so "
                      "this node must not serve a second cluster. If it has lost its directory, "
                      "{2} --cluster-peers {0}. To keep two clusters, remove this address from the "
                      "members and the cluster-peers of the other one, or give them different "
                      "secrets",
                      caller.address, IdText(caller.group.cluster), remedy)};
}

Status SecondClusterWatch::Open(const AppliedState& applied) {
  FileSystem& fs = context_.shard.db.fs();
  const std::string folder = RaftDirectory(context_.shard.directory);
  ASSIGN_OR_RETURN(is_on_, fs.Exists(fmt::format("{}/{}", folder, kAloneName)));
  if (is_on_ || applied.position != LogPosition{1, 1}) return OkStatus();
  ASSIGN_OR_RETURN(is_on_, IsEmptyFirstNode(context_, applied));
  return is_on_ ? CreateMarker(fs, folder, kAloneName) : OkStatus();
}

void SecondClusterWatch::Advance() {
  if (!is_on_) return;
  const service::Shard& shard = context_.shard;
  if (group_.members().members.size() > 1 || !group_.removed().empty()) {
    is_on_ = false;
    const Status removed = RemoveMarker(shard.db.fs(), RaftDirectory(shard.directory), kAloneName);
    if (!removed.ok()) context_.Fail(removed.error());
    return;
  }
  const std::optional<PeerIdentity> caller = transport_.ForeignCaller();
  if (!caller || caller->is_searching || identity_.get().awaits_peers) return;
  // The next start must listen for that cluster again before it serves any client.
  identity_.Set(&NodeIdentity::awaits_peers, true);
  context_.Fail(SecondClusterError(*caller, shard.directory));
}

}  // namespace beachdb::cluster
