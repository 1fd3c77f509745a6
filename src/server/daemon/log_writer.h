// Writes the daemon's log on a thread of its own, so that a blocked descriptor stalls no caller.
//
// Log is thread-safe. At most kQueueBytesMax wait to be written. Further lines are dropped and
// counted, and a warning with their number is written when the descriptor accepts data again.
#pragma once

#include <cstddef>
#include <memory>
#include <string_view>

#include "beachdb/options.h"
#include "io/detachable_thread.h"
#include "service/settings.h"

namespace beachdb::server {

class LogWriter {
 public:
  static constexpr std::size_t kQueueBytesMax = 1u << 20;

  // The level and the format are read from `settings` for each line.
  LogWriter(const service::Settings& settings, int descriptor);
  LogWriter(const LogWriter&) = delete;
  LogWriter& operator=(const LogWriter&) = delete;
  // Waits up to two seconds for the queued lines, so that a blocked log cannot prevent an exit.
  ~LogWriter();

  void Log(LogLevel level, std::string_view message);

 private:
  struct Queue;

  const service::Settings& settings_;
  const std::shared_ptr<Queue> queue_;  // shared with the thread, which may outlive this object
  DetachableThread thread_;
};

}  // namespace beachdb::server
