// Runs each combination of round, workload and engine in its own process, so that memory use and
// background threads can be attributed to it.
//
// The engines are interleaved. Each workload runs on all engines in turn, and each round starts
// with a different engine. A temporary slowdown of the machine therefore affects all engines alike.
//
// The databases are created in a new folder under Plan::directory, which is removed afterwards.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "beachdb/result.h"
#include "bench/engine/stores/store.h"
#include "bench/engine/workloads/workloads.h"

namespace beachdb::bench {

struct Plan {
  Settings settings;
  std::vector<Engine> engines;
  std::vector<Workload> workloads;  // in the order of AllWorkloads
  int rounds = 3;
  std::string directory;
  // If this is not empty, the databases of workloads with `shares_load` are created in this folder
  // and kept, so that later runs can reuse them.
  std::string keep_directory;
};

// Holds the measurements of one workload on one engine in one round.
struct Outcome {
  std::string engine;
  std::string workload;
  int round = 0;
  std::string error;  // empty if the workload ran and all results were correct
  std::vector<Row> rows;
  double cpu_micros = 0;          // CPU time of all threads, including background work
  double settle_seconds = 0;      // time from the last operation until background work ended
  std::uint64_t write_bytes = 0;  // bytes sent to the device between open and close
  std::uint64_t peak_rss_bytes = 0;
  std::uint64_t disk_bytes = 0;  // size of the database afterwards
  std::uint64_t live_bytes = 0;  // size of the keys and values that it should hold afterwards
  std::optional<double> engine_write_amplification;

  std::uint64_t Count() const;
  std::uint64_t UserBytes() const;
};

// Returns one line of JSON. The child process also uses this format to send its outcome to the
// parent.
std::string ToJson(const Outcome& outcome);
Result<Outcome> OutcomeFromJson(const std::string& text);

// Runs the plan and returns all outcomes in execution order. A failed workload is reported in its
// outcome. The call itself fails only if it cannot start or is interrupted. It prints progress to
// stderr, and passes each outcome to `seen` as soon as it is available.
Result<std::vector<Outcome>> RunPlan(const Plan& plan,
                                     const std::function<void(const Outcome&)>& seen = {});

}  // namespace beachdb::bench
