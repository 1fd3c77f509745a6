// Treats the replies TRYAGAIN and UNKNOWN on a server with job queues.
//
// The workers of Celery and RQ exit on an error that they do not know. RESP clients therefore get
// the two signals that Redis has for these cases. TRYAGAIN gets the prefix LOADING, which libraries
// take for a server that is unavailable for now. UNKNOWN becomes a closed connection.
#pragma once

#include <cstddef>
#include <string>

#include "service/pipeline.h"

namespace beachdb::service {

struct Service;

struct Refusals {
  // A worker may drop its job after these replies. A lack of space counts only for a push, which
  // may pass the job on. Jobs that kept returning could never drain a full disk.
  bool may_drop_jobs = false;
  bool closes = false;  // The replies were cut off, so no further reply may follow them.
};

// Finds the refusals in `replies`, which answer the pipeline's commands from index `from` on. It
// notes them in Service::jobs, and rewrites them if job-queues is set.
Refusals TreatRefusals(Service& service, const Pipeline& pipeline, std::size_t from,
                       std::string& replies);

}  // namespace beachdb::service
