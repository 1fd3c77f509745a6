// Creates the parts (see service/dispatch/part.h) of a sharded cluster. A read goes to the local
// replica if there is one, and everything else to the shard's observer.
#pragma once

#include "service/dispatch/part.h"
#include "service/sharded/shard_view.h"

namespace beachdb::service {

// Returns whether the shard has split, so that its commands must wait for the next view.
bool HasSplit(const ShardRoute& route);
// Returns an empty pipeline with the client and the modes of `parent`.
PipelineRef NewPartOf(const Pipeline& parent, const DispatchContext& context);

// Returns a part for a shard. The pipeline must have its final route and flags.
Part PartOnShard(DispatchContext& context, PipelineRef pipeline, const ShardRoute& route);
// Returns a part with a request of the router's own, whose reply has Dialect::kUnframed.
Part QuestionToShard(DispatchContext& context, const Pipeline& parent, const ShardRoute& shard,
                     Route route, Arguments args);
// Returns a part that touches no data. If it must read the latest state, as SUBSCRIBE does, it
// first waits until this node has caught up with every available shard of the view.
Part PartOnNode(DispatchContext& context, PipelineRef pipeline, const ShardView* view);

// Returns the error for a command whose reply from another node cannot be parsed.
Error MalformedReplyError();

}  // namespace beachdb::service
