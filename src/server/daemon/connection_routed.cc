// The part of Connection that passes its pipelines to a router once the cluster is sharded. The
// router then takes over what connection_in_flight.cc and the read barrier do for a single shard.
#include <utility>

#include "daemon/connection.h"

namespace beachdb::server {

service::Router& Connection::router() {
  if (router_ == nullptr) {
    service::RouterClient& client = *this;
    router_ = std::make_unique<service::Router>(service_, session_, loop_.routing, client);
  }
  return *router_;
}

void Connection::DispatchRouted() {
  barrier_.reset();
  reads_tracked_keys_ = false;
  router().Begin(std::move(pipeline_));
  AdvanceRouter();
}

void Connection::AdvanceRouter() {
  if (session_.subscriptions().empty()) message_gaps_ = service_.message_gaps;
  if (service::PipelineRef finished = router_->Advance()) pipeline_ = std::move(finished);
  if (std::exchange(session_.sync.is_requested, false)) StartRdb();
}

}  // namespace beachdb::server
