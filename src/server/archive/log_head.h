// Tells a writer where its log ends, and whether other writers have recorded a gap.
#pragma once

#include <optional>

#include "archive/catalog.h"
#include "beachdb/result.h"

namespace beachdb::archive {

// Returns the latest gap that follows the segment `known`, up to and including `head`. It sends
// no request if `head` is the next segment, and usually one otherwise.
Result<std::optional<SegmentHeader>> FindGapSince(const LogCatalog& catalog,
                                                  const SegmentHeader& known,
                                                  const SegmentHeader& head);

}  // namespace beachdb::archive
