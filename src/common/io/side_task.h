// Runs a part of the caller's work on another thread, if that thread is available in time.
//
// The caller never waits for a task that has not started, because it then does the work itself. It
// therefore cannot be delayed by other tasks of the lane, or deadlock if the lane has no thread.
//
// Thread safety: one thread at a time may call the methods.
// Lifetime: the executor, and everything that the work uses, must outlive this object.
#pragma once

#include <functional>
#include <memory>

#include "beachdb/result.h"
#include "io/executor.h"

namespace beachdb {

class SideTask {
 public:
  // Schedules `work` on `lane`. If the work runs out of memory, its result is kIoError.
  SideTask(Executor& executor, Lane lane, std::function<Status()> work);
  // Cancels the work if it has not started, and otherwise waits until it has ended.
  ~SideTask();
  SideTask(const SideTask&) = delete;
  SideTask& operator=(const SideTask&) = delete;

  // Runs the work on this thread if it has not started, and otherwise waits until it has ended.
  // Returns the result of the work.
  Status Finish();

 private:
  struct Shared;

  Executor& executor_;
  const std::shared_ptr<Shared> shared_;  // the scheduled task may outlive this object
};

}  // namespace beachdb
