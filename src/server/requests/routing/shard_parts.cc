#include "routing/shard_parts.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "service/errors.h"
#include "service/notify/tracking.h"
#include "service/session/session.h"

namespace beachdb::service {
namespace {

bool CanReadLocally(const Pipeline& pipeline, const ShardRoute& route, DispatchContext& context) {
  return pipeline.route != Route::kWrite && route.readable != nullptr &&
         route.readable->serves_reads && AvailableFor(pipeline, *route.readable).ok() &&
         !MayMissBarrier(pipeline, *route.readable) &&
         (pipeline.routing.served_by == 0 ||
          pipeline.routing.served_by == context.loop.Self(context.service));
}

// The observer keeps the watches and the waits, which must outlive a leadership. It also holds a
// reply back until the node has queued the write's invalidations.
bool CanWriteLocally(const Pipeline& pipeline, const ShardRoute& route, DispatchContext& context) {
  const Service& service = context.service;
  // A replica whose disk hangs does not notice that it has been replaced.
  if (route.leader != context.loop.Self(service)) return false;
  return pipeline.route == Route::kWrite && route.readable != nullptr && route.readable->leads &&
         route.readable->log.Available().ok() && !service.tracking->IsInUse() &&
         !pipeline.WaitMsAt(pipeline.next) &&
         std::ranges::none_of(pipeline.commands(),
                              [](const Command& command) { return command.watch != nullptr; });
}

}  // namespace

bool HasSplit(const ShardRoute& route) {
  return route.observer->sealed || (route.readable != nullptr && route.readable->sealed);
}

PipelineRef NewPartOf(const Pipeline& parent, const DispatchContext& context) {
  auto part = std::make_shared<Pipeline>(parent.connection, context.service.memory,
                                         context.session.memory());
  part->client = parent.client;
  part->on_complete = parent.on_complete;
  return part;
}

Part PartOnShard(DispatchContext& context, PipelineRef pipeline, const ShardRoute& route) {
  pipeline->evaluation = {};  // An earlier part may have run on another shard.
  pipeline->routing.is_direct = CanWriteLocally(*pipeline, route, context);
  if (pipeline->routing.is_direct) {
    pipeline->SetShard(route.readable);
    return {context, std::move(pipeline), Part::Target::kLeader};
  }
  const bool is_local = CanReadLocally(*pipeline, route, context);
  pipeline->SetShard(is_local ? route.readable : route.observer);
  if (is_local) pipeline->routing.served_by = context.loop.Self(context.service);
  // The observer must pass on the earlier writes before the read's keys are tracked. Otherwise
  // those writes would invalidate the values that already include them.
  const bool awaits_observer = pipeline->client.tracker != nullptr && pipeline->reads.latest &&
                               pipeline->route != Route::kWrite;
  Part part(context, std::move(pipeline),
            is_local ? Part::Target::kReplica : Part::Target::kObserver);
  if (awaits_observer) part.AwaitBarrierOf(route.observer);
  return part;
}

Part QuestionToShard(DispatchContext& context, const Pipeline& parent, const ShardRoute& shard,
                     Route route, Arguments args) {
  PipelineRef request = NewPartOf(parent, context);
  request->route = route;
  request->client.dialect = protocol::Dialect::kUnframed;
  request->client.tracker = nullptr;
  request->AddStored({.spec = context.service.commands.Find(args[0])}, args);
  request->Account();
  return PartOnShard(context, std::move(request), shard);
}

Part PartOnNode(DispatchContext& context, PipelineRef pipeline, const ShardView* view) {
  pipeline->evaluation = {};
  pipeline->shard = &context.service.shard();
  pipeline->reads.data = false;
  pipeline->reads.latest = pipeline->reads.latest && pipeline->route == Route::kSession;
  const bool awaits_shards = pipeline->reads.latest;
  Part part(context, std::move(pipeline), Part::Target::kNode);
  if (!awaits_shards) return part;
  for (const ShardRoute& route : view->shards) part.AwaitBarrierOf(route.observer);
  return part;
}

Error MalformedReplyError() { return UnknownOutcome("the reply of its shard is malformed"); }

}  // namespace beachdb::service
