// Performs up to kDepth reads concurrently with io_uring. One system call submits all of them and
// waits until they have completed.
//
// This class reports no errors. The caller finishes any incomplete read with pread, which reports
// the cause of a failure.
//
// A ring is not thread-safe. Each thread has its own, which is destroyed when the thread exits. A
// forked child creates a new ring, because the ring's queues are shared memory that the parent
// still uses.
#pragma once

#include <liburing.h>

#include <cstddef>
#include <cstdint>
#include <span>

#include "base/home_process.h"

namespace beachdb {

class ReadRing {
 public:
  static constexpr unsigned kDepth = 32;

  struct Read {
    int fd = -1;
    std::uint64_t offset = 0;
    std::span<char> out;
    bool memory_only = false;  // If true, the read ends where it would wait for the disk.
    std::size_t done = 0;      // number of bytes at the start of `out` that Run has filled
  };

  // Returns the calling thread's ring, which is created on first use. Returns nullptr if the ring
  // has failed or cannot be created. Creation fails if the kernel is too old, if io_uring is
  // forbidden, or if no file descriptor is available. After a failure, the thread never tries to
  // create a ring again.
  static ReadRing* OfThread();

  ~ReadRing() { Close(); }
  ReadRing(const ReadRing&) = delete;
  ReadRing& operator=(const ReadRing&) = delete;

  // Submits `reads` and returns when none of them is still in progress. On return, each read may be
  // complete, partial or not started. A failure may close this io_uring instance, so get the ring
  // from OfThread again before each call to Run.
  // REQUIRES: there are at most kDepth reads.
  void Run(std::span<Read> reads);

 private:
  ReadRing() { Open(); }
  void Open();
  void Close();
  void WaitForOne();

  HomeProcess home_;
  io_uring ring_{};
  bool open_ = false;
};

}  // namespace beachdb
