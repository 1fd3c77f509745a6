// What can be known from outside of a process that has a database open: who it is, and what it has
// written into EVENTS.log since it opened the database. Its other figures only it knows.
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

// Since the opening, as Stats has it.
struct WriterWork {
  std::array<LevelWork, kLevels> levels{};
  std::uint64_t flushes = 0;
  std::uint64_t long_stalls = 0;  // of 10 ms or more: others have no events
  std::uint64_t stall_micros_max = 0;
  std::string stall_reason;
};

struct RunningWriter {
  std::string who;  // "pid 4711 (server) on tidepool since 2026-01-02T03:04:05Z"
  // What has failed and not worked since; empty: nothing has; nullopt: it writes no events.
  std::optional<std::string> background_error;
  std::optional<WriterWork> work;  // nullopt: the events do not reach back to the opening

  // nullopt: nobody has the database open to write.
  static Result<std::optional<RunningWriter>> Of(const std::string& directory);
};

}  // namespace beachdb::tools
