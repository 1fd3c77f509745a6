// Finds the oldest write that is not archived, at times when the thread of the segments cannot: it
// waits for the store, does not know the head, or lacks the batches after the head.
#pragma once

#include "archive/writer_state.h"
#include "beachdb/result.h"

namespace beachdb::archive {

// Updates LagFacts unless they are recent. The first call starts the watch at the latest batch.
Status LookForLag(const WriterContext& context);

// Returns the step that looks for a write once a second. It sends no requests, and does not
// read the source as long as the thread of the segments keeps LagFacts up to date.
StepPool::Step LagWatchStep(const WriterContext& context);

}  // namespace beachdb::archive
