#include "archive/restore/part_directory.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include <fmt/format.h>

#include "archive/restore/restore_target.h"
#include "base/hash.h"
#include "base/try.h"
#include "beachdb/db.h"
#include "format/file_names.h"
#include "format/member_files.h"
#include "io/environment.h"
#include "raft_store/applied_state.h"
#include "raft_store/node_file.h"
#include "raft_store/replica_directory.h"
#include "server_base/codec.h"
#include "server_base/data_directory.h"
#include "server_base/membership.h"

namespace beachdb::archive {
namespace {

using cluster::ShardNumber;

constexpr std::uint64_t kPlanHashMask = 0xffff'ffff;

Error RefusedPart(std::string message) { return {Code::kInvalidArgument, std::move(message)}; }

Status CheckPartChoice(const TimelinePlan& plan, const PartChoice& choice) {
  std::size_t slots = 0;
  for (const auto& [shard, one] : plan.shards) {
    if (!cluster::IsShardNumber(shard) || shard == cluster::kRootShard)
      return Error(Code::kCorruption,
                   fmt::format("the backup names the impossible shard {}", shard));
    slots += cluster::SlotsOf(shard).size();
  }
  if (slots != cluster::kSlots)
    return Error(Code::kCorruption, "the shards of the backup do not cover each slot once");
  const std::size_t count_max = std::min(plan.shards.size(), cluster::kShardedNodesMax);
  if (choice.number == 0 || choice.number > choice.count || choice.count > count_max) {
    return RefusedPart(fmt::format(
        "there is no part {}/{}, because this state has {} shards: restore at most {} parts, and "
        "let further nodes join with empty directories",
        choice.number, choice.count, plan.shards.size(), count_max));
  }
  if ((choice.number == 1) == !choice.cluster) return OkStatus();
  return RefusedPart(choice.cluster
                         ? "part 1 creates the cluster, and chooses its ID: omit --cluster-id"
                         : fmt::format("part {} needs the ID of the new cluster: restore part 1/{} "
                                       "first, and add the --cluster-id that it prints",
                                       choice.number, choice.count));
}

// Gives each shard, from the heaviest to the lightest, to the part that is lightest so far.
std::vector<cluster::RestoredPart> DivideShards(const TimelinePlan& plan, std::size_t count) {
  std::vector<std::pair<ShardNumber, std::uint64_t>> shards;
  shards.reserve(plan.shards.size());
  // A running cluster can add bases between two parts, so only a backup's sizes serve as weights.
  for (const auto& [shard, one] : plan.shards)
    shards.emplace_back(shard, plan.backup ? one.base.bytes : cluster::SlotsOf(shard).size());
  std::ranges::stable_sort(shards,
                           [](const auto& a, const auto& b) { return a.second > b.second; });
  std::vector<cluster::RestoredPart> parts(count);
  std::vector<std::uint64_t> sums(count);
  for (const auto& [shard, weight] : shards) {
    const auto lightest = static_cast<std::size_t>(std::ranges::min_element(sums) - sums.begin());
    sums[lightest] += std::max<std::uint64_t>(weight, 1);
    parts[lightest].shards.push_back(shard);
  }
  for (cluster::RestoredPart& part : parts) std::ranges::sort(part.shards);
  return parts;
}

Result<cluster::ClusterId> ChooseClusterId(const PartChoice& choice, std::uint64_t plan_hash,
                                           Environment& environment) {
  // The highest bit keeps the ID from being 0.
  if (!choice.cluster)
    return ((environment.Seed() | std::uint64_t{1} << 63) & ~kPlanHashMask) |
           (plan_hash & kPlanHashMask);
  if (((*choice.cluster ^ plan_hash) & kPlanHashMask) == 0) return *choice.cluster;
  return RefusedPart(fmt::format(
      "part 1 of the cluster {} was restored from another state, or with another number of parts: "
      "use the options that part 1 has printed, and if the old cluster has written since, stop it "
      "and restore part 1 again",
      cluster::IdText(*choice.cluster)));
}

// The root starts as it would be after its split: it has no keys, and creates no children.
cluster::AppliedState StateOfRestoredRoot(const RestoredNode& node,
                                          cluster::ShardingSettings settings,
                                          std::uint64_t time_ms) {
  const cluster::Seal seal{settings.layout, cluster::LowerChildOf(cluster::kRootShard),
                           cluster::UpperChildOf(cluster::kRootShard)};
  settings.parts.front().owner = node.node;
  cluster::Membership members{
      {cluster::Member{node.node, true, {}}}, cluster::kOldestVersion, 0, std::move(settings)};
  return {node.cluster,
          {1, 1},
          time_ms,
          std::move(members),
          std::nullopt,
          cluster::SealRecord{.seal = seal, .index = 1, .time_ms = time_ms, .is_retired = true}};
}

// Without `state`, the database stays empty, and the node gets the root's state when it joins.
Status CreateRootDatabase(const std::string& folder, Options options,
                          const std::optional<cluster::AppliedState>& state) {
  options.create_if_missing = true;
  options.log_owner = LogOwner::kCaller;
  ASSIGN_OR_RETURN(Db db, Db::Open(folder, options));
  if (state) {
    RETURN_IF_ERROR(cluster::WriteAppliedState(db, *state));
    RETURN_IF_ERROR(db.Flush());
  }
  return db.Close();
}

// The replicas of an interrupted restore have other IDs, so only their tables are of use.
Status PrepareReplicas(FileSystem& fs, const std::string& replicas,
                       const std::vector<ShardNumber>& shards) {
  RETURN_IF_ERROR(fs.CreateDirectory(replicas));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(replicas));
  for (const std::string& name : names) {
    const std::string folder = JoinPath(replicas, name);
    const auto has_name = [&](ShardNumber shard) { return std::to_string(shard) == name; };
    RETURN_IF_ERROR(std::ranges::any_of(shards, has_name) ? RestoreTarget(fs, folder).Reopen()
                                                          : RemoveTree(fs, folder));
  }
  return OkStatus();
}

}  // namespace

