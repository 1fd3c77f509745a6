// Measures how long a transfer has made no real progress. Progress is an eighth of the bytes that
// are waiting, so a client cannot keep a large buffer by moving one byte now and then.
#pragma once

#include <cstddef>
#include <cstdint>

namespace beachdb::server {

class StallTimer {
 public:
  void Moved(std::size_t bytes) { moved_ += bytes; }
  // `waiting` is 0 if the server does not wait for the client.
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
