// Builds the data directory of one node of a restored sharded cluster. The shards are divided into
// parts, one for each node, and each shard starts with that node as its only voter.
//
// Part 1 also gets the root, and chooses the ID of the new cluster. Half of that ID is a hash of
// the plan, so another part refuses the ID if it would restore another state. The root lists the
// parts, and sharding/part_claim.h gives each of them one owner.
//
// The directory follows the steps of restore_target.h, so nothing opens an unfinished one.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "archive/restore/restore.h"
#include "archive/restore/timeline_plan.h"
#include "beachdb/result.h"
#include "objects/object_store.h"
#include "server_base/ids.h"
#include "server_base/slots.h"

namespace beachdb::archive {

// The operator's choice, as in `--part 2/6 --cluster-id ID`.
struct PartChoice {
  std::uint32_t number = 1;
  std::uint32_t count = 1;
  std::optional<cluster::ClusterId> cluster = {};  // is needed for all parts but the first
};

struct RestoredNode {
  cluster::ClusterId cluster = 0;
  cluster::NodeId node = 0;
  std::vector<cluster::ShardNumber> shards = {};
};

struct PartReport {
  RestoredNode node;
  RestoreReport total;  // has the sums and the latest time of the shards, but no position
};

// Restores a part into `directory`, which is durable when the call returns. Returns
// kInvalidArgument, with the remedy, if the choice does not fit the state or the directory is in
// use. The other errors are those of RestoreFromArchive. After any error, the call may be repeated.
// REQUIRES: plan.is_sharded().
Result<PartReport> RestorePartFromArchive(objects::ObjectStore& store, const TimelinePlan& plan,
                                          const PartChoice& choice, const std::string& directory,
                                          const RestoreOptions& options);

}  // namespace beachdb::archive
