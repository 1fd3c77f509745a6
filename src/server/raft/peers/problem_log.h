// Logs each distinct problem with a peer once, however often the connection is retried. Strangers
// can cause any number of distinct lines, so at most kLinesMax are logged in ten minutes.
// Thread safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>

#include "base/logger.h"
#include "io/clock.h"

namespace beachdb::cluster::peers {

class ProblemLog {
 public:
  static constexpr std::size_t kLinesMax = 256;

  ProblemLog(const Logger& logger, Clock& clock) : logger_(logger), clock_(clock) {}

  void Report(const std::string& line) {
    if (logged_.size() == kLinesMax) {
      if (clock_.MonotonicNanos() - filled_at_ < kPauseNanos) return;
      logged_.clear();
    }
    if (!logged_.insert(line).second) return;
    logger_.Warning(line);
    if (logged_.size() < kLinesMax) return;
    filled_at_ = clock_.MonotonicNanos();
    logger_.Warning("too many problems with peer connections: no more are logged for ten minutes");
  }

 private:
  static constexpr std::uint64_t kPauseNanos = 600'000'000'000;

  const Logger& logger_;
  Clock& clock_;
  std::set<std::string> logged_;
  std::uint64_t filled_at_ = 0;
};

}  // namespace beachdb::cluster::peers
