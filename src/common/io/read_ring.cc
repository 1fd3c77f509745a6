#include "io/read_ring.h"

#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "base/check.h"
#include "base/exit_safe.h"
#include "io/stream_guard.h"

namespace beachdb {
namespace {

constexpr std::size_t kLargestRead = 1u << 30;  // the kernel limits one read to just under 2 GiB

}  // namespace

ReadRing* ReadRing::OfThread() {
  struct Kept {
    Kept() = default;  // only code inside ReadRing may construct a ring
    ReadRing ring;
  };
  Kept* const kept = InstanceOfThread<Kept>();
  if (kept == nullptr) return nullptr;
  ReadRing& ring = kept->ring;
  if (!ring.home_.IsHere()) [[unlikely]]
    ring.Open();
  return ring.open_ ? &ring : nullptr;
}

// Creates the io_uring instance. The setup flags make the kernel process completions only when this
// thread asks for them, instead of interrupting the thread. Kernels before 6.1 reject these flags,
// so the setup is retried without them.
void ReadRing::Open() {
  constexpr unsigned kFlags = IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN;
  home_ = HomeProcess();
  ring_ = {};
  const StreamGuard guard;
  open_ = io_uring_queue_init(kDepth, &ring_, kFlags) == 0 ||
          io_uring_queue_init(kDepth, &ring_, 0) == 0;
  // Prevent forked children from inheriting the shared memory that holds the io_uring queues. A
  // child that uses the ring by mistake then crashes, instead of mixing its reads with the
  // parent's.
  if (open_ && io_uring_ring_dontfork(&ring_) != 0) Close();
}

void ReadRing::Close() {
  if (open_ && home_.IsHere()) io_uring_queue_exit(&ring_);
  open_ = false;
}

void ReadRing::Run(std::span<Read> reads) {
  CHECK(open_ && reads.size() <= kDepth);
  for (Read& read : reads) {
    io_uring_sqe* entry = io_uring_get_sqe(&ring_);
    // The submission queue cannot be full. It is empty when Run starts, and there are at most
    // kDepth reads.
    CHECK(entry != nullptr);
    const std::size_t size = std::min(read.out.size(), kLargestRead);
    io_uring_prep_read(entry, read.fd, read.out.data(), static_cast<unsigned>(size), read.offset);
    if (read.memory_only) entry->rw_flags = RWF_NOWAIT;
    io_uring_sqe_set_data(entry, &read);
  }
  const auto wanted = static_cast<unsigned>(reads.size());
  const int started = io_uring_submit_and_wait(&ring_, wanted);
  for (int i = 0; i < started; ++i) WaitForOne();
  // Close the io_uring instance if the kernel did not accept all of the reads. The remaining reads
  // are still in the submission queue, and the next call to Run would submit them by mistake.
  if (started != static_cast<int>(wanted)) Close();
}

void ReadRing::WaitForOne() {
  io_uring_cqe* completion = nullptr;
  int result = 0;
  do {
    result = io_uring_wait_cqe(&ring_, &completion);
  } while (result == -EINTR);
  // Abort the process if waiting for the read has failed. The read may still be in progress. If
  // this function returned, the caller might free the buffer while the kernel is still writing to
  // it.
  CHECK(result == 0);
  auto* read = static_cast<Read*>(io_uring_cqe_get_data(completion));
  if (completion->res > 0) read->done = static_cast<std::size_t>(completion->res);
  io_uring_cqe_seen(&ring_, completion);
}

}  // namespace beachdb
