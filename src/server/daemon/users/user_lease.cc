#include "daemon/users/user_lease.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/try.h"

namespace beachdb::server {

Status UserLease::Start(net::Network& network) {
  users_.UpdateLease();
  const auto run = [this] {
    while (!stopping_) timer_->AwaitWake(Step());
    reads_.clear();
  };
  ASSIGN_OR_RETURN(thread_, network.Start("beachd-lease", run));
  return OkStatus();
}

void UserLease::Stop() {
  stopping_ = true;
  Wake();
  thread_.reset();
}

void UserLease::NoteNewerUsers() {
  if (!wants_newer_.exchange(true)) Wake();
}

std::uint64_t UserLease::Step() {
  using service::kMillisecond;
  constexpr std::uint64_t kRenewalInterval = 500 * kMillisecond, kRetryInterval = 20 * kMillisecond;
  CollectReads();
  users_.UpdateLease();
  const bool is_urgent = wants_newer_ || !users_.has_read() || !service_.users.are_current();
  if (!is_urgent && reads_.empty() && users_.needs_no_lease()) return 60 * service::kSecond;
  const std::uint64_t interval = is_urgent && reads_.empty() ? kRetryInterval : kRenewalInterval;
  std::uint64_t age = service_.clock.MonotonicNanos() - began_at_;
  if (began_at_ == 0 || age >= interval) {
    BeginReads();
    age = 0;
  }
  if (reads_.empty()) return interval - age;
  return std::clamp(age / 4, kMillisecond, kRetryInterval);
}

void UserLease::CollectReads() {
  reads_.remove_if([this](UserRead& read) {
    std::optional<Result<ReadUsers>> result = read.Poll();
    if (!result || !result->ok()) return result.has_value();
    if ((*result)->is_of_first_shard) has_failed_ = false;
    users_.Adopt(**std::move(result));
    return true;
  });
}

void UserLease::BeginReads() {
  wants_newer_ = false;
  began_at_ = service_.clock.MonotonicNanos();
  reads_.emplace_back(service_, 0, users_.revision());
  // Any shard can renew the lease, so that the loss of the first one does not stop all others.
  const std::shared_ptr<const service::ShardView> view = service_.shard_view();
  if (!std::exchange(has_failed_, true) || view == nullptr || !users_.knows_cluster()) return;
  for (std::size_t tries = view->shards.size(); tries > 0; --tries) {
    const service::ShardRoute& shard = view->shards[++next_shard_ % view->shards.size()];
    if (shard.slots.first == 0 || shard.leader == 0 || shard.is_lost) continue;
    reads_.emplace_back(service_, shard.slots.first, users_.revision());
    return;
  }
}

}  // namespace beachdb::server
