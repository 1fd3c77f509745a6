// Reads and formats the event log, EVENTS.log (docs/internals/formats/events.md). Incomplete lines
// and lines that do not parse are ignored.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include <nlohmann/json.hpp>

#include "beachdb/result.h"
#include "io/file_system.h"

namespace beachdb {

class EventFile {
 public:
  // Prepares to read the event log of a database. A missing file is treated as an empty log.
  EventFile(FileSystem& fs, const std::string& directory);

  // Reads the events that were appended to the log since the last call. For each event, calls
  // `sink` with the parsed event and the line that it was parsed from. Returns the number of
  // events. Lines that do not have the text `containing` are skipped without being parsed.
  Result<std::uint64_t> Read(
      const std::function<void(const nlohmann::json& event, std::string_view line)>& sink,
      std::string_view containing = {});

 private:
  FileSystem& fs_;
  std::string path_;
  std::uint64_t offset_ = 0;  // the offset after the last complete line that was read
};

// EventNumber and EventWord return a numeric or string field of an event. The event log may be
// damaged, so they return 0 or "" if the field is missing or has another type.
std::uint64_t EventNumber(const nlohmann::json& event, const char* name);
std::string EventWord(const nlohmann::json& event, const char* name);

// Returns what the event did and how long it took, without its time, kind and reason.
std::string EventSummary(const nlohmann::json& event);

// Returns the event as one readable line, for example:
//   2026-01-02T03:04:05.000006Z  flush       000008.wal -> L0 000009.sst: 4 entries, ...
std::string EventText(const nlohmann::json& event);

}  // namespace beachdb
