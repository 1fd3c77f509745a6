// Puts the jobs of receipts that a flush has deleted back into the contents of their queue. No
// worker can confirm such a receipt any more, so its jobs return, as they do after a crash.
#pragma once

#include <span>
#include <string>

#include "beachdb/result.h"
#include "types/transfer/contents.h"

namespace beachdb::undo {

// Returns the queue as BEACH.RETURN would leave it. The encoded receipts are ordered by age, oldest
// first, and must outlive the result. Returns kInvalidArgument if the key has another type.
Result<types::Contents> WithReturnedJobs(const types::Contents& queue, bool exists,
                                         std::span<const std::string> receipts);

}  // namespace beachdb::undo
