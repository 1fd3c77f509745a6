// Prevents new file descriptors from getting the numbers 0, 1 and 2.
//
// open(2) and similar calls return the lowest free number. If the process has closed its standard
// streams, a database file could become stdout or stderr, and one printf could corrupt a MANIFEST.
// Always create descriptors while a StreamGuard exists:
//
//   const StreamGuard guard;
//   const int fd = ::open(...);  // 3 or above
//
// The guard fills the free numbers below 3 with descriptors that can be neither read nor written,
// so the streams still appear closed to the rest of the process.
//
// A guard normally costs three cheap system calls. If a standard stream is closed, guards also
// serialize the creation of descriptors. A guard does not help if another thread closes a stream
// between the guard's construction and the open.
#pragma once

#include <array>
#include <cstddef>
#include <mutex>

namespace beachdb {

class StreamGuard {
 public:
  StreamGuard();
  ~StreamGuard();
  StreamGuard(const StreamGuard&) = delete;
  StreamGuard& operator=(const StreamGuard&) = delete;

 private:
  static constexpr std::size_t kStreams = 3;

  // Holds a process-wide mutex while this guard occupies the free descriptor numbers below 3.
  // Without the mutex, one guard could release such a number just as another thread opens a file,
  // and the file would get that number.
  std::unique_lock<std::mutex> alone_;
  std::array<int, kStreams> held_{};
  std::size_t count_ = 0;
};

// If `fd` is 0, 1 or 2, moves it to a higher number. Returns the resulting descriptor. This handles
// a race that StreamGuard cannot prevent. The C library may briefly use one of these numbers for a
// file of its own, so that the guard sees it as taken, and then close the file just before our
// open.
int AboveStreams(int fd);

}  // namespace beachdb
