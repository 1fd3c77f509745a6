// Holds a process-wide singleton that is created on first use and never destroyed.
//
// A forked child gets a new instance, because the instance inherited from the parent is unsafe to
// use. The fork may have happened in the middle of an update, or while another thread held the
// instance's lock.
//
// This class is thread-safe. If several threads race on first use, each may construct an instance,
// but only one instance is kept.
#pragma once

#include <atomic>

#include "base/home_process.h"

namespace beachdb {

// `kArguments` are passed to the constructor of T.
template <typename T, auto... kArguments>
class PerProcess {
 public:
  T& Get() {
    Instance* instance = newest_.load(std::memory_order_acquire);
    if (instance != nullptr && instance->home.IsHere()) [[likely]]
      return instance->object;
    return Make(instance);
  }

 private:
  struct Instance {
    HomeProcess home;
    // In a forked child, this points to the instance inherited from the parent. It exists only so
    // that leak checkers do not report that instance.
    Instance* of_parent = nullptr;
    T object{kArguments...};
  };

  T& Make(Instance* newest) {
    auto* const made = new Instance;
    do {
      if (newest != nullptr && newest->home.IsHere()) {
        delete made;
        return newest->object;
      }
      made->of_parent = newest;
    } while (!newest_.compare_exchange_weak(newest, made, std::memory_order_acq_rel));
    return made->object;
  }

  std::atomic<Instance*> newest_{nullptr};
};

}  // namespace beachdb
