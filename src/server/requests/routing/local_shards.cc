#include "routing/local_shards.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "service/errors.h"
#include "service/service.h"

namespace beachdb::service {

std::vector<cluster::ShardNumber> LocalShardNumbers(const Service& service) {
  std::vector<cluster::ShardNumber> numbers = {service.shard().number};
  if (const std::shared_ptr<const ShardView> view = service.shard_view()) {
    for (const ShardRoute& route : view->shards) {
      if (route.replica != nullptr) numbers.push_back(route.number);
    }
  }
  return numbers;
}

Result<std::shared_ptr<Shard>> LocalShard(const Service& service, std::int64_t number) {
  if (number == service.shard().number) return service.shard().shared_from_this();
  if (const std::shared_ptr<const ShardView> view = service.shard_view()) {
    for (const ShardRoute& route : view->shards) {
      if (route.number == number && route.replica != nullptr) return route.replica;
    }
  }
  return InvalidArgument(
      fmt::format("this node has no replica of shard {}: choose one of {}, or ask a node that "
                  "beach cluster status lists for that shard",
                  number, fmt::join(LocalShardNumbers(service), ", ")));
}

}  // namespace beachdb::service
