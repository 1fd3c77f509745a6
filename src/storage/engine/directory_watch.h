// Tells whether a directory must be listed again, with one system call instead of a listing whose
// cost grows with the number of files.
//
// Creating, renaming or removing a file updates the change time of its directory. That time is
// coarse, so a second change within the same tick leaves it unchanged. A listing is therefore
// trusted only if it began more than a tick after the current change time was first seen.
//
// Thread safety: not thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/try.h"
#include "beachdb/result.h"
#include "io/clock.h"
#include "io/file_system.h"

namespace beachdb {

class DirectoryWatch {
 public:
  // All arguments must outlive this object.
  DirectoryWatch(FileSystem& fs, Clock& clock, const std::string& directory)
      : fs_(fs), clock_(clock), directory_(directory) {}

  // Returns false only if the directory has certainly not changed since the last NoteListed.
  Result<bool> MayHaveChanged() {
    ASSIGN_OR_RETURN(const std::optional<std::uint64_t> changed_at, fs_.ChangeTime(directory_));
    if (!changed_at.has_value()) return true;
    if (changed_at == changed_at_ && trusted_) return false;
    const std::uint64_t now = clock_.MonotonicNanos();
    if (changed_at != changed_at_) first_seen_at_ = now;
    changed_at_ = changed_at;
    const bool whole_seconds = *changed_at % 1'000'000'000 == 0;
    settled_ = now - first_seen_at_ > (whole_seconds ? kSlowTickNanos : kTickNanos);
    trusted_ = false;
    return true;
  }

  // Records that the caller has listed the directory after the last call to MayHaveChanged.
  void NoteListed() { trusted_ = settled_; }
  // Makes MayHaveChanged return true until the directory has been listed again.
  void Forget() { trusted_ = false; }

  // The kernel's file times advance at least every 10 ms. Some file systems store only whole
  // seconds, and FAT only even ones.
  static constexpr std::uint64_t kTickNanos = 20'000'000;
  static constexpr std::uint64_t kSlowTickNanos = 2'000'000'000 + kTickNanos;

 private:
  FileSystem& fs_;
  Clock& clock_;
  const std::string& directory_;
  std::optional<std::uint64_t> changed_at_;
  std::uint64_t first_seen_at_ = 0;  // the monotonic time at which changed_at_ was first seen
  bool settled_ = false;             // true if any further change must alter changed_at_
  bool trusted_ = false;
};

}  // namespace beachdb
