// Detects pauses of the whole machine. A virtual machine sometimes loses its CPUs for tens of
// milliseconds without notice. A benchmark would otherwise report such a pause as a write stall of
// the engine.
//
// One real-time thread per CPU repeatedly sleeps for 5 ms and records how late it wakes up. The
// idea comes from jHiccup (Tene, 2012), which uses a single thread of normal priority.
//
// A pause may be underestimated by up to 5 ms. The overhead is 0.6% of one CPU, measured on two
// CPUs. The class is not thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <thread>
#include <vector>

namespace beachdb::bench {

class Pulse {
 public:
  // Starts the threads. Seconds are counted from `start_ticks` (see measure.h).
  explicit Pulse(std::uint64_t start_ticks);
  ~Pulse() { Stop(); }
  Pulse(const Pulse&) = delete;
  Pulse& operator=(const Pulse&) = delete;

  // Stops the threads. Returns, for each second, the longest pause of any CPU that ended in that
  // second, in microseconds. Returns an empty vector if the process may not use real-time priority,
  // because the delays would then reflect the load instead.
  std::vector<double> Stop();

 private:
  void Feel(std::size_t processor, std::vector<double>& longest);

  const std::uint64_t start_ticks_;
  std::atomic<bool> stopping_{false};
  std::atomic<bool> refused_{false};
  std::vector<std::vector<double>> longest_;  // indexed by CPU, then by second
  std::vector<std::thread> threads_;
};

}  // namespace beachdb::bench
