// Judges from a member's reports whether it is catching up, so that the log is worth keeping for
// it. It uses no clock and no I/O. Thread safety: none.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "server_base/cluster_control.h"
#include "service/time_units.h"

namespace beachdb::cluster {

class CatchUpMeter {
 public:
  // `excess` is the size of the entries that the member has not applied, beyond the size that is
  // kept for any live member. It is 0 while the member needs a snapshot.
  void Update(std::uint64_t now, const NodeReport& report, std::uint64_t excess) {
    if (report.snapshot_bytes == 0 || fetch_began_at_ == 0) fetch_began_at_ = now;
    if (std::exchange(bytes_done_, report.snapshot_bytes_done) < report.snapshot_bytes_done) {
      // The reports do not change while the member verifies the files, which reads each byte once.
      const bool verifies = bytes_done_ == report.snapshot_bytes;
      fetches_until_ =
          now + (verifies ? kWindowNanos + 2 * (now - fetch_began_at_) : kStandstillNanos);
    }
    if (std::exchange(applied_, report.applied_index) != report.applied_index)
      applies_until_ = now + kStandstillNanos;

    if (excess == 0) {
      window_.reset();
      is_falling_behind_ = false;
    } else if (!window_ || now >= window_->ends_at) {
      is_falling_behind_ = window_ && excess >= window_->excess;
      window_ = {now + kWindowNanos, excess};
    }
    is_fetching_ = report.snapshot_bytes > 0 && now < fetches_until_;
    is_closing_in_ = now < applies_until_ && !is_falling_behind_;
  }

  // Returns whether the member gets further with a snapshot.
  bool is_fetching() const { return is_fetching_; }
  // Returns whether the member applies entries, and its lag has not grown over a whole minute.
  bool is_closing_in() const { return is_closing_in_; }

 private:
  static constexpr std::uint64_t kStandstillNanos = 10 * service::kSecond;
  static constexpr std::uint64_t kWindowNanos = 60 * service::kSecond;

  struct Window {
    std::uint64_t ends_at;
    std::uint64_t excess;  // at its start
  };

  std::uint64_t bytes_done_ = 0;
  std::uint64_t applied_ = 0;
  std::uint64_t fetch_began_at_ = 0;
  std::uint64_t fetches_until_ = 0;
  std::uint64_t applies_until_ = 0;
  std::optional<Window> window_;
  bool is_falling_behind_ = false;
  bool is_fetching_ = false;
  bool is_closing_in_ = false;
};

}  // namespace beachdb::cluster
