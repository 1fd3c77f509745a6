// Treats the replies TRYAGAIN and UNKNOWN in a database with job queues.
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
#include <span>
#include <string>

#include "service/jobs/repeats.h"
#include "service/pipeline.h"

namespace beachdb::service {

struct Service;

// The commands of a pipeline from index `from` up to `end`, whose replies are about to be sent.
struct AnsweredCommands {
  const Pipeline& pipeline;
  std::size_t from;
  std::size_t end;
  std::span<const ReceiptTicket> tickets;  // They include the tickets of these commands.
  bool has_had_receipts;                   // true if the connection has had a ticket
};

struct Refusals {
  // A worker may drop its job after these replies. A lack of space counts only for a record, and
  // for a push, which may pass the job on. Jobs that kept returning could never drain a full disk.
  bool may_drop_jobs = false;
  bool closes = false;  // A signal was given, so no further reply may follow these.
};

// Finds the refusals in `replies`, and turns them into signals where that is safe. It notes them in
// Service::jobs, and the other writes in `recent`.
Refusals TreatRefusals(Service& service, const AnsweredCommands& answered, RecentWrites& recent,
                       std::string& replies);

}  // namespace beachdb::service
