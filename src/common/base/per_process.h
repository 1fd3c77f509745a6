// One object for all of the process, made when it is first asked for and never destroyed.
//
// A child process gets one of its own. The parent's may have been copied in the middle of a change,
// with a lock that is held by a thread which the child does not have.
//
// Thread safety: all of it. Several threads that ask first may each make one; one of these wins.
#pragma once

#include <atomic>

#include "base/home_process.h"

namespace beachdb {

// `kArguments`: for the constructor of T.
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
    Instance* of_parent = nullptr;  // so that it stays reachable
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
