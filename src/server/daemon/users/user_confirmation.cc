#include "daemon/users/user_confirmation.h"

#include <algorithm>
#include <memory>

#include "service/auth/user_control.h"
#include "service/errors.h"

namespace beachdb::server {
namespace {

std::uint64_t UserRevisionOf(const cluster::MemberStatus& member) {
  return member.report ? service::UserRevisionIn(*member.report) : 0;
}

}  // namespace

const cluster::MemberStatus* SilentMemberWithoutUsers(const cluster::ClusterStatus& status) {
  const auto found = std::ranges::find_if(status.members, [](const cluster::MemberStatus& member) {
    return !member.live && UserRevisionOf(member) == 0;
  });
  return found != status.members.end() ? &*found : nullptr;
}

bool DoAllMembersHaveUsers(const cluster::ClusterStatus& status) {
  return std::ranges::count(status.members, std::uint64_t{0}, UserRevisionOf) == 0;
}

UserConfirmation::UserConfirmation(service::Service& service, std::uint64_t revision,
                                   bool awaits_open_nodes)
    : service_(service), revision_(revision), awaits_open_nodes_(awaits_open_nodes) {}

std::optional<Status> UserConfirmation::Poll() {
  constexpr std::uint64_t kUsualNanos = 400 * service::kMillisecond;
  constexpr std::uint64_t kTimeout = 10 * service::kSecond;
  // The margin allows for clocks whose rates differ.
  constexpr std::uint64_t kLeaseEnds = kUserLeaseNanos + kUserLeaseNanos / 10;
  const std::shared_ptr<const cluster::ClusterStatus> status = service_.cluster->status();
  std::uint64_t oldest = UINT64_MAX;
  for (const cluster::MemberStatus& member : status->members)
    oldest = std::min(oldest, UserRevisionOf(member));
  const std::uint64_t now = service_.clock.MonotonicNanos();
  // A removed member reports nothing, but its lease may still run.
  const bool may_miss_node =
      status->member_left_at != 0 && now < status->member_left_at + kLeaseEnds;
  if (oldest >= revision_ && !may_miss_node) return OkStatus();

  if (!spread_at_ &&
      (!service_.is_sharded() || (now - began_ >= kUsualNanos && HaveAllShardsRevision())))
    spread_at_ = service_.clock.MonotonicNanos();
  if (spread_at_ && now >= *spread_at_ + kLeaseEnds && (oldest != 0 || !awaits_open_nodes_))
    return OkStatus();
  if (now - began_ < kTimeout) return std::nullopt;
  return service::UnknownOutcome(
      "it is stored, and will reach all nodes by itself, but a node that cannot be reached may "
      "still use the earlier users; see: beach cluster status");
}

// The leader of the first shard sends the copies (see sharding/shared_state_repair.h). A shard that
// splits passes the revision on to its children, so an earlier answer holds for the lower one.
bool UserConfirmation::HaveAllShardsRevision() {
  const std::shared_ptr<const service::ShardView> view = service_.shard_view();
  if (view == nullptr) return false;
  bool have_all = true;
  for (const service::ShardRoute& shard : view->shards) {
    const auto [entry, is_new] = shards_.try_emplace(shard.slots.first);
    std::optional<UserRead>& read = entry->second;
    if (!is_new && !read) continue;
    const std::optional<Result<ReadUsers>> result = is_new ? std::nullopt : read->Poll();
    if (result && result->ok() && (*result)->stored.revision.number >= revision_) {
      read.reset();
      continue;
    }
    if (is_new || result) read.emplace(service_, shard.slots.first, revision_);
    have_all = false;
  }
  return have_all;
}

}  // namespace beachdb::server
