// The server's counters and latency histograms. metric_export.cc describes each one. Thread safety:
// thread-safe.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "beachdb/result.h"
#include "service/command_spec.h"
#include "service/status/lasting_totals.h"
#include "service/status/relaxed_atomic.h"

namespace beachdb::service {

// Computes the per-second rates that INFO reports in its instantaneous_* fields, from periodic
// samples of the counters. Thread safety: thread-safe.
class Rates {
 public:
  struct Sample {
    std::uint64_t at = 0;  // in monotonic nanoseconds
    std::uint64_t commands = 0;
    std::uint64_t bytes_received = 0;
    std::uint64_t bytes_sent = 0;
  };
  struct PerSecond {
    double commands = 0;
    double bytes_received = 0;
    double bytes_sent = 0;
  };

  // Stores the sample if at least 250 ms have passed since the previous stored sample.
  void Add(const Sample& sample) EXCLUDES(mu_);
  // Returns the average rates between an earlier sample and `now`. It uses the newest sample that
  // is at least one second old, or the oldest sample if none is that old.
  PerSecond Until(const Sample& now) const EXCLUDES(mu_);

 private:
  mutable Mutex mu_;
  std::deque<Sample> samples_ GUARDED_BY(mu_);  // oldest first
};

// A latency histogram. The first bucket ends at 8 microseconds, each further bound is twice the
// previous one, and the last bucket has no upper bound.
struct alignas(64) Latencies {
  static constexpr std::size_t kBuckets = 22;
  static constexpr std::uint64_t kFirstNanos = 8000;

  void Add(std::uint64_t nanos) {
    buckets[std::min<std::size_t>(std::bit_width(nanos / kFirstNanos), kBuckets - 1)].Add();
    sum_nanos.Add(nanos);
  }
  std::array<RelaxedAtomic, kBuckets> buckets;
  RelaxedAtomic sum_nanos;
};

// The counters of one command. The fields that reactors update and the fields that the sequencer
// updates are in separate cache lines, to avoid false sharing.
struct CommandMetrics {
  alignas(64) RelaxedAtomic calls;
  RelaxedAtomic rejected;  // calls that were rejected before they ran
  alignas(64) RelaxedAtomic failed;
  RelaxedAtomic nanos;
};

// Counts keyspace hits and misses, for keys whose values were read on behalf of a client. A lookup
// that a write command makes only for its own use is not counted.
struct KeyReads {
  std::uint64_t hits = 0;
  std::uint64_t misses = 0;
};

// The values that the counters had at the latest CONFIG RESETSTAT. INFO subtracts these values from
// the current ones. The counters themselves never decrease, so Prometheus does not see a reset.
// Thread safety: thread-safe.
class StatsBaseline {
 public:
  using Counters = std::map<std::string, std::uint64_t, std::less<>>;

  void Reset(Counters counters) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    counters_ = std::move(counters);
    memory_peak_ = 0;
  }
  // Returns how much the named counter, which is now at `value`, has grown since the latest reset.
  // Returns `value` if there was no reset.
  std::uint64_t Since(std::string_view name, std::uint64_t value) const EXCLUDES(mu_) {
    MutexLock lock(mu_);
    const auto found = counters_.find(name);
    return found == counters_.end() ? value : value - std::min(value, found->second);
  }
  // Records a measurement of used_memory, and returns the largest measurement since the latest
  // reset.
  std::uint64_t NoteMemory(std::uint64_t bytes, std::uint64_t wall_micros) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    if (bytes > memory_peak_) memory_peak_second_ = wall_micros / 1'000'000;
    return memory_peak_ = std::max(memory_peak_, bytes);
  }
  std::uint64_t memory_peak_second() const { return memory_peak_second_; }

 private:
  mutable Mutex mu_;
  Counters counters_ GUARDED_BY(mu_);
  std::uint64_t memory_peak_ GUARDED_BY(mu_) = 0;
  RelaxedAtomic memory_peak_second_;
};

// Measures the time during which the cache of at least one shard exceeds its limit. All times are
// in monotonic nanoseconds.
class ExcessTime {
 public:
  struct Durations {
    std::uint64_t current = 0;
    std::uint64_t total = 0;
  };

  // A shard calls these two functions alternately.
  void Begin(std::uint64_t now) EXCLUDES(mu_);
  void End(std::uint64_t now) EXCLUDES(mu_);
  Durations Until(std::uint64_t now) const EXCLUDES(mu_);
  void Reset(std::uint64_t now) EXCLUDES(mu_);

