// Describes the process that has a database open for writing. The only sources are the lock file
// and the events that the process wrote to EVENTS.log. The process's in-memory statistics are not
// visible to other processes.
//
// These types are not thread-safe.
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
  // Unlike LevelStats::bytes_written, this includes the value tables that the same jobs wrote.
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
  // The collections of value tables, and the bytes that they read and wrote.
  std::uint64_t collections = 0;
  std::uint64_t value_bytes_read = 0;
  std::uint64_t value_bytes_copied = 0;
  // The number of write stalls of 10 ms or more. Shorter stalls are not logged.
  std::uint64_t long_stalls = 0;
  std::uint64_t stall_micros_max = 0;
  std::string stall_reason;
};

struct RunningWriter {
  // Describes the process, for example "pid 4711 (server) on tidepool since 2026-01-02T03:04:05Z".
  std::string who;
  // The current background error of the process that has the database open. The value is an empty
  // string if there is no error. The value is nullopt if the process has logged no events, so that
  // its state is unknown.
  std::optional<std::string> background_error;
  // The flush and compaction counters of the process that has the database open. The value is
  // nullopt if the event log does not go back to the moment when that process opened the database.
  std::optional<WriterWork> work;

  // Returns a description of the process that has the database open for writing, or nullopt if
  // there is no such process.
  static Result<std::optional<RunningWriter>> Of(const std::string& directory);
};

}  // namespace beachdb::tools
