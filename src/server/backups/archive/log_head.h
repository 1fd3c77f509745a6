// Tells a writer where its log ends, and whether other writers have recorded a gap.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "archive/catalog.h"
#include "beachdb/result.h"

namespace beachdb::archive {

struct LogHead {
  std::optional<SegmentHeader> header;  // unset if the log has no segment
  // This message is set if the last segment's header is damaged, so that its end is unknown.
  // `header` then describes a gap in its place. It ends at the first position after the segment's
  // start and after all bases, so every restore that needs the segment still meets the damage.
  std::string damage = {};
};

// Finds the head. `from` is the `after` of the last known head.
Result<LogHead> FindLogHead(const LogCatalog& catalog, std::optional<std::uint64_t> from);

// Returns the latest gap that follows the segment `known`, up to and including `head`. It sends
// no request if `head` is the next segment, and usually one otherwise.
Result<std::optional<SegmentHeader>> FindGapSince(const LogCatalog& catalog,
                                                  const SegmentHeader& known,
                                                  const SegmentHeader& head);

}  // namespace beachdb::archive
