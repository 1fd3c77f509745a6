// Restricts another thread to the processor on which the calling thread runs, and later gives it
// its own processors back. Two threads that take turns then wake each other without an interrupt
// between processors, and leave the other processors to other programs.
//
// The operator's choices take precedence. The thread is never moved to a processor that it may not
// use, and an affinity that somebody sets in the meantime, for example with taskset, is kept. The
// exception is an affinity for this thread alone that equals the binding, which cannot be noticed.
//
// Thread safety: one thread at a time may call the methods. The bound thread must still be running.
// Errors: a failed system call is ignored, because it affects only performance.
#pragma once

#include <pthread.h>
#include <sched.h>

#include <optional>

namespace beachdb::net {

class ProcessorBinding {
 public:
  // Binds `thread` to `processor`. Makes no system call if the previous call had the same
  // processor.
  void Bind(pthread_t thread, int processor);
  // Undoes Bind. Makes no system call if there is nothing to undo.
  void Release(pthread_t thread);

 private:
  int processor_ = -1;                 // the argument of the last Bind, or -1 after Release
  std::optional<cpu_set_t> original_;  // the thread's own processors, while it is bound
};

}  // namespace beachdb::net
