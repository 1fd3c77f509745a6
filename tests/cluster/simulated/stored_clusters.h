// Puts the directories that released programs have left (tests/packages/released/data) onto the
// disks of a simulated cluster.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {

struct StoredCluster {
  std::string name;                  // of the files NAME.tar.gz and NAME.expected
  std::vector<std::string> members;  // the folders in the archive
  std::string state;                 // the section of NAME.expected that the members must serve
  std::uint32_t version;
  std::vector<ShardNumber> groups;  // the root, and the shards that it has
};

// Returns the clusters of the versions 1 and 2. The first one has version 1 and no shards.
const std::vector<StoredCluster>& ClustersOfOldVersions();

// Adds one node for each member, at a new address, and starts none. REQUIRES: `sim` has no node.
void AddStoredMembers(SimCluster& sim, const StoredCluster& stored);
// Reads the short strings without a TTL that the cluster has in database 0, through node `via`.
void ExpectStoredStrings(SimCluster& sim, const StoredCluster& stored, int via);

}  // namespace beachdb::cluster_test
