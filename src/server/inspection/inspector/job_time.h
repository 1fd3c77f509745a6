// Reads the time that a library has stored with the job at the front of a queue. The server itself
// does not record when an element was added.
#pragma once

#include <cstdint>
#include <optional>

#include "beachdb/result.h"
#include "inspector/call.h"
#include "types/collection.h"
#include "types/snapshot_records.h"

namespace beachdb::inspector {

struct JobTime {
  enum class Event : std::uint8_t { kEnqueued, kDue };

  Event event;
  std::int64_t ms;  // since 1970, on the producer's clock
};

// Returns nullopt unless the job has the form of Sidekiq or RQ, and the user may read its time.
// Huey's scores do not qualify, because they depend on the producer's time zone.
// REQUIRES: `queue` was opened from `records`.
Result<std::optional<JobTime>> TimeOfFirstJob(const Call& call, types::SnapshotRecords& records,
                                              types::Collection& queue);

}  // namespace beachdb::inspector
