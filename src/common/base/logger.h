// Passes the engine's log lines to the application's callback (Options::log), which is called the
// sink here. An exception from the sink is caught and ignored, so that logging can never make an
// operation fail.
//
// Thread safety: all methods are thread-safe.
#pragma once

#include <functional>
#include <string_view>

#include "beachdb/options.h"

namespace beachdb {

class Logger {
 public:
  using Sink = std::function<void(LogLevel, std::string_view)>;
  // `sink` is the callback that receives the log lines. If no callback is given, warnings and
  // errors go to stderr, and other lines are dropped.
  explicit Logger(Sink sink);

  void Log(LogLevel level, std::string_view line) const noexcept;
  void Info(std::string_view line) const { Log(LogLevel::kInfo, line); }
  void Warning(std::string_view line) const { Log(LogLevel::kWarning, line); }

 private:
  Sink sink_;
};

}  // namespace beachdb
