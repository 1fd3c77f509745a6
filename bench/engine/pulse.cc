#include "bench/engine/pulse.h"

#include <pthread.h>
#include <sched.h>

#include <algorithm>
#include <chrono>

#include "bench/engine/measure.h"

namespace beachdb::bench {
namespace {

constexpr std::chrono::milliseconds kBeat(5);

// Pins the calling thread to one CPU and gives it real-time priority. Returns false if either
// fails.
bool GoFirst(std::size_t processor) {
  ::cpu_set_t only;
  CPU_ZERO(&only);
  CPU_SET(processor, &only);
  const ::sched_param first{.sched_priority = ::sched_get_priority_min(SCHED_FIFO)};
  return ::pthread_setaffinity_np(::pthread_self(), sizeof only, &only) == 0 &&
         ::pthread_setschedparam(::pthread_self(), SCHED_FIFO, &first) == 0;
}

std::vector<std::size_t> ProcessorsOfThisProcess() {
  std::vector<std::size_t> processors;
  ::cpu_set_t ours;
  CPU_ZERO(&ours);
  if (::sched_getaffinity(0, sizeof ours, &ours) != 0) return processors;
  for (std::size_t i = 0; i < CPU_SETSIZE; ++i) {
    if (CPU_ISSET(i, &ours)) processors.push_back(i);
  }
  return processors;
}

}  // namespace

Pulse::Pulse(std::uint64_t start_ticks) : start_ticks_(start_ticks) {
  const std::vector<std::size_t> processors = ProcessorsOfThisProcess();
  longest_.resize(processors.size());
  for (std::size_t i = 0; i < processors.size(); ++i) {
    threads_.emplace_back([this, i, processor = processors[i]] { Feel(processor, longest_[i]); });
  }
}

void Pulse::Feel(std::size_t processor, std::vector<double>& longest) {
  if (!GoFirst(processor)) {
    refused_.store(true);
    return;
  }
  const std::uint64_t second = SecondsToTicks(1);
  const double beat_nanos = std::chrono::duration<double, std::nano>(kBeat).count();
  while (!stopping_.load(std::memory_order_relaxed)) {
    const std::uint64_t asleep = Ticks();
    std::this_thread::sleep_for(kBeat);
    const std::uint64_t awake = Ticks();
    const double late = (TicksToNanos(awake - asleep) - beat_nanos) * 1e-3;
    const std::size_t now = awake > start_ticks_ ? (awake - start_ticks_) / second : 0;
    if (longest.size() <= now) longest.resize(now + 1);
    longest[now] = std::max(longest[now], late);
  }
}

std::vector<double> Pulse::Stop() {
  stopping_.store(true);
  for (std::thread& thread : threads_) thread.join();
  threads_.clear();
  std::vector<double> any;
  if (refused_.load()) return any;
  for (const std::vector<double>& one : longest_) {
    any.resize(std::max(any.size(), one.size()));
    for (std::size_t i = 0; i < one.size(); ++i) any[i] = std::max(any[i], one[i]);
  }
  return any;
}

}  // namespace beachdb::bench
