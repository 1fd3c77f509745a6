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

  // Only one guard may hold placeholders at a time. Otherwise one guard could release a number just
  // as another thread opens a file.
  std::unique_lock<std::mutex> alone_;
  std::array<int, kStreams> held_{};
  std::size_t count_ = 0;
};

// If `fd` is 0, 1 or 2, moves it to a higher number. Returns the resulting descriptor. This covers
// a race that StreamGuard cannot prevent. The C library may briefly open a file with a stream's
// number, and close it just before our open.
int AboveStreams(int fd);

}  // namespace beachdb
