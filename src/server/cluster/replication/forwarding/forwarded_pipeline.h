// Turns the commands that another node has sent into a pipeline, and the pipeline's replies into a
// message. A leader's forwards (see forward_receiver.h) and remote reads both use these functions.
#pragma once

#include <functional>
#include <memory>

#include "replication/messages.h"
#include "replication/node_context.h"
#include "service/pipeline.h"

namespace beachdb::cluster {

bool IsWellFormed(const Forward& forward);

using WatchOfItem = std::function<std::shared_ptr<service::Watch>(const Forward::Item&)>;

// Adds the commands and the login of `forward` to `pipeline`, whose route must be set. A command
// that cannot run on that route becomes an error reply. Returns TRYAGAIN if the commands do not fit
// into client-memory. REQUIRES: IsWellFormed(forward). Only Route::kWrite needs `watch_of`.
Status FillPipeline(const service::Service& service, service::Pipeline& pipeline,
                    const Forward& forward, const WatchOfItem& watch_of = {});

// Returns the result of the commands that have run. Its replies point into the pipeline.
ForwardResult ResultOf(const service::Pipeline& pipeline);
// Gives the details of a result to the pipeline on the client's node, before its `next` advances.
void TakeDetails(const ForwardResult& result, service::Pipeline& pipeline);

// Encodes a message, and charges a large one to `owner` until the link has sent it.
OutgoingMessage ChargedMessage(NodeId to, const PeerMessage& message, service::Budget& budget,
                               const std::shared_ptr<service::ConnectionMemory>& owner);

}  // namespace beachdb::cluster
