// The waits of one request of an operator. They block the calling thread, which polls the
// coordinator's map and the root until the request is done, stuck or abandoned.
//
// Thread safety: none.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "beachdb/result.h"
#include "server_base/shard_status.h"
#include "sharding/shard_map.h"
#include "sharding/sharding_context.h"

namespace beachdb::sharding {

// These phrases tell the operator what happens to an interrupted request.
inline constexpr std::string_view kNothingHasChanged = "nothing has changed";
inline constexpr std::string_view kContinuesByItself = "the request continues by itself";
inline constexpr std::string_view kRepeatRequest =
    "the request may still take effect, and can be repeated";

// Returns why the shard can take no step, or an empty string.
std::string ObstacleIn(const ShardMap& map, cluster::ShardNumber number);

class OperatorCall {
 public:
  struct Hooks {
    std::function<std::shared_ptr<const ShardMap>()> map;  // returns null until the root's seal
    std::function<bool()> is_cancelled;
  };
  struct Progress {
    bool is_done = false;
    // If it is not empty, it says why the request does not advance. The request ends if that lasts.
    std::string obstacle = {};
  };

  OperatorCall(const ShardingContext& context, const cluster::ShardingRequest& request, Hooks hooks)
      : context_(context), request_(request), hooks_(std::move(hooks)) {}

  std::shared_ptr<const ShardMap> map() const { return hooks_.map(); }
  // Returns for how long an obstacle may last.
  std::uint64_t TimeoutNanos() const;

  // Calls `advance` until the request is done or fails. `sequel` is one of the phrases above.
  Status Await(std::string_view sequel, const std::function<Result<Progress>()>& advance) const;
  // Waits until this node knows every change of the root that was committed before the call.
  Status CatchUpWithRoot() const;
  // Waits until the root's settings are ones that `change` leaves as they are. Call CatchUpWithRoot
  // first, or outdated settings may pass for the goal.
  Status ChangeSettings(const std::function<Status(cluster::ShardingSettings&)>& change) const;

 private:
  const ShardingContext& context_;
  const cluster::ShardingRequest& request_;
  const Hooks hooks_;
  const std::uint64_t began_at_ = context_.Now();
};

}  // namespace beachdb::sharding
