#include "service/dispatch/dispatch_context.h"

#include "service/service.h"

namespace beachdb::service {

std::uint64_t DispatchLoop::BarrierOf(Shard& shard) {
  for (const auto& [requested_on, barrier] : barriers_) {
    if (requested_on == &shard) return barrier;
  }
  return barriers_.emplace_back(&shard, shard.log.RequestBarrier()).second;
}

bool DispatchLoop::MayReadWithoutRun(const Service& service) const {
  if (stopping_since) return false;
  const LogView& log = service.shard().log;
  return service.cluster == nullptr || (!service.is_sharded() && service.users.are_current() &&
                                        log.Available().ok() && log.AvailableForStaleReads().ok());
}

const ShardView* DispatchLoop::View(const Service& service) {
  if (view_ == nullptr) view_ = service.shard_view();
  return view_.get();
}

cluster::NodeId DispatchLoop::Self(const Service& service) {
  if (self_ == 0 && service.cluster != nullptr) self_ = service.cluster->status()->self;
  return self_;
}

void DispatchLoop::EndIteration() {
  barriers_.clear();
  view_.reset();
  answered = 0;
}

}  // namespace beachdb::service
