// Decides when a cluster may acknowledge a change of the users. That is the case once no node can
// run a command with the earlier users:
//
//   - All members report the change, or
//   - all shards have had it for so long that every lease from before has ended.
//
// Thread safety: none.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "daemon/users/user_read.h"
#include "service/service.h"

namespace beachdb::server {

// Returns the first member that may have no users, and so has no lease that could end.
const cluster::MemberStatus* SilentMemberWithoutUsers(const cluster::ClusterStatus& status);

// Returns whether every member reports that it has users.
bool DoAllMembersHaveUsers(const cluster::ClusterStatus& status);

class UserConfirmation {
 public:
  // The first shard has committed this revision. See UserRevision for `awaits_open_nodes`.
  UserConfirmation(service::Service& service, std::uint64_t revision, bool awaits_open_nodes);

  // Returns nullopt until the change may be acknowledged, or has the outcome UNKNOWN.
  std::optional<Status> Poll();

 private:
  bool HaveAllShardsRevision();

  service::Service& service_;
  const std::uint64_t revision_;
  const bool awaits_open_nodes_;
  const std::uint64_t began_ = service_.clock.MonotonicNanos();
  std::optional<std::uint64_t> spread_at_;  // when all shards were known to have the revision
  // By their first slots, the shards that have been asked. Those without a read have the revision.
  std::map<cluster::Slot, std::optional<UserRead>> shards_;
};

}  // namespace beachdb::server
