#include "archive/log_head.h"

#include <algorithm>

#include "archive/survey.h"
#include "base/try.h"

namespace beachdb::archive {

Result<LogHead> FindLogHead(const LogCatalog& catalog, std::optional<std::uint64_t> from) {
  if (!from) {
    // The record only shortens the search, so its damage does not matter here.
    const Result<std::optional<BaseRecord>> base = catalog.NewestBase();
    if (!base.ok() && base.error().code() != Code::kCorruption) return base.error();
    from = base.ok() && *base ? (*base)->segment : 0;
  }
  Result<std::optional<SegmentHeader>> head = catalog.Head(*from);
  if (head.ok() && !*head && *from > 0) head = catalog.Head(0);
  if (head.ok()) return LogHead{*head};
  if (head.error().code() != Code::kCorruption) return head.error();

  ASSIGN_OR_RETURN(const LogSurvey survey, SurveyLog(catalog));
  // The survey has read the head again. It may be another one by now, or the first read was faulty.
  if (!survey.last_segment || (survey.head && survey.head->after.position == *survey.last_segment))
    return LogHead{survey.head};
  const BaseSummary base = survey.bases.empty() ? BaseSummary() : survey.bases.back();
  const bool ends_with_base = base.position > *survey.last_segment || !survey.head;
  const std::uint64_t time_ms = ends_with_base ? base.time_ms : survey.head->last_time_ms;
  return LogHead{SegmentHeader{.log = catalog.log(),
                               .kind = SegmentKind::kGap,
                               .after = {*survey.last_segment},
                               .last = {std::max(*survey.last_segment, base.position) + 1},
                               .previous_time_ms = time_ms,
                               .last_time_ms = time_ms},
                 head.error().message()};
}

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
