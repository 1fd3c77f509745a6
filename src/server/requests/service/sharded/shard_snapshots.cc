#include "service/sharded/shard_snapshots.h"

#include <algorithm>
#include <array>
#include <memory>
#include <string_view>

#include "service/pipeline.h"
#include "service/saving/saves.h"
#include "service/service.h"

namespace beachdb::service {

ShardSnapshots::~ShardSnapshots() {
  // The pools of a stopping server may be gone.
  const bool has_pools = !service_.stopping || service_.saves->is_saving_at_stop();
  const std::shared_ptr<const ShardView> view = has_pools ? service_.shard_view() : nullptr;
  if (view == nullptr || service_.cluster == nullptr) return;
  const cluster::NodeId self = service_.cluster->status()->self;
  for (const Part& part : parts) {
    const ShardRoute& route = view->RouteOf(part.slots.first);
    if (route.slots != part.slots) continue;  // The snapshot ends with the parent's replica.
    const bool is_local = route.readable != nullptr && (part.node == 0 || part.node == self);
    const auto pipeline = std::make_shared<Pipeline>(0, service_.memory);
    pipeline->SetShard(is_local ? route.readable : route.observer);
    pipeline->route = Route::kScan;
    pipeline->client.dialect = protocol::Dialect::kUnframed;
    pipeline->client.login = login_;
    pipeline->client.timeout = service_.settings.deadline;
    pipeline->routing.served_by = part.node;
    pipeline->on_complete = [](const PipelineRef& /*ended*/) {};
    const std::array<std::string_view, 3> args = {"beach.page", "release", part.id};
    pipeline->Add({.spec = service_.commands.Find(args[0])}, args);
    pipeline->Account();
    pipeline->Send();
    service_.host.Submit(pipeline);
  }
}

const ShardSnapshots::Part* ShardSnapshots::Find(cluster::SlotRange slots) const {
  const auto found =
      std::ranges::find_if(parts, [slots](const Part& part) { return part.slots.Overlaps(slots); });
  return found == parts.end() ? nullptr : &*found;
}

}  // namespace beachdb::service
