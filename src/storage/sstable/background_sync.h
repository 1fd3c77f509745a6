// Syncs a file on another thread while the caller is still writing it. A disk with a large write
// cache stores data only when it is synced. With these syncs, that work overlaps with building the
// file, and the caller's final sync has little left to do.
//
// The kernel reports a failed write to only one sync. The caller must therefore check the result of
// Finish, even if its own final sync would succeed.
//
// Thread safety: one thread at a time may call the methods.
// Lifetime: the file and the executor must outlive this object.
#pragma once

#include <memory>

#include "beachdb/result.h"
#include "io/executor.h"
#include "io/file_system.h"

namespace beachdb {

class BackgroundSync {
 public:
  BackgroundSync(File& file, Executor& executor);
  ~BackgroundSync();  // works like Finish, for a file that the caller abandons
  BackgroundSync(const BackgroundSync&) = delete;
  BackgroundSync& operator=(const BackgroundSync&) = delete;

  // Schedules a sync on Lane::kSync, unless one is already queued or running. If an earlier sync
  // has failed, returns its error instead. REQUIRES: Finish has not been called.
  Status Request();

  // Waits for a running sync, and returns the error of a sync that has failed. A queued sync is
  // cancelled, so the caller never waits for other tasks. No task uses the file afterwards.
  Status Finish();

 private:
  struct Shared;

  Executor& executor_;
  const std::shared_ptr<Shared> shared_;  // a cancelled task may outlive this object
};

}  // namespace beachdb
