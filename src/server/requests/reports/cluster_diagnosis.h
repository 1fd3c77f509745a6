// Interprets one node's view of the cluster, and explains to an operator what is wrong and what to
// do about it. BEACH.CLUSTER STATUS, INFO and /status all show these explanations.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "server_base/cluster_control.h"
#include "server_base/shard_status.h"

namespace beachdb::service {

struct ClusterDiagnosis {
  // The most urgent problem comes first. Text that comes from other nodes is already escaped.
  std::vector<std::string> problems;
  // Advice about versions and the number of voters is listed, but leaves the cluster healthy.
  bool healthy = true;
};

// In a sharded cluster, `status` is that of the root, and `sharding` adds the problems of the
// shards.
ClusterDiagnosis DiagnoseCluster(const cluster::ClusterStatus& status,
                                 const cluster::ShardingStatus* sharding = nullptr);

std::string_view RoleName(cluster::Role role);
// Returns the addresses that the member has last reported, or else those in the membership.
const cluster::Addresses& AddressesOf(const cluster::MemberStatus& member);
// Returns the member's applied index, or 0 if the member has not reported one.
std::uint64_t AppliedIndexOf(const cluster::ClusterStatus& status,
                             const cluster::MemberStatus& member);
// Returns the number of committed entries that the member is not known to have applied.
std::uint64_t LagOf(const cluster::ClusterStatus& status, const cluster::MemberStatus& member);
// Returns a printable form, of limited length, of text that another node has sent.
std::string EscapePeerText(std::string_view text);

}  // namespace beachdb::service
