#include "service/routing/routing_context.h"

#include "service/service.h"

namespace beachdb::service {

const ShardView* RoutingLoop::View(const Service& service) {
  if (view_ == nullptr) view_ = service.shard_view();
  return view_.get();
}

std::uint64_t RoutingLoop::BarrierOf(const std::shared_ptr<Shard>& shard) {
  for (const auto& [requested_on, barrier] : barriers_) {
    if (requested_on == shard) return barrier;
  }
  return barriers_.emplace_back(shard, shard->log.RequestBarrier()).second;
}

void RoutingLoop::EndIteration() {
  view_.reset();
  barriers_.clear();
}

cluster::NodeId RoutingLoop::Self(const Service& service) {
  if (self_ == 0 && service.cluster != nullptr) self_ = service.cluster->status()->self;
  return self_;
}

}  // namespace beachdb::service
