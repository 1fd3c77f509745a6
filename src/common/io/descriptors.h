// All file descriptors must be created through WithDescriptor. It ensures that a new descriptor is
// not 0, 1 or 2 (see io/stream_guard.h), and it handles the limit on open files.
//
// The limit on open files is shared by all databases in the process and by the application. When a
// call fails with EMFILE or ENFILE, WithDescriptor closes the table files that are not currently
// being read, and tries again.
//
// WithDescriptor is thread-safe.
#pragma once

#include <atomic>
#include <cerrno>

#include "io/stream_guard.h"

namespace beachdb {

// A callback that closes unused files and returns whether it closed any. The callback must not wait
// for a lock, because any thread that opens a file may call it, and that thread may already hold
// locks.
using CloseUnusedFiles = bool (*)();
// The callback that closes unused files when the process runs out of file descriptors. All
// databases share it, and tree/open_tables.h installs it.
inline constinit std::atomic<CloseUnusedFiles> close_unused_files{nullptr};

// Calls `open` to create a file descriptor, and returns its result. `open` must return the new
// descriptor, or a negative number with errno set. If the process has too many open files, this
// function closes unused ones and calls `open` again. It makes a last call even if it has found no
// unused file, because files that were already being closed may have released their descriptors.
template <typename Open>
int WithDescriptor(Open open) {
  for (bool last = false;;) {
    const int result = [&] {
      const StreamGuard guard;
      return AboveStreams(open());
    }();
    if (result >= 0 || last || (errno != EMFILE && errno != ENFILE)) return result;
    const CloseUnusedFiles close = close_unused_files.load(std::memory_order_acquire);
    last = close == nullptr || !close();
  }
}

}  // namespace beachdb
