// Keeps descriptors off the numbers of the standard streams.
//
// open(2) and its like give the lowest free number. In a process that has closed its standard
// streams that is where printf and perror write: one line of text, and a MANIFEST is damaged. So
// whoever makes a descriptor does it while one of these lives:
//
//   const StreamGuard guard;
//   const int fd = ::open(...);  // 3 or above
//
// Free numbers below 3 are taken meanwhile, by descriptors that can be neither read nor written:
// to the rest of the process the streams stay closed.
//
// Cost: three cheap system calls; a process without standard streams also makes its descriptors one
// at a time. Limits: it cannot help who closes a stream between its beginning and the open.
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

  // What one guard lets go of would be given to whoever makes a descriptor beside it.
  std::unique_lock<std::mutex> alone_;
  std::array<int, kStreams> held_{};
  std::size_t count_ = 0;
};

// For what a guard may have missed: the C library opens files, too, and one that held the place of
// a stream may have gone while we opened ours. The same descriptor, at 3 or above.
int AboveStreams(int fd);

}  // namespace beachdb
