// Writes the daemon's log from a separate thread, so that callers do not stall if the log's file
// descriptor blocks.
//
// Log is thread-safe. Once kQueueBytesMax bytes are queued, further lines are dropped and counted.
// When the descriptor accepts data again, a warning reports how many lines were dropped.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "beachdb/options.h"
#include "io/detachable_thread.h"
#include "service/settings.h"

namespace beachdb::server {

// Creates the file unless `path` is empty. Returns an error if lines cannot be appended to it.
Status CheckLogFile(const std::string& path);

// Returns the message as the log may show it. With hide-user-data-from-log, it lacks everything
// from its first quotation mark to its last, because the data between them may contain such marks
// too. Every message that can reach the log must therefore quote its keys, values and arguments.
std::string TextForLog(const service::Settings& settings, std::string_view message);

class LogWriter {
 public:
  static constexpr std::size_t kQueueBytesMax = 1u << 20;

  // The level and the format are read from `settings` for each line. The option log-file overrides
  // `descriptor`.
  LogWriter(const service::Settings& settings, int descriptor);
  LogWriter(const LogWriter&) = delete;
  LogWriter& operator=(const LogWriter&) = delete;
  ~LogWriter();  // Calls Close.

  // Ends the log, and returns whether all queued lines were written. It waits for them for at most
  // two seconds, so that a blocked log cannot prevent an exit.
  bool Close();

  void Log(LogLevel level, std::string_view message);

 private:
  struct Queue;

  const service::Settings& settings_;
  const std::shared_ptr<Queue> queue_;  // shared with the thread, which may outlive this object
  DetachableThread thread_;
};

}  // namespace beachdb::server
