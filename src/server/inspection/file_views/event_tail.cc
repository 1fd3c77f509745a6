#include "file_views/event_tail.h"

#include <algorithm>
#include <charconv>
#include <memory>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/hash.h"
#include "base/json_object.h"
#include "base/try.h"
#include "file_views/event_file.h"
#include "file_views/table_life.h"
#include "format/file_names.h"

namespace beachdb {
namespace {

constexpr std::uint64_t kTailBytes = 128u << 10;
// A cursor holds an offset and a hash of this many bytes before it. The hash no longer matches
// after the engine has trimmed the log, which moves all lines.
constexpr std::uint64_t kCursorBytes = 512;

constexpr std::pair<std::string_view, std::string_view> kReasons[] = {
    {"memtable full", "The memtable reached its size limit."},
    {"WAL full", "The memtable's WAL file had no space for the next write."},
    {"WAL failure", "The memtable's WAL file could not be written, or was removed."},
    {"low disk space", "The disk is nearly full, and a flush frees a WAL file."},
    {"format change", "A write used a feature that needs a new WAL file."},
    {"ingest", "Earlier writes must be in tables before files are ingested."},
    {"recovery", "The memtable holds writes that were recovered from the WAL."},
    {"manual", "The application or an operator asked for it."},
    {"idle",
     "No writes arrived for a moment, so the engine used the time to speed up later reads."},
    {"tombstones",
     "Many entries were tombstones, which slow down scans and hold on to deleted data."},
    {"obsolete data", "Deleted, overwritten or expired values took up much disk space."},
    {"level 0 runs", "Level 0 had too many tables, and a read may have to search each of them."},
    {"level size", "The level was larger than its target size."},
    {"reads", "Reads spent more time on searching level 0 than compacting it costs."},
    {"old versions", "The table held mostly old versions that no snapshot needs any more."},
    {"expired values", "Most values in the table had expired."},
    {"deleted ranges", "Range deletes covered at least half of the table."},
    {"no live data",
     "The tables held only tombstones and expired values, so they were dropped without being "
     "read."},
    {"no live values", "No key referred to any value in these value tables any more."},
    {"dead values", "Too many values in the value tables had been overwritten or deleted."},
    {"tiny value tables", "Many neighbouring value tables were tiny, so they were joined."},
};

// Returns the event's line with the fields "summary" and "explanation" added.
// REQUIRES: `event` was parsed from `line`, and has at least one field.
std::string ExplainedEvent(const nlohmann::json& event, std::string_view line) {
  const std::size_t begin = line.find('{');
  std::string json(line.substr(begin, line.rfind('}') - begin));
  json += R"(,"summary":)" + JsonQuote(EventSummary(event));
  if (event.contains("reason"))
    json += R"(,"explanation":)" + JsonQuote(ExplainReason(EventWord(event, "reason")));
  return json + '}';
}

// The end of the event log.
struct LogTail {
  std::uint64_t offset = 0;  // the position of `bytes` in the file
  std::string bytes;

  // Returns the cursor for the position `at` in `bytes`.
  std::string CursorAt(std::size_t at) const {
    const std::size_t hashed = std::min<std::size_t>(at, kCursorBytes);
    return fmt::format("{}-{:x}", offset + at,
                       Hash64(std::string_view(bytes).substr(at - hashed, hashed)));
  }
};

// Reads the log from shortly before `from`, but at most its last kTailBytes.
Result<LogTail> ReadLogTail(FileSystem& fs, const std::string& path, std::uint64_t from) {
  LogTail tail;
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(path));
  if (!exists) return tail;
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, fs.Open(path, OpenMode::kRead));
  ASSIGN_OR_RETURN(const std::uint64_t size, file->Size());
  from = std::clamp(from, size - std::min(size, kTailBytes), size);
  tail.offset = from - std::min(from, kCursorBytes);
  tail.bytes.resize(size - tail.offset);
  ASSIGN_OR_RETURN(const std::size_t got, file->ReadAt(tail.offset, tail.bytes));
  tail.bytes.resize(got);
  return tail;
}

}  // namespace

std::string_view ExplainReason(std::string_view reason) {
  for (const auto& [name, explanation] : kReasons) {
    if (name == reason) return explanation;
  }
  return {};
}

Result<std::string> EventTailJson(FileSystem& fs, const std::string& directory,
                                  std::string_view cursor) {
  const std::string path = JoinPath(directory, kEventsName);
  std::uint64_t from = 0;
  if (!cursor.empty() &&
      std::from_chars(cursor.data(), cursor.data() + cursor.size(), from).ec != std::errc())
    return Error(Code::kInvalidArgument, "cursor: expected the field next of an earlier reply");
  ASSIGN_OR_RETURN(LogTail tail, ReadLogTail(fs, path, from));
  const bool continues = from >= tail.offset && from - tail.offset <= tail.bytes.size() &&
                         tail.CursorAt(from - tail.offset) == cursor;
  if (!continues && from > 0) {
    ASSIGN_OR_RETURN(tail, ReadLogTail(fs, path, 0));
  }
  // If the tail begins within a line, that line does not parse and is skipped.
  std::size_t at = continues ? from - tail.offset : 0;
  std::vector<std::string> events;
  for (std::size_t end = 0; (end = tail.bytes.find('\n', at)) != std::string::npos; at = end + 1) {
    const std::string_view line = std::string_view(tail.bytes).substr(at, end - at);
    const nlohmann::json event = nlohmann::json::parse(line, nullptr, false);
    if (event.contains("event")) events.push_back(ExplainedEvent(event, line));
  }
  return JsonObject()
      .Add("reset", !continues && !cursor.empty())
      .Add("next", tail.CursorAt(at))
      .Raw("events", JsonArray(events))
      .Text();
}

Result<std::string> TableEventsJson(FileSystem& fs, const std::string& directory,
                                    std::uint64_t number) {
  ASSIGN_OR_RETURN(const TableLife life, LifeOfTable(fs, directory, number));
  std::vector<std::string> events;
  events.reserve(life.events.size());
  for (const LoggedEvent& logged : life.events)
    events.push_back(ExplainedEvent(logged.event, logged.line));
  return JsonArray(events);
}

}  // namespace beachdb
