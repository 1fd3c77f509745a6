// Describes the conditions of a benchmark run: the machine, the build, the engines and the data
// sizes. Results are meaningless without them, so every result file and report starts with this
// description.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "beachdb/result.h"
#include "bench/engine/runner.h"
#include "bench/engine/stores/store.h"
#include "bench/engine/workloads/workloads.h"

namespace beachdb::bench {

struct Machine {
  std::string processor;
  unsigned cores = 0;
  std::string memory;
  std::string kernel;
  std::string file_system;   // type and device of the file system that holds the databases
  std::string load_average;  // one-minute load average at the start
};

struct EngineInfo {
  std::string name;
  std::string version;
  std::string configuration;
  std::string unsynced_writes;  // describes which failures unsynced writes survive
};

struct RunInfo {
  std::string date;    // start time in UTC
  std::string source;  // the value of --source, normally a commit
  std::string build;   // compiler and flags
  Machine machine;
  Settings settings;
  int rounds = 0;
  std::vector<EngineInfo> engines;  // ratios compare the first engine with the others
};

// Describes a run of `plan` that starts now on this machine. CMake supplies the build flags.
RunInfo DescribeRun(const Plan& plan, const std::string& source);

// Returns one line of JSON whose "type" is "run".
std::string ToJson(const RunInfo& run);
// Parses the output of ToJson. An error says what is missing.
Result<RunInfo> RunInfoFromJson(const std::string& text);

// Returns the description as a Markdown list.
std::string ToMarkdown(const RunInfo& run);

}  // namespace beachdb::bench
