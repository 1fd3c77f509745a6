// An operating system thread that its owner can abandon, for work that may block forever. The
// simulation does not control it. REQUIRES: Join or Detach is called before the destructor.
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
