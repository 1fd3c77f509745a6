// Finds the segments that a log has lost, for `beach backup list`. The name of a segment does not
// say where it ends, so the search reads its header, unless a run vouches for it. A run is a small
// object with which the writer records how many segments lie between two positions.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "archive/survey.h"
#include "beachdb/result.h"
#include "net/network.h"
#include "objects/object_store.h"

namespace beachdb::archive {

struct MissingSegments {
  std::vector<SegmentHole> holes;
  std::vector<std::string> warnings;  // about the times that the search has not reached
};

// Searches the restorable ranges of the logs, newest first, with many requests at a time. It gives
// up after `limit_nanos`, because the segments of older releases have no runs. All errors are those
// of the store, or kNotSupported for a newer format.
Result<MissingSegments> FindMissingSegments(objects::ObjectStore& store, net::Network& network,
                                            std::span<const LogSurvey> logs,
                                            std::uint64_t limit_nanos);

}  // namespace beachdb::archive
