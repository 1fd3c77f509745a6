// One attempt of a server to make a base: it creates a checkpoint, waits until the segments cover
// it, uploads it and records it. "Bases" in docs/internals/formats/archive.md states the steps.
//
// A checkpoint keeps the tables that compactions replace. The attempt therefore ends when free
// space runs low, or when it has made no progress for two minutes. Until then, it retries the
// failures of the store.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>

#include "archive/base_upload.h"
#include "archive/catalog.h"
#include "archive/writer_state.h"
#include "base/mutex.h"
#include "beachdb/result.h"
#include "net/network.h"

namespace beachdb::archive {

// Removes the checkpoint of a base when the disk runs low on space. A checkpoint keeps the tables
// that compactions replace. The guard has its own thread, because a request to a slow store or to a
// hanging mount can block the upload for any time.
//
// Thread safety: any thread may call outcome(). Only the owner calls the other methods.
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

// Thread safety: only the thread of the bases may use the class.
class BaseAttempt {
 public:
  // `upload` outlives the attempt, so that the next one can reuse the uploaded tables.
  BaseAttempt(const WriterContext& context, const LogCatalog& catalog, BaseUpload& upload)
      : context_(context), catalog_(catalog), upload_(upload), guard_(context) {}

  // Makes the base, removes the checkpoint, and returns the record. kConflict is no failure: the
  // node has stopped writing, another one was first, the checkpoint is inside a gap, or the store
  // is too full for the segments.
  Result<BaseRecord> Run();

 private:
  Result<BaseRecord> MakeBase();
  // Returns an error if the attempt must end.
  Status CheckMayContinue() const;
  bool IsStalled() const;
  Status AwaitHead(std::uint64_t position);
  // Completes `place` from the segment that covers its position.
  Status PlaceInLog(BasePlace& place) const;
  Status UploadOnce(CheckpointFiles& files);
  // Updates the counters, and returns whether a whole new piece shows that the store works.
  bool NoteProgress(const UploadProgress& progress);
  // Repeats `step` after each kIoError, until the attempt must end.
  Status Retry(const std::function<Status()>& step);

  const WriterContext& context_;
  const LogCatalog& catalog_;
  BaseUpload& upload_;
  CheckpointGuard guard_;
  std::unique_ptr<net::Poller> timer_;  // for the pauses

  std::uint64_t progress_nanos_ = 0;  // when the attempt last got further
  std::uint64_t furthest_bytes_ = 0;  // the largest part of the checkpoint that was in the store
  std::uint64_t counted_bytes_ = 0;   // the part of the current upload that the status includes
};

}  // namespace beachdb::archive
