#include "archive/log_head.h"

#include <algorithm>
#include <cstdint>

#include "base/try.h"

namespace beachdb::archive {

Result<std::optional<SegmentHeader>> FindGapSince(const LogCatalog& catalog,
                                                  const SegmentHeader& known,
                                                  const SegmentHeader& head) {
  if (head.is_gap()) return std::optional(head);
  std::optional<SegmentHeader> latest;
  if (head.after.position <= known.last.position) return latest;
  // The events are listed by their times, which are in order unless the clock has stepped back.
  const std::uint64_t from_ms = head.last_time_ms < known.last_time_ms ? 0 : known.last_time_ms;
  ObjectLister lister(catalog.store(), EventsFolder(catalog.log()),
                      EventName(catalog.log(), {.time_ms = from_ms}));
  for (;;) {
    ASSIGN_OR_RETURN(const std::optional<objects::ObjectInfo> object, lister.Next());
    if (!object) return latest;
    const std::optional<LogEvent> event = ParseEventName(catalog.log(), object->name);
    if (!event || event->kind != LogEventKind::kGap ||
        event->position <= latest.value_or(known).after.position)
      continue;
    const Result<std::optional<SegmentHeader>> read = catalog.ReadHeader(event->position);
    if (!read.ok() && read.error().code() != Code::kCorruption) return read.error();
    // No restore passes a damaged segment either, and it ends before the head.
    if (!read.ok()) {
      latest = SegmentHeader{.log = head.log,
                             .kind = SegmentKind::kGap,
                             .after = {event->position},
                             .last = head.after,
                             .previous_time_ms = event->time_ms};
    } else if (*read && (*read)->is_gap()) {
      latest = *read;
    }
  }
}

}  // namespace beachdb::archive
