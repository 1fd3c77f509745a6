// An operating system thread for work that may block forever. Its owner can detach it instead of
// waiting for it. It is a real thread even in simulation tests. REQUIRES: Join or Detach is called
// before the destructor.
#pragma once

#include <pthread.h>

#include <functional>
#include <thread>
#include <utility>

namespace beachdb {

class DetachableThread {
 public:
  // `name` must have at most 15 bytes and must outlive the thread.
  DetachableThread(const char* name, std::function<void()> body)
      : thread_([name, body = std::move(body)] {
          ::pthread_setname_np(::pthread_self(), name);
          body();
        }) {}

  void Join() { thread_.join(); }
  void Detach() { thread_.detach(); }

 private:
  std::thread thread_;
};

}  // namespace beachdb
