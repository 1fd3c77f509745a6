#include "net/processor_binding.h"

#include <unistd.h>

#include <utility>

namespace beachdb::net {
namespace {

cpu_set_t Only(int processor) {
  cpu_set_t set;
  CPU_ZERO(&set);
  CPU_SET(processor, &set);
  return set;
}

std::optional<cpu_set_t> AffinityOf(pthread_t thread) {
  cpu_set_t set;
  if (::pthread_getaffinity_np(thread, sizeof set, &set) != 0) return std::nullopt;
  return set;
}

bool HasAffinity(pid_t thread, const cpu_set_t& wanted) {
  cpu_set_t set;
  return ::sched_getaffinity(thread, sizeof set, &set) == 0 && CPU_EQUAL(&set, &wanted);
}

}  // namespace

void ProcessorBinding::Bind(pthread_t thread, int processor) {
  if (processor == processor_) return;
  Release(thread);
  if (processor < 0 || processor >= CPU_SETSIZE) return;
  processor_ = processor;
  const std::optional<cpu_set_t> own = AffinityOf(thread);
  if (!own.has_value() || !CPU_ISSET(processor, &*own)) return;
  const cpu_set_t only = Only(processor);
  if (::pthread_setaffinity_np(thread, sizeof only, &only) == 0) original_ = own;
}

void ProcessorBinding::Release(pthread_t thread) {
  const int processor = std::exchange(processor_, -1);
  const std::optional<cpu_set_t> original = std::exchange(original_, std::nullopt);
  if (!original.has_value()) return;
  const cpu_set_t only = Only(processor);
  // If all threads have been restricted to the same processor, only the other threads show that.
  if (HasAffinity(::getpid(), only) && HasAffinity(::gettid(), only)) return;
  const std::optional<cpu_set_t> current = AffinityOf(thread);
  if (current.has_value() && CPU_EQUAL(&*current, &only))
    static_cast<void>(::pthread_setaffinity_np(thread, sizeof *original, &*original));
}

}  // namespace beachdb::net
