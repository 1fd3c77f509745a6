// Defines the benchmark workloads. Every engine runs the same code for each of them.
//
// A workload runs in its own process, on a database in a known state. It checks every value that it
// reads (records.h), and afterwards verifies that the database holds what was written. To add a
// workload, write its function in one of the workloads_*.cc files and add it to the table in
// workloads.cc.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "bench/engine/stores/store.h"
#include "bench/engine/workloads/records.h"

namespace beachdb::bench {

// Synced workloads run this many times longer than the others. A single sync sometimes takes 40 ms,
// which would lower the throughput of a one-second run by 4%.
inline constexpr double kSyncedLasts = 3;

struct Settings {
  std::uint64_t keys = 1'000'000;
  std::size_t value_bytes = 100;
  KeyShape key_shape = KeyShape::kDecimal;
  double seconds = 2;  // duration of the unsynced workloads that have no fixed amount of work
  int threads = 2;     // thread count of the workloads whose names end in -N
  std::uint64_t seed = 1;
  int quiet_ms = 300;  // background work counts as finished after this much inactivity
  // WAL size for the workload "recovery". 0 selects the size of all records, up to 256 MiB.
  std::uint64_t log_bytes = 0;
  // Size of all values in each workload of the group "large". It is 0 in other runs.
  std::uint64_t large_bytes = 0;
  StoreConfig store;
};

// Lists the states of a benchmark database, in the order in which a round passes through them.
enum class State : std::uint8_t {
  kEmpty,
  kFilled,     // every key was written once, in random order
  kNatural,    // then as many random overwrites ran, background work finished, and it was reopened
  kDisturbed,  // then more overwrites ran, concurrently with reads
  kCompacted,  // then it was compacted manually and reopened
  kThinned,  // then three in four keys were deleted, background work finished, and it was reopened
};

// Holds latency percentiles in microseconds. They are all zero for full scans, which are not timed
// per record.
struct Latency {
  double p50 = 0;
  double p99 = 0;
  double p999 = 0;
  double max = 0;
};

// Holds the costs of one phase of a workload. The fields have the same meaning as in Outcome.
struct PhaseCost {
  double cpu_micros = 0;
  std::uint64_t write_bytes = 0;
  std::uint64_t disk_bytes = 0;
  std::uint64_t live_bytes = 0;
};

struct Row {
  std::string name;
  std::string unit;              // for example "puts", "gets" or "records"
  std::uint64_t count = 0;       // number of units
  std::uint64_t user_bytes = 0;  // size of the keys and values that were written
  double seconds = 0;
  Latency latency;
  std::optional<PhaseCost> cost = {};  // if absent, the costs of the whole workload apply
  bool is_total = false;               // true if this row adds up other rows of its workload
  double PerSecond() const { return seconds > 0 ? static_cast<double>(count) / seconds : 0; }
};

// Holds the inputs of a workload, including an open store in the state that it requested.
struct Bench {
  Store& store;
  const Settings& settings;
  const KeySpace& keys;
  std::uint64_t seed;               // depends on the round; equal for all engines
  int threads;                      // number of threads for this workload
  std::uint64_t open_ticks = 0;     // time taken to open the store
  std::string_view directory = {};  // the store's directory
};

// Holds the inputs of a workload's `prepare` step, which runs before the store is opened.
struct Site {
  const Engine& engine;
  const std::string& directory;
  const StoreConfig& config;
  const Settings& settings;
  const KeySpace& keys;
  std::uint64_t seed;  // equal to Bench::seed
};

struct Workload {
  std::string name;
  std::string what;  // a one-line description for --list
  State needs = State::kEmpty;
  State leaves = State::kEmpty;  // kEmpty if the database is discarded afterwards
  Ack ack = Ack::kUnsynced;
  int threads = 1;
  Result<std::vector<Row>> (*run)(const Bench& bench);
  // Checks the contents of the database afterwards. It is null if `run` does all checks itself.
  Status (*verify)(const Bench& bench, const std::vector<Row>& rows) = nullptr;
  // Undoes changes that would disturb later workloads. It runs on the reopened database and is not
  // measured.
  Status (*restore)(const Bench& bench, const std::vector<Row>& rows) = nullptr;
  // Runs before the store is opened. If it is set, the measured costs include opening the store.
  Status (*prepare)(const Site& site) = nullptr;
  // Derives this workload's sizes from the settings of the run.
  void (*resize)(Settings& settings) = nullptr;
  int cache_percent = 0;             // if not 0, sets the cache to this percentage of the data size
  bool needs_a_log = false;          // skipped for engines without a WAL
  bool direct_reads = false;         // skipped for engines that cannot bypass the page cache
  bool busy_neighbour = false;       // another process keeps one CPU busy
  bool cold = false;                 // does not wait for background work before or after the run
  bool shares_load = false;          // only reads a database that is loaded once for all rounds
  Feature feature = Feature::kNone;  // skipped for engines that lack it

  // Returns true if `engine` can run this workload.
  bool IsFor(const Engine& engine) const {
    return (engine.has_log || !needs_a_log) && (engine.can_read_directly || !direct_reads) &&
           (engine.has_features || feature == Feature::kNone);
  }
  bool Writes() const {
    return needs == State::kEmpty || needs == State::kDisturbed || needs != leaves;
  }
};

// Returns all workloads in the order of a round. `threads` is the N in names such as fillrandom-N.
std::vector<Workload> AllWorkloads(int threads);

// Returns, in order, the workloads that take a database from each State to the next.
std::vector<Workload> StepsBetweenStates();

// Scans the whole store once without measuring, which fills the caches. Returns an error unless the
// store holds `count` keys.
Status WalkAll(const Bench& bench, std::uint64_t count);

// Returns the number of keys that remain in State::kThinned.
constexpr std::uint64_t ThinnedCount(std::uint64_t keys) { return keys / 4; }

}  // namespace beachdb::bench
