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

  // A lock on a process-wide mutex, held while this StreamGuard keeps placeholder descriptors in
  // the free numbers below 3. Without the mutex, one StreamGuard could close a placeholder just as
  // another thread opens a file. That file would then get the placeholder's number.
  std::unique_lock<std::mutex> alone_;
  std::array<int, kStreams> held_{};
  std::size_t count_ = 0;
};

// If `fd` is 0, 1 or 2, moves the descriptor to a higher number. Returns the resulting descriptor.
// This function handles a race that StreamGuard cannot prevent. The C library may briefly open a
// file of its own under one of these numbers, so StreamGuard sees the number as taken. If the C
// library closes its file just before we open ours, our file gets that number.
int AboveStreams(int fd);

}  // namespace beachdb
