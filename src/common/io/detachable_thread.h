// An operating system thread for work that may block forever. The owner can detach the thread
// instead of waiting for it. Even simulation tests use a real thread for this class. REQUIRES: Join
// or Detach is called before the destructor.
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
