// Decides how many bytes may wait ahead of an urgent message, in a link's output buffer and in the
// kernel's. A fixed limit would either delay heartbeats on a slow link or throttle a fast one, so
// the window follows the number of bytes that the link has recently carried in kDelayNanos.
//
// The window is a power of two, so that it changes rarely. Thread safety: none.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace beachdb::cluster::peers {

class SendWindow {
 public:
  static constexpr std::size_t kBytesMin = 16u << 10;
  static constexpr std::size_t kBytesMax = 4u << 20;
  static constexpr std::uint64_t kDelayNanos = 25'000'000;

  std::size_t bytes() const { return bytes_; }

  // Records a write of `taken` bytes. `burst` counts them together with the bytes of the writes
  // immediately before it.
  void NoteWrite(std::size_t taken, std::size_t burst) {
    written_ += taken;
    // The kernel holds at most a window and one more write, so a third window has left at once.
    if (burst >= 3 * bytes_) bytes_ = std::min(2 * bytes_, kBytesMax);
  }

  // Adapts the window to the bytes that were written in the `nanos` since the previous call. The
  // window of an idle link shrinks too, because the link may be slower when it is next used.
  void Adapt(std::uint64_t nanos) {
    const std::size_t carried =
        std::exchange(written_, 0) * kDelayNanos / std::max(nanos, kDelayNanos);
    bytes_ = std::clamp(std::max(bytes_ / 2, std::bit_floor(carried)), kBytesMin, kBytesMax);
  }

 private:
  std::size_t bytes_ = kBytesMin;
  std::size_t written_ = 0;
};

}  // namespace beachdb::cluster::peers
