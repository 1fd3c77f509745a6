// Formats events as the JSON lines of EVENTS.log, which docs/internals/formats/events.md specifies.
#include <array>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/utc_time.h"
#include "beachdb/events.h"

namespace beachdb {
namespace {

constexpr std::array<std::string_view, 14> kEventNames = {
    "create", "open",  "recovery", "flush",  "compaction", "move",  "ingest",
    "log",    "stall", "failure",  "repair", "read_only",  "close", "collection"};

// Returns the time in UTC, in the form "2026-11-30T10:34:00.000123Z".
std::string EventTimeText(std::uint64_t wall_micros) {
  return fmt::format("{}.{:06}Z", FormatUtc("%FT%T", wall_micros / 1000), wall_micros % 1'000'000);
}

}  // namespace

std::string_view EventKindName(EventKind kind) {
  const auto index = static_cast<std::size_t>(kind);
  return index < kEventNames.size() ? kEventNames[index] : "unknown";
}

std::string Event::ToJson() const {
  JsonObject json;
  json.Add("time", EventTimeText(wall_micros)).Add("event", EventKindName(kind));
  const auto number = [&json](const char* name, std::uint64_t value) {
    if (value != 0) json.Add(name, value);
  };
  number("job", job);
  if (input_level >= 0) json.Add("input_level", input_level);
  if (output_level >= 0) json.Add("output_level", output_level);
  if (!inputs.empty()) json.Add("inputs", inputs);
  if (!outputs.empty()) json.Add("outputs", outputs);
  number("bytes_read", bytes_read);
  number("bytes_written", bytes_written);
  number("entries", entries);
  number("shadowed", shadowed);
  number("tombstones_dropped", tombstones_dropped);
  number("micros", micros);
  const bool has_reason = kind == EventKind::kFlush || kind == EventKind::kCompaction ||
                          kind == EventKind::kMove || kind == EventKind::kCollection;
  if (!detail.empty()) json.Add(has_reason ? "reason" : "detail", detail);
  return json.Text();
}

}  // namespace beachdb
