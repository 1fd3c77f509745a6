// Describes the process that has a database open, using only the lock file and the events that the
// process wrote to EVENTS.log. Its other statistics are not visible from outside.
//
// Thread safety: none.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>

#include "beachdb/result.h"
#include "beachdb/stats.h"
#include "manifest/version.h"

namespace beachdb::tools {

struct LevelWork {
  std::uint64_t bytes_read = 0;
  std::uint64_t bytes_written = 0;
  std::uint64_t compactions = 0;
  std::uint64_t trivial_moves = 0;
  std::uint64_t entries_dropped = 0;
};

// The flushes, compactions and write stalls since the database was opened. The fields correspond to
// those of Stats.
struct WriterWork {
  std::array<LevelWork, kLevels> levels{};
  std::uint64_t flushes = 0;
  // The number of write stalls of 10 ms or more. Shorter stalls are not logged.
  std::uint64_t long_stalls = 0;
  std::uint64_t stall_micros_max = 0;
  std::string stall_reason;
};

struct RunningWriter {
  // Describes the process, for example "pid 4711 (server) on tidepool since 2026-01-02T03:04:05Z".
  std::string who;
  // The writing process's current background error. It is an empty string if there is no error, and
  // nullopt if that is unknown because the process has logged no events.
  std::optional<std::string> background_error;
  // The process's flush and compaction counters, or nullopt if the event log lacks its "open"
  // event.
  std::optional<WriterWork> work;

  // Returns the writer, or nullopt if no process has the database open for writing.
  static Result<std::optional<RunningWriter>> Of(const std::string& directory);
};

}  // namespace beachdb::tools
