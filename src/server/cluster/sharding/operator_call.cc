#include "sharding/operator_call.h"

#include <algorithm>
#include <optional>

#include <fmt/format.h>

#include "base/try.h"
#include "service/time_units.h"

namespace beachdb::sharding {

std::string ObstacleIn(const ShardMap& map, cluster::ShardNumber number) {
  const ShardMap::Shard* const shard = map.FindShard(number);
  if (shard == nullptr) return "";
  if (!shard->is_sealed)
    return shard->leader == 0 ? fmt::format("shard {} has no leader", number) : "";
  const std::string lower = ObstacleIn(map, cluster::LowerChildOf(number));
  return lower.empty() ? ObstacleIn(map, cluster::UpperChildOf(number)) : lower;
}

std::uint64_t OperatorCall::TimeoutNanos() const {
  return std::max(10 * service::kSecond, 20 * context_.service.settings.election_timeout);
}

Status OperatorCall::Await(std::string_view sequel,
                           const std::function<Result<Progress>()>& advance) const {
  constexpr std::uint64_t kPollInterval = 50 * service::kMillisecond;
  const auto interrupted = [sequel](std::string_view cause) {
    return Error(Code::kIoError,
                 fmt::format("UNKNOWN {}; {}; see: beach cluster status", cause, sequel));
  };
  for (std::uint64_t advanced_at = context_.Now();;) {
    ASSIGN_OR_RETURN(const Progress progress, advance());
    if (progress.is_done) return OkStatus();
    const std::uint64_t now = context_.Now();
    if (progress.obstacle.empty()) advanced_at = now;
    if (now - advanced_at > TimeoutNanos()) return interrupted(progress.obstacle);
    if (hooks_.is_cancelled()) return interrupted("the server is stopping");
    // A client may close its side of the connection after the request, and still read the reply.
    if (now - began_at_ > service::kSecond && request_.is_abandoned && request_.is_abandoned())
      return interrupted("the client has stopped waiting");
    context_.service.clock.SleepNanos(kPollInterval);
  }
}

Status OperatorCall::CatchUpWithRoot() const {
  const std::uint64_t barrier = context_.root.RequestBarrier();
  return Await(kNothingHasChanged, [&]() -> Result<Progress> {
    return Progress{context_.root.HasPassed(barrier),
                    context_.root.status()->leader == 0
                        ? "the root has no leader"
                        : "this node has not caught up with the root"};
  });
}

Status OperatorCall::ChangeSettings(
    const std::function<Status(cluster::ShardingSettings&)>& change) const {
  cluster::ClusterNode& root = context_.root;
  std::optional<cluster::ShardingSettings> expected;
  cluster::ShardingSettings wanted;
  return Await(kRepeatRequest, [&]() -> Result<Progress> {
    const std::optional<cluster::ShardingSettings> current = root.members().sharding;
    if (!current) return Progress{.obstacle = "this node has not caught up with the root"};
    // While a proposal can still take effect, `change` gets no chance to refuse it.
    if (std::exchange(expected, current) != current) {
      wanted = *current;
      RETURN_IF_ERROR(change(wanted));
    }
    if (wanted == *current) return Progress{.is_done = true};
    root.ChangeSettings(*current, wanted);
    if (root.status()->leader == 0) return Progress{.obstacle = "the root has no leader"};
    // The root accepts no change until it is emptied, which may wait a minute for a silent node.
    const std::shared_ptr<const ShardMap> map = hooks_.map();
    return Progress{.obstacle = map->IsRetired(cluster::kRootShard)
                                    ? "the root has not stored the change"
                                    : ObstacleIn(*map, cluster::kRootShard)};
  });
}

}  // namespace beachdb::sharding
