// Treats the replies TRYAGAIN and UNKNOWN on a server with job queues.
//
// The workers of Celery and RQ exit on an error that they do not know. RESP clients therefore get
// the two signals that Redis has for these cases. TRYAGAIN gets the prefix LOADING, which libraries
// take for a server that is unavailable for now. UNKNOWN becomes a closed connection.
//
// Invariant: a signal is given only if the client can send its whole pipeline again without
// repeating a write that is not safe to repeat (see repeats.h). The connection then closes, so that
// the rest of that pipeline does not run either. In all other cases, the errors stay as they are.
#pragma once

#include <cstddef>
#include <string>

#include "service/jobs/repeats.h"
#include "service/pipeline.h"

namespace beachdb::service {

struct Service;

struct Refusals {
  // A worker may drop its job after these replies. A lack of space counts only for a push, which
  // may pass the job on. Jobs that kept returning could never drain a full disk.
  bool may_drop_jobs = false;
  bool closes = false;  // A signal was given, so no further reply may follow these.
};

// Finds the refusals in `replies`, which answer the pipeline's commands from index `from` up to
// `end`. It notes them in Service::jobs, and the other writes in `recent`. If job-queues is set, it
// turns the refusals into signals where that is safe.
Refusals TreatRefusals(Service& service, const Pipeline& pipeline, std::size_t from,
                       std::size_t end, RecentWrites& recent, std::string& replies);

}  // namespace beachdb::service
