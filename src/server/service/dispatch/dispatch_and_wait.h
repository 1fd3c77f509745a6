// Dispatches a pipeline for a caller that has no event loop, such as the HTTP server.
#pragma once

#include <string>

#include "service/pipeline.h"

namespace beachdb::service {

struct Service;
class Session;

// Runs the remaining commands of the pipeline on their shards, and returns their replies. It blocks
// the calling thread, for at most Pipeline::client.timeout in each run. The pipeline must not be
// reused. REQUIRES: the service is sharded, and the pipeline's route is kRead or kScan.
std::string DispatchAndWait(Service& service, Session& session, PipelineRef pipeline);

}  // namespace beachdb::service
