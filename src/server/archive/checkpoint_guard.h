// Removes the checkpoint of a base when the disk runs low on space. A checkpoint keeps the tables
// that compactions replace. The guard has its own thread, because a request to a slow store or to a
// hanging mount can block the upload for any time.
//
// Thread safety: any thread may call outcome(). Only the owner calls the other methods.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "archive/writer_state.h"
#include "base/mutex.h"
#include "beachdb/result.h"
#include "net/network.h"

namespace beachdb::archive {

class CheckpointGuard {
 public:
  explicit CheckpointGuard(const WriterContext& context) : context_(context) {}
  ~CheckpointGuard() { Stop(); }
  CheckpointGuard(const CheckpointGuard&) = delete;
  CheckpointGuard& operator=(const CheckpointGuard&) = delete;

  // Starts to watch the free space. REQUIRES: the checkpoint exists, and this is the first call.
  Status Start();
  // Ends the thread, after which the guard removes nothing. It may be called without Start.
  void Stop();

  // Returns OK while the checkpoint is complete. Before the guard removes the first file, the
  // result becomes kNoSpace, or the error that has prevented it from reading the free space.
  Status outcome() const EXCLUDES(mu_);

 private:
  void Run() EXCLUDES(mu_);
  Status CheckSpace() const;

  const WriterContext& context_;
  std::uint64_t free_bytes_min_ = 0;
  std::atomic<bool> stops_{false};
  std::unique_ptr<net::Poller> timer_;
  std::unique_ptr<net::Thread> thread_;

  mutable Mutex mu_;
  Status outcome_ GUARDED_BY(mu_);
};

}  // namespace beachdb::archive
