#include "sharding/part_claim.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "base/try.h"
#include "format/file_names.h"
#include "format/member_files.h"
#include "raft_store/missing_files.h"
#include "raft_store/replica_directory.h"

namespace beachdb::sharding {
namespace {

constexpr std::string_view kRestoredAloneName = "restored.alone";

std::string RestoredFolderOf(const ShardingContext& context) {
  return JoinPath(context.service.shard().directory, kRestoredFolder);
}

// A crash removes a directory that is not listed yet, so the restored files stay until all are.
Status ListRestoredReplicas(FileSystem& fs, const std::string& folder,
                            const cluster::RestoredPart& part, ReplicaDirectories& directories) {
  for (const cluster::ShardNumber shard : part.shards) {
    if (!directories.MayCreate(shard, cluster::kFirstGeneration)) continue;
    RETURN_IF_ERROR(directories.Create(
        shard, cluster::kFirstGeneration, [&](const std::string& path) -> Result<bool> {
          RETURN_IF_ERROR(
              cluster::LinkReplicaDirectory(fs, JoinPath(folder, std::to_string(shard)), path));
          return true;
        }));
  }
  return OkStatus();
}

}  // namespace

Result<PartClaim> ClaimRestoredPart(const ShardingContext& context,
                                    ReplicaDirectories& directories) {
  FileSystem& fs = context.service.shard().db.fs();
  const std::string folder = RestoredFolderOf(context);
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(folder));
  if (!exists) return PartClaim::kSettled;
  const std::optional<cluster::ShardingSettings> settings = context.root.members().sharding;
  if (!settings) return PartClaim::kAwaited;

  const cluster::NodeId self = directories.file().node;
  const auto owned = std::ranges::find(settings->parts, self, &cluster::RestoredPart::owner);
  if (owned != settings->parts.end()) {
    RETURN_IF_ERROR(
        cluster::CreateMarker(fs, context.service.shard().directory, kRestoredAloneName));
    RETURN_IF_ERROR(ListRestoredReplicas(fs, folder, *owned, directories));
    // The folder is also the evidence that these replicas have never run.
    RETURN_IF_ERROR(cluster::RemoveMarker(fs, context.service.shard().directory, kRestoredFolder));
    return PartClaim::kSettled;
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(folder));
  cluster::ShardingSettings wanted = *settings;
  const auto part = std::ranges::find_if(wanted.parts, [&](const cluster::RestoredPart& one) {
    return one.owner == 0 && std::ranges::all_of(one.shards, [&](cluster::ShardNumber shard) {
             return std::ranges::count(names, std::to_string(shard)) > 0;
           });
  });
  if (part == wanted.parts.end()) return PartClaim::kLost;
  part->owner = self;
  context.root.ChangeSettings(*settings, wanted);
  return PartClaim::kAwaited;
}

Result<bool> AwaitsSecondVoters(const ShardingContext& context) {
  const service::Shard& root = context.service.shard();
  ASSIGN_OR_RETURN(const bool has_marker,
                   root.db.fs().Exists(JoinPath(root.directory, kRestoredAloneName)));
  if (!has_marker) return false;
  const service::Settings& options = context.service.settings;
  const bool is_single = options.cluster_peers.empty() ||
                         (options.cluster == service::kClusterAuto && options.cluster_size == 1);
  const std::optional<cluster::ShardingSettings> settings = context.root.members().sharding;
  if (!is_single || !settings || settings->parts.size() > 1) return true;
  RETURN_IF_ERROR(NoteSecondVoters(context));
  return false;
}

Status NoteSecondVoters(const ShardingContext& context) {
  const service::Shard& root = context.service.shard();
  return cluster::RemoveMarker(root.db.fs(), root.directory, kRestoredAloneName);
}

std::string LostPartProblem(const ShardingContext& context) {
  return fmt::format(
      "This node does not use its restored shards, because another node has started the same part. "
      "If a part is missing, restore it on another node. Then delete {}, and restart this node.",
      RestoredFolderOf(context));
}

}  // namespace beachdb::sharding
