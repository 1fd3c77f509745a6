// Declares the arguments and the functions of the `beach cluster` commands. The commands that
// operate a running cluster send BEACH.CLUSTER to a node that --connect names.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/beach/commands.h"

namespace beachdb::tools {

struct ClusterArguments {
  // The peer address for `add`, or the member for `remove`, `replace`, `transfer` and `move`.
  std::string target;
  bool force = false;        // remove a needed member, step the time, or shard unchecked
  bool cancel = false;       // end the draining that `remove` has begun
  std::uint64_t voters = 0;  // the minimum number of voters that `status` requires
  bool balanced = false;     // let `status` require that the shards are balanced
  std::vector<std::string> hashed_databases;  // for `shard`
  std::uint64_t since = UINT64_MAX;           // `shard` ignores older requests; in seconds
  std::string shard;                          // for the commands that name one shard
  std::string source;                         // the member that `move` takes the replica from
  std::string balance;                        // "on" or "off"
  // The data directory for `inspect`, `recover`, `leave` and `rejoin`.
  std::string directory;
  std::vector<std::string> other_directories;  // the survivors that `recover` compares it with
  std::vector<std::string> lost;               // the members that `recover` bans
  std::vector<cluster::ShardNumber> shards;    // the shards that `recover` recovers
  bool yes = false;                            // let `recover` or `shard` change anything
};

// Prints the state of the cluster. Returns the exit code 1 (kExitNotFound) if the cluster is
// unhealthy, has too few voters or is not balanced as required. It first waits up to Common::wait
// seconds for a node to answer and for that condition to clear.
Outcome PrintClusterStatus(const Common& common, const ClusterArguments& arguments,
                           Console& console);
Outcome AddMember(const Common& common, const ClusterArguments& arguments, Console& console);
Outcome RemoveMember(const Common& common, const ClusterArguments& arguments, Console& console);
Outcome ReplaceMember(const Common& common, const ClusterArguments& arguments, Console& console);
Outcome TransferLeadership(const Common& common, const ClusterArguments& arguments,
                           Console& console);
Outcome StepClusterTime(const Common& common, const ClusterArguments& arguments, Console& console);
Outcome CompareReplicas(const Common& common, const ClusterArguments& arguments, Console& console);
// Without --yes, ShardCluster makes a dry run (see cluster_dry_run.h).
Outcome ShardCluster(const Common& common, const ClusterArguments& arguments, Console& console);
Outcome SplitShard(const Common& common, const ClusterArguments& arguments, Console& console);
Outcome MoveShard(const Common& common, const ClusterArguments& arguments, Console& console);
Outcome SwitchBalancer(const Common& common, const ClusterArguments& arguments, Console& console);

// The following commands work on the directory of a stopped member. InspectMember returns the exit
// code 1 (kExitNotFound) if it reports a problem, and RecoverCluster does if it changes nothing.
Outcome InspectMember(const Common& common, const ClusterArguments& arguments, Console& console);
Outcome RecoverCluster(const Common& common, const ClusterArguments& arguments, Console& console);
Outcome LeaveCluster(const Common& common, const ClusterArguments& arguments, Console& console);
Outcome RejoinCluster(const Common& common, const ClusterArguments& arguments, Console& console);

}  // namespace beachdb::tools
