// All file descriptors must be created through WithDescriptor. It ensures that a new descriptor is
// not 0, 1 or 2 (see io/stream_guard.h), and it handles the limit on open files.
//
// That limit is shared by all databases in the process and by the application. The descriptors of
// tables that are not being read can be closed. When a call fails with EMFILE or ENFILE,
// WithDescriptor therefore closes unused files and tries again.
//
// WithDescriptor is thread-safe.
#pragma once

#include <atomic>
#include <cerrno>

#include "io/stream_guard.h"

namespace beachdb {

// A callback that closes unused files and returns whether it closed any. It must not wait for a
// lock, because any thread that opens a file may call it while holding locks.
using CloseUnusedFiles = bool (*)();
// The process-wide callback, shared by all databases. tree/open_tables.h installs it.
inline constinit std::atomic<CloseUnusedFiles> close_unused_files{nullptr};

// Calls `open`, which returns a new descriptor, or a negative number with errno set. Returns the
// result of the last attempt.
template <typename Open>
int WithDescriptor(Open open) {
  for (;;) {
    const int result = [&] {
      const StreamGuard guard;
      return AboveStreams(open());
    }();
    const int error = errno;
    if (result >= 0 || (error != EMFILE && error != ENFILE)) return result;
    const CloseUnusedFiles close = close_unused_files.load(std::memory_order_acquire);
    const bool again = close != nullptr && close();
    errno = error;
    if (!again) return result;
  }
}

}  // namespace beachdb