 private:
  std::uint64_t CurrentAt(std::uint64_t now) const REQUIRES(mu_);

  mutable Mutex mu_;
  std::uint64_t shards_ GUARDED_BY(mu_) = 0;
  std::uint64_t since_ GUARDED_BY(mu_) = 0;
  std::uint64_t earlier_ GUARDED_BY(mu_) = 0;  // the duration of the periods that have ended
};

// The figures that only INFO shows. Unlike the metrics, the counters return to 0 at CONFIG
// RESETSTAT.
//
// Thread safety: thread-safe.
class InfoCounters {
 public:
  enum class Name : std::uint8_t {
    kReads,
    kWrites,
    kPipelines,
    kPipelinedRequests,
    kErrors,
    kSaves,
    kExpiredFields,
    kEvictedScripts,
    kClosedForInput,
    kClosedForOutput,
    kDeniedCommands,
    kDeniedKeys,
    kDeniedChannels
  };
  using ErrorCounts = std::map<std::string, std::uint64_t>;

  void Add(Name name, std::uint64_t count = 1) {
    counts_[static_cast<std::size_t>(name)].Add(count);
  }
  std::uint64_t Of(Name name) const { return counts_[static_cast<std::size_t>(name)]; }
  // These two functions count an error under the first word of its reply.
  void AddError(const Error& error) EXCLUDES(mu_);
  void AddErrorReply(std::string_view message) EXCLUDES(mu_);
  ErrorCounts errors() const EXCLUDES(mu_);
  void Reset(std::uint64_t now) EXCLUDES(mu_);

  ExcessTime cache_excess;
  // The keys in the snapshot of Redis that this process has loaded at its start.
  RelaxedAtomic keys_loaded, keys_expired_at_load;

 private:
  std::array<RelaxedAtomic, static_cast<std::size_t>(Name::kDeniedChannels) + 1> counts_;
  mutable Mutex mu_;
  ErrorCounts errors_ GUARDED_BY(mu_);
};

struct Metrics {
  explicit Metrics(const CommandTable& command_table) : table(command_table) {}

  CommandMetrics& Of(const CommandSpec& spec) { return commands[table.IndexOf(spec)]; }
  void Add(KeyReads reads) {
    if (reads.hits > 0) keyspace_hits.Add(reads.hits);
    if (reads.misses > 0) keyspace_misses.Add(reads.misses);
  }
  Rates::Sample SampleAt(std::uint64_t now) const {
    Rates::Sample sample{.at = now, .bytes_received = bytes_received, .bytes_sent = bytes_sent};
    for (const CommandMetrics& spec : commands) sample.commands += spec.calls;
    return sample;
  }

  const CommandTable& table;
  std::vector<CommandMetrics> commands = std::vector<CommandMetrics>(table.all().size());
  std::array<Latencies, kRoutes> latencies;
  // In a cluster, the time from proposing a log entry until the leader has applied it.
  Latencies commit_latency;
  RelaxedAtomic connections, connections_accepted, connections_refused;
  RelaxedAtomic bytes_received, bytes_sent;
  InfoCounters info;
  RelaxedAtomic paused, dropped_stalled, dropped_idle, protocol_errors, logins_failed;
  RelaxedAtomic deadlines_passed, too_large, scans_timed_out, reads_from_device, timeout_checks;
  RelaxedAtomic keyspace_hits, keyspace_misses;
  // When the first certificate in the file of each option expires, in seconds since 1970. The value
  // is 0 if the option is not in use.
  RelaxedAtomic tls_cert_expiry, tls_client_ca_expiry, peer_ca_expiry;
  // When this process last completed BEACH.BACKUP or a download, in seconds since 1970, or 0.
  RelaxedAtomic last_backup;
  RelaxedAtomic keys_evicted_by_other_nodes;  // as reported to replication/cache_exchange.h
  Rates rates;
  StatsBaseline baseline;
  LastingTotals engine_totals, raft_totals;  // of the replicas of a sharded node (see node_stats.h)
  alignas(64) RelaxedAtomic turns;
  // Counts the written records, for the save points. A node of a cluster counts their batches.
  RelaxedAtomic changes;
  RelaxedAtomic keys_expired_by_commands, bodies_swept;
  RelaxedAtomic writes_refused, writes_unknown, writes_deferred;
  RelaxedAtomic keys_evicted, writes_awaiting_eviction;
};

}  // namespace beachdb::service
