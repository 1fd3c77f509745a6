// Measures how long a transfer has been stalled. The timer restarts only when the client has
// transferred an eighth of the waiting bytes, so a client cannot hold on to a large buffer by
// transferring one byte now and then.
#pragma once

#include <cstddef>
#include <cstdint>

namespace beachdb::server {

class StallTimer {
 public:
  void Moved(std::size_t bytes) { moved_ += bytes; }
  // Restarts the timer if the client has transferred at least an eighth of `waiting`. `waiting` is
  // the number of bytes that the server is buffering until the client sends or reads more, or 0 if
  // the server is not waiting for the client.
  void Update(std::uint64_t now, std::size_t waiting) {
    if (!running_ || 8 * moved_ >= waiting) {
      since_ = now;
      moved_ = 0;
    }
    running_ = waiting > 0;
  }
  std::uint64_t stalled_nanos(std::uint64_t now) const { return running_ ? now - since_ : 0; }

 private:
  bool running_ = false;
  std::uint64_t since_ = 0;
  std::size_t moved_ = 0;
};

}  // namespace beachdb::server
