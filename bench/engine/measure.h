// Measures elapsed time, CPU time, memory and written bytes with little overhead.
#pragma once

#include <cstdint>
#include <string>

#if defined(__x86_64__)
#include <x86intrin.h>
#else
#include <chrono>
#endif

namespace beachdb::bench {

// Returns the value of a counter that advances at a constant rate.
inline std::uint64_t Ticks() {
#if defined(__x86_64__)
  return __rdtsc();
#else
  return static_cast<std::uint64_t>(std::chrono::steady_clock::now().time_since_epoch().count());
#endif
}

// Holds the calibration of Ticks. The first call of Rate measures it, which takes about 20 ms, so
// call Rate before forking.
struct TickRate {
  double nanos_per_tick;
  double nanos_per_call;  // the cost of one call of Ticks
};
const TickRate& Rate();

inline double TicksToNanos(std::uint64_t ticks) {
  return static_cast<double>(ticks) * Rate().nanos_per_tick;
}
inline std::uint64_t SecondsToTicks(double seconds) {
  return static_cast<std::uint64_t>(seconds * 1e9 / Rate().nanos_per_tick);
}

// Holds the resources that this process has used so far.
struct Usage {
  double cpu_seconds = 0;  // user and system time of all threads
  // Bytes on their way to the disk. This counts direct writes, and cached pages when they become
  // dirty.
  std::uint64_t write_bytes = 0;
  std::uint64_t peak_rss_bytes = 0;  // includes mapped files
};
Usage ReadUsage();

// Returns the current resident memory of this process, including mapped files.
std::uint64_t ReadRssBytes();

// Returns the part of the resident memory that belongs to mapped files.
std::uint64_t ReadMappedRssBytes();

// Returns the disk space allocated to all files under `directory`, in bytes.
std::uint64_t DiskBytes(const std::string& directory);

}  // namespace beachdb::bench
