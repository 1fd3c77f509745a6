#include "daemon/users/user_read.h"

#include <array>
#include <string>
#include <string_view>
#include <utility>

#include "server_base/codec.h"
#include "service/errors.h"

namespace beachdb::server {
namespace {

Error UsersAreUnreadable() {
  return service::TryAgain("this node cannot reach the leader that has the users");
}

}  // namespace

UserRead::UserRead(service::Service& service, cluster::Slot slot, std::uint64_t known)
    : service_(service),
      read_{
          .known = known, .began = service.clock.MonotonicNanos(), .is_of_first_shard = slot == 0} {
  if (service.cluster == nullptr) return;
  const std::shared_ptr<const service::ShardView> view = service.shard_view();
  if (view == nullptr) {
    barrier_ = service.shard().log.RequestBarrier();
    return;
  }
  const std::string number = std::to_string(known);
  call_.emplace(view->RouteOf(slot).observer,
                std::array<std::string_view, 2>{"beach.users", number});
}

std::optional<Result<ReadUsers>> UserRead::Poll() {
  std::optional<Result<service::StoredUsers>> stored = call_ ? PollShard() : PollRoot();
  if (!stored && service_.clock.MonotonicNanos() - read_.began < kUserLeaseNanos)
    return std::nullopt;
  if (!stored) return UsersAreUnreadable();
  if (!stored->ok()) return stored->error();
  read_.stored = **std::move(stored);
  return std::move(read_);
}

std::optional<Result<service::StoredUsers>> UserRead::PollRoot() {
  service::Shard& root = service_.shard();
  if (barrier_ != 0 && !root.log.HasPassed(barrier_)) return std::nullopt;
  Result<service::StoredUsers> stored = service::ReadStoredUsers(*root.db.Current(), read_.known);
  // The check follows the read, because the root loses its records some time after its seal.
  return service_.is_sharded() ? UsersAreUnreadable() : std::move(stored);
}

std::optional<Result<service::StoredUsers>> UserRead::PollShard() const {
  const std::optional<Result<Answer>> answer = call_->Poll();
  if (!answer) return std::nullopt;
  // A cluster stores no users while it has a replica of release 0.5.0, which gives this answer.
  if (!answer->ok() &&
      answer->error().message().ends_with("does not know this command; upgrade it"))
    return service::StoredUsers();
  if (!answer->ok()) return answer->error();
  if (auto stored = cluster::Decode<service::StoredUsers>((*answer)->bytes.value_or("")))
    return *std::move(stored);
  return Error(Code::kCorruption, "a shard has sent a malformed copy of the users");
}

}  // namespace beachdb::server
