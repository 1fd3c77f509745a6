#include "routing/shard_parts.h"

#include <memory>
#include <utility>

#include "service/errors.h"
#include "service/session/session.h"

namespace beachdb::service {
namespace {

bool CanReadLocally(const Pipeline& pipeline, const ShardRoute& route, DispatchContext& context) {
  return pipeline.route != Route::kWrite && route.readable != nullptr &&
         route.readable->serves_reads && AvailableFor(pipeline, *route.readable).ok() &&
         !MayMissBarrier(pipeline, *route.readable) &&
         (pipeline.served_by == 0 || pipeline.served_by == context.loop.Self(context.service));
}

// Forgets the work of the pipeline's previous part, which may have run on another shard.
void ForgetEarlierPart(Pipeline& pipeline) {
  pipeline.awaited_time_ms = 0;
  pipeline.has_awaited_time = false;
  pipeline.work_class = WorkClass::kShort;
  pipeline.cold_read.reset();
}

}  // namespace

bool HasSplit(const ShardRoute& route) {
  return route.observer->sealed || (route.readable != nullptr && route.readable->sealed);
}

PipelineRef NewPartOf(const Pipeline& parent, const DispatchContext& context) {
  auto part = std::make_shared<Pipeline>(parent.connection, context.service.memory,
                                         context.session.memory());
  part->dialect = parent.dialect;
  part->login = parent.login;
  part->rights_changed = parent.rights_changed;
  part->scans = parent.scans;
  part->tracker = parent.tracker;
  part->no_loop = parent.no_loop;
  part->on_cluster_port = parent.on_cluster_port;
  part->timeout = parent.timeout;
  part->on_complete = parent.on_complete;
  return part;
}

Part PartOnShard(DispatchContext& context, PipelineRef pipeline, const ShardRoute& route) {
  ForgetEarlierPart(*pipeline);
  const bool is_local = CanReadLocally(*pipeline, route, context);
  pipeline->SetShard(is_local ? route.readable : route.observer);
  if (is_local) pipeline->served_by = context.loop.Self(context.service);
  // The observer must pass on the earlier writes before the read's keys are tracked. Otherwise
  // those writes would invalidate the values that already include them.
  const bool awaits_observer =
      pipeline->tracker != nullptr && pipeline->reads_latest && pipeline->route != Route::kWrite;
  Part part(context, std::move(pipeline),
            is_local ? Part::Target::kReplica : Part::Target::kObserver);
  if (awaits_observer) part.AwaitBarrierOf(route.observer);
  return part;
}

Part PartOnNode(DispatchContext& context, PipelineRef pipeline, const ShardView* view) {
  ForgetEarlierPart(*pipeline);
  pipeline->shard = &context.service.shard();
  pipeline->reads_data = false;
  pipeline->reads_latest = pipeline->reads_latest && pipeline->route == Route::kSession;
  const bool awaits_shards = pipeline->reads_latest;
  Part part(context, std::move(pipeline), Part::Target::kNode);
  if (!awaits_shards) return part;
  for (const ShardRoute& route : view->shards) part.AwaitBarrierOf(route.observer);
  return part;
}

Error MalformedReplyError() { return UnknownOutcome("the reply of its shard is malformed"); }

}  // namespace beachdb::service
