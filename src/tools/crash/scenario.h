// Defines a crash scenario and its result. A scenario is a fixed sequence of cycles on one
// database. In each cycle, a worker process opens the database and writes to it. The worker then
// either closes the database or is killed. A scenario and its result are saved as a JSON
// "artifact", which `crash replay` can run again.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "beachdb/options.h"
#include "beachdb/result.h"
#include "tools/crash/workload.h"

namespace beachdb::tools::crash {

// The database options that a worker process uses when it opens the database.
struct Settings {
  std::uint64_t write_buffer = 64u << 10;  // the write buffer size, in bytes
  std::uint64_t table_size = 64u << 10;    // the target size of a table file, in bytes
  std::uint64_t block_size = 1024;         // the size of a data block, in bytes
  std::uint64_t compaction_threads = 1;
  bool radix_tree = true;
  bool compressed = true;
  bool direct_writes = true;
  std::uint64_t change_retention = 0;  // the retention limit of the change feed, in bytes

  bool operator==(const Settings&) const = default;
};
Options ToOptions(const Settings& settings);

enum class Ending : std::uint8_t {
  kClose,        // close the database and exit normally
  kKillAtEnd,    // SIGKILL after all operations have finished
  kKillAtAck,    // SIGKILL shortly after Cycle::answers operations have finished
  kKillAtStart,  // SIGKILL shortly after the worker starts, usually during recovery
};

struct Cycle {
  Settings settings;
  std::string failpoints;  // the value of BEACHDB_FAILPOINTS for the worker
  Ending ending = Ending::kClose;
  // For Ending::kKillAtAck, the number of operations that must finish before the worker is killed.
  std::uint64_t answers = 0;
  std::uint64_t delay_micros = 0;  // the delay before the kill, for kKillAtAck and kKillAtStart
  std::vector<Op> ops;

  bool operator==(const Cycle&) const = default;
};

struct Scenario {
  std::string name;   // for example "wal_after_append=crash"
  std::string point;  // the failpoint that this scenario must trigger; empty if none
  std::uint64_t seed = 0;
  std::uint32_t threads = 1;
  std::vector<Cycle> cycles;

  bool operator==(const Scenario&) const = default;
};

// One event that a worker reported. The protocol is described in worker.h.
struct Event {
  std::string kind;  // One of ready, start, ack, fail, open_failed, done, closed and close_failed.
  std::uint64_t op = 0;  // the operation ID, for start, ack and fail
  std::string message;   // the error message, if any
  // How often each failpoint was triggered. The map is filled only if `kind` is "done" or
  // "open_failed".
  std::map<std::string, std::uint64_t> hits;

  bool operator==(const Event&) const = default;
};

struct CycleResult {
  std::vector<Event> events;
  // How the worker ended: "killed by the harness", "died at a failpoint" or "exit 0".
  std::string end;
  std::uint64_t entries = 0;  // number of records in the database after the worker ended

  bool operator==(const CycleResult&) const = default;
};

struct ScenarioResult {
  std::vector<CycleResult> cycles;
  bool point_hit = false;
  // Describes the first failed check and the cycle in which it failed. The string is empty if the
  // scenario passed.
  std::string failure;

  bool operator==(const ScenarioResult&) const = default;
};

struct Artifact {
  Scenario scenario;
  ScenarioResult result;

  bool operator==(const Artifact&) const = default;
};

nlohmann::json ToJson(const Settings& settings);
Settings SettingsFromJson(const nlohmann::json& value);
nlohmann::json ToJson(const Event& event);
Event EventFromJson(const nlohmann::json& value);

// Returns a scenario and its result (`artifact`) as JSON. Each cycle of the scenario is on its own
// line, so that line-based tools can read the file.
std::string WriteArtifact(const Artifact& artifact);
// Parses the JSON that WriteArtifact produces. Fails with kInvalidArgument if the text is malformed
// or has a different format version.
Result<Artifact> ReadArtifact(std::string_view text);

}  // namespace beachdb::tools::crash
