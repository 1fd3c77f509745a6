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
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "beachdb/options.h"
#include "beachdb/result.h"
#include "server_base/ids.h"
#include "server_base/slots.h"

namespace beachdb::archive {

// Describes the whole state. It must be the same for all parts.
struct ShardedState {
  cluster::Layout layout;
  std::uint32_t replicas = 3;  // see ShardingSettings
  // The shards cover each slot once. The parts get similar sums of their weights, such as sizes.
  std::map<cluster::ShardNumber, std::uint64_t> weights = {};
  std::uint64_t fingerprint = 0;  // tells this state from others with the same shards
};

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

// Creates a closed and durable database with all keys of the shard in `folder`, which does not
// exist. The database may also have other keys, and the state of a cluster.
using ShardFiller = std::function<Status(cluster::ShardNumber shard, const std::string& folder)>;

// Restores a part into `directory`, which is durable when the call returns. Returns
// kInvalidArgument, with the remedy, if the choice does not fit the state or the directory is in
// use. After any error, the call may be repeated. `options` are those of a database, and must name
// an environment.
Result<RestoredNode> RestorePart(const ShardedState& state, const PartChoice& choice,
                                 const std::string& directory, const Options& options,
                                 const ShardFiller& fill);

}  // namespace beachdb::archive
