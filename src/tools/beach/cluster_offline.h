// The parts that the `beach cluster` commands for stopped members share.
#pragma once

#include <string>
#include <vector>

#include "base/json_object.h"
#include "raft_store/offline.h"
#include "tools/beach/cluster.h"

namespace beachdb::tools {

Options OfflineOptions();
// Returns an error if --read-only forbids changing the directory.
Status AllowOfflineChange(const Common& common, const std::string& directory);
// Prints either `json` or `lines`.
void PrintOffline(const Common& common, const JsonObject& json,
                  const std::vector<std::string>& lines, Console& console);

// Appends the lines that describe the last entry and the problems of a survivor.
void DescribeSurvivor(const std::string& directory, const cluster::MemberReport& report,
                      std::vector<std::string>& lines);
// Returns an error unless `other`, the root of `directory`, is of the same cluster as `own`.
Status CheckSameCluster(const ClusterArguments& arguments, const cluster::MemberReport& own,
                        const std::string& directory, const cluster::MemberReport& other);
// Describes the other survivors, and returns the most recent directory of all.
Result<std::string> CompareSurvivors(const ClusterArguments& arguments,
                                     const cluster::MemberReport& own,
                                     std::vector<std::string>& lines);

// These functions implement `recover --lost` and `recover --shard` (cluster_recovery.cc).
Outcome RecoverShardedRoot(const Common& common, const ClusterArguments& arguments,
                           Console& console);
Outcome RecoverShards(const Common& common, const ClusterArguments& arguments, Console& console);

}  // namespace beachdb::tools
