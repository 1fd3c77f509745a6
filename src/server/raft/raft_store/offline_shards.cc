#include "raft_store/offline_shards.h"

#include <algorithm>
#include <optional>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/try.h"
#include "format/file_names.h"
#include "format/member_files.h"
#include "io/environment.h"
#include "server_base/data_directory.h"

namespace beachdb::cluster {

std::string ReplicaPath(const std::string& directory, ShardNumber shard) {
  if (shard == kRootShard) return directory;
  return JoinPath(JoinPath(directory, kShardsFolder), std::to_string(shard));
}

Result<StoppedShardedNode> StoppedShardedNode::Lock(const std::string& directory,
                                                    const Options& options) {
  FileSystem& fs = options.environment->file_system();
  StoppedShardedNode node;
  node.directory_ = directory;
  node.options_ = options;
  ASSIGN_OR_RETURN(node.root_, cluster::Inspect(directory, options));
  ASSIGN_OR_RETURN(node.lock_, LockMemberDirectory(fs, directory));
  ASSIGN_OR_RETURN(std::optional<ShardsFile> file, ReadShardsFile(fs, directory));
  if (!file && !node.root_.node.identity.sharded)
    return node.Refusal("this node does not belong to a sharded cluster: remove --shard");
  node.file_ = std::move(file).value_or(ShardsFile());
  return node;
}

Error StoppedShardedNode::Refusal(const std::string& why) const {
  return {Code::kInvalidArgument, fmt::format("{}: {}", directory_, why)};
}

std::vector<ShardNumber> StoppedShardedNode::HeldShards() const {
  std::vector<ShardNumber> held;
  for (const auto& [shard, entry] : file_.shards) {
    if (Holds(shard)) held.push_back(shard);
  }
  return held;
}

Status StoppedShardedNode::CheckHolds(ShardNumber shard) const {
  if (Holds(shard)) return OkStatus();
  const std::vector<ShardNumber> held = HeldShards();
  return Refusal(fmt::format(
      "this node has no replica of shard {}, {}", shard,
      held.empty() ? "or of any other" : fmt::format("but only of {}", fmt::join(held, ", "))));
}

Result<MemberReport> StoppedShardedNode::Inspect(ShardNumber shard) const {
  RETURN_IF_ERROR(CheckHolds(shard));
  return cluster::Inspect(ReplicaPath(directory_, shard), options_, shard);
}

Status StoppedShardedNode::CheckHasNotSplit(ShardNumber shard) const {
  bool has_split =
      file_.IsRetired(shard) || std::ranges::any_of(file_.shards, [shard](const auto& listed) {
        return DescendsFrom(listed.first, shard);
      });
  if (!has_split && Holds(shard)) {
    ASSIGN_OR_RETURN(const MemberReport report, Inspect(shard));
    // An interrupted recovery may itself have applied the seal.
    has_split = report.applied.seal && report.node.unfinished == Unfinished::kNone;
  }
  if (!has_split) return OkStatus();
  return Refusal(fmt::format(
      "shard {} has split into the shards {} and {}: start this node, and recover only the shards "
      "that beach cluster status then lists without a leader",
      shard, LowerChildOf(shard), UpperChildOf(shard)));
}

Result<AppliedState> StoppedShardedNode::Recover(ShardNumber shard) {
  RETURN_IF_ERROR(CheckHasNotSplit(shard));
  RETURN_IF_ERROR(CheckHolds(shard));
  return RecoverReplica(ReplicaPath(directory_, shard), options_, shard);
}

Result<std::string> StoppedShardedNode::Discard(ShardNumber shard) {
  RETURN_IF_ERROR(CheckHolds(shard));
  const Membership& cluster = root_.members;
  const bool can_have_others =
      cluster.members.size() != 1 && (!cluster.sharding || cluster.sharding->replicas > 1);
  // A replica that cannot be inspected is damaged, which is the reason for this operation. One
  // without a sound log may not know the other replicas.
  if (const Result<MemberReport> report = Inspect(shard);
      report.ok() && (report->HasSoundLog() || !can_have_others) &&
      report->members.IsVoter(file_.node) && report->members.voters() == 1) {
    return Refusal(fmt::format(
        "this node is the only voter of shard {0}, so no other node could replace its replica: "
        "if that is damaged, run beach cluster recover {1} --shard {0}, or restore a backup",
        shard, directory_));
  }
  FileSystem& fs = options_.environment->file_system();
  const std::string path = ReplicaPath(directory_, shard);
  std::string copy =
      JoinPath(directory_, fmt::format("old-shard-{}-{}", shard, file_.GenerationOf(shard)));
  RETURN_IF_ERROR(fs.CreateDirectory(path));  // The replica may be missing.
  RETURN_IF_ERROR(CopyReplica(path, options_, copy));
  file_.shards[shard].state = ShardsFile::State::kDeleted;
  // This also makes the name of the copy durable.
  RETURN_IF_ERROR(WriteShardsFile(fs, directory_, file_));
  RETURN_IF_ERROR(RemoveTree(fs, path));
  return copy;
}

}  // namespace beachdb::cluster