Result<PartReport> RestorePartFromArchive(objects::ObjectStore& store, const TimelinePlan& plan,
                                          const PartChoice& choice, const std::string& directory,
                                          const RestoreOptions& options) {
  Environment& environment = *options.database.environment;
  FileSystem& fs = environment.file_system();
  RETURN_IF_ERROR(CheckPartChoice(plan, choice));
  const cluster::ShardingSettings settings{
      .layout = *plan.layout, .replicas = plan.replicas, .parts = DivideShards(plan, choice.count)};
  RestoredNode node{.node = cluster::RandomId(environment),
                    .shards = settings.parts[choice.number - 1].shards};
  ASSIGN_OR_RETURN(
      node.cluster,
      ChooseClusterId(choice, Hash64(cluster::Encode(plan.Fingerprint(), settings)), environment));

  RestoreTarget target(fs, directory);
  RETURN_IF_ERROR(target.Begin(kRestoredFolder));
  const std::string replicas = JoinPath(directory, kRestoredFolder);
  RETURN_IF_ERROR(PrepareReplicas(fs, replicas, node.shards));
  RestoreReport total;
  for (const ShardNumber shard : node.shards) {
    const std::string folder = JoinPath(replicas, std::to_string(shard));
    const std::string context = fmt::format("shard {}: ", shard);
    const Result<RestoreReport> restored =
        RestoreFromArchive(store, plan.shards.at(shard), folder, options);
    if (!restored.ok()) return target.Fail(restored.error().WithContext(context));
    const RestoreReport& done = *restored;
    total.time_ms = std::max(total.time_ms, done.time_ms);
    total.batches += done.batches;
    total.bytes += done.bytes;
    for (const std::string& warning : done.warnings) total.warnings.push_back(context + warning);
    RETURN_IF_ERROR(cluster::MakeRestoredDirectory({folder, node.cluster, node.node, shard},
                                                   *plan.layout, options.database)
                        .WithContext(context));
  }
  std::optional<cluster::AppliedState> root;
  if (choice.number == 1)
    root = StateOfRestoredRoot(node, settings, environment.clock().WallMicros() / 1000);
  RETURN_IF_ERROR(CreateRootDatabase(target.work(), options.database, root));
  // NODE comes before the database, which would otherwise pass for an empty standalone one.
  RETURN_IF_ERROR(cluster::WriteNodeIdentity(fs, directory,
                                             {.node = node.node,
                                              .cluster = node.cluster,
                                              .version = cluster::kOldestVersion,
                                              .sharded = true}));
  RETURN_IF_ERROR(target.Publish());
  return PartReport{std::move(node), std::move(total)};
}

}  // namespace beachdb::archive
