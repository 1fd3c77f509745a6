// Measures, second by second, how an engine behaves under minutes of continuous writes.
//
// Each engine runs in its own process. The database is filled in scattered order and finishes its
// background work. One thread then writes at full speed, or at a given rate, until the time is up.
// Every write is timed so that no stall is missed, which costs two reads of the tick counter.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "bench/engine/stores/store.h"
#include "bench/engine/workloads/workloads.h"

namespace beachdb::bench {

enum class Pressure : std::uint8_t {
  kOverwrite,  // puts of random keys
  kMixed,      // like kOverwrite, with a thread that gets random keys and is first timed alone
  kQueue,      // puts at the tail, deletes at the head, and periodic scans of the first 100 keys
};
std::string_view PressureName(Pressure pressure);

struct SustainPlan {
  Settings settings;  // `keys` is the number of live keys, and `seconds` the duration
  std::vector<Engine> engines;
  Pressure pressure = Pressure::kOverwrite;
  std::uint64_t writes_per_second = 0;  // 0 for full speed
  double peer_seconds = 0;  // duration for all engines but the first; 0 for the same duration
  std::string directory;
};

// Summarises the operations that one thread completed within one second. Latencies are in
// microseconds.
struct Second {
  std::uint64_t count = 0;
  double p50 = 0;
  double p99 = 0;
  double max = 0;
};

struct SustainOutcome {
  std::string engine;
  Pressure pressure = Pressure::kOverwrite;
  std::string error;                     // empty if the run finished and all results were correct
  std::vector<Second> writes;            // puts; for kQueue, pairs of a put and a delete
  std::vector<Second> reads;             // gets for kMixed, and scans for kQueue
  std::vector<std::uint64_t> rss_bytes;  // sampled at the end of each second
  std::vector<double> standstills;  // machine pauses in microseconds (pulse.h); empty if unknown
  Latency write;                    // over the whole run
  double slowest_write_at = 0;      // seconds from the start until the slowest write began
  // Describes each event of the engine that overlapped the slowest write.
  std::vector<std::string> slowest_write_events;
  Latency read;
  Latency idle_read;  // for kMixed, the latency of the reader without the writer
  // Bytes sent to the device per user byte, including all resulting background work.
  double write_amplification = 0;
  double settle_seconds = 0;  // time from the last write until background work ended
  std::uint64_t disk_bytes = 0;
  std::uint64_t live_bytes = 0;
};

// Returns one line of JSON whose "type" is "sustain". Per-second values are stored as arrays.
std::string ToJson(const SustainOutcome& outcome);
Result<SustainOutcome> SustainOutcomeFromJson(const std::string& text);

// Describes the events that overlap `write`, with their times in milliseconds from its start.
std::vector<std::string> DescribeOverlaps(const std::vector<StoreEvent>& events,
                                          const StoreEvent& write);

// Runs the engines in order and prints progress to stderr. An engine's failure is reported in its
// outcome. The call itself fails only if it cannot start or is interrupted.
Result<std::vector<SustainOutcome>> RunSustained(const SustainPlan& plan);

}  // namespace beachdb::bench
