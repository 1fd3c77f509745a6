// The one way to make a file descriptor: it is none of the standard streams (io/stream_guard.h),
// and those that nobody uses make way for it.
//
// Their limit belongs to the process: to all of its databases and to the program around them. Some
// that we have we could do without, those of tables that nobody reads at the moment. So whoever
// needs one and gets none (EMFILE, ENFILE) lets those be closed, and tries again.
//
// Thread safety: all of it.
#pragma once

#include <atomic>
#include <cerrno>

#include "io/stream_guard.h"

namespace beachdb {

// Closes files that nobody uses. False: there was none. Called from any thread that opens a file,
// which may hold locks: it waits for none.
using CloseUnusedFiles = bool (*)();
// Whoever keeps such files says so. There is one for all databases (tree/open_tables.h).
inline constinit std::atomic<CloseUnusedFiles> close_unused_files{nullptr};

// What `open` returns: a call that needs a descriptor, and gives a negative number and errno if it
// fails.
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
