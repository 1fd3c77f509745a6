// Works out the lag, which is the age of the oldest write that a restore would lack. Whatever the
// archiver does not know counts as missing, so a lag of 0 is a promise.
#pragma once

#include <cstdint>
#include <optional>

#include "archive/writer_state.h"
#include "beachdb/result.h"

namespace beachdb::archive {

// Returns whether the batches up to `position` are known to hold no write that is not archived.
bool HasNoLagUpTo(const LagFacts& lag, std::uint64_t position);

// Reads on from `lag.scanned` until it finds a write, or reaches the latest batch. Batches that the
// source cannot read count as a write. REQUIRES: `lag.oldest` is not set.
Status ScanForWrite(const WriterContext& context, LagFacts& lag);

// Finds the oldest write that is not archived, at times when the thread of the segments cannot,
// because it waits for the store or does not know the head. Updates LagFacts unless they are
// recent. The first call starts the watch at the latest batch.
Status LookForLag(const WriterContext& context);

// Returns the step that calls LookForLag once a second. It sends no requests.
net::PoolTask::Step LagWatchStep(const WriterContext& context);

// Returns the lag in milliseconds, or nullopt if a restore has every write that this server has
// applied. `start_nanos` is when the archiver started. The call never waits.
std::optional<std::uint64_t> LagMsOf(const WriterContext& context, const WriterFacts& facts,
                                     std::uint64_t start_nanos);

}  // namespace beachdb::archive
