#include "base/logger.h"

#include <chrono>
#include <cstdio>
#include <ctime>
#include <string>
#include <utility>

#include <fmt/format.h>

namespace beachdb {

namespace {

// Writes warnings and errors to stderr, with the local time:
//
//   [2026-01-02 03:04:05.006] [beachdb] [warning] text
//
// One fwrite keeps concurrent lines apart. The sink has no mutex of its own, because a mutex could
// stay locked in a child process after fork, whereas the C library resets the lock of stderr.
void LogToStderr(LogLevel level, std::string_view text) {
  if (level < LogLevel::kWarning) return;
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  const auto millis = std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
  const std::time_t seconds = millis / 1000;
  std::tm local{};
  ::localtime_r(&seconds, &local);
  const std::string line = fmt::format(
      "[{}-{:02}-{:02} {:02}:{:02}:{:02}.{:03}] [beachdb] [{}] {}\n", local.tm_year + 1900,
      local.tm_mon + 1, local.tm_mday, local.tm_hour, local.tm_min, local.tm_sec, millis % 1000,
      level == LogLevel::kError ? "error" : "warning", text);
  std::fwrite(line.data(), 1, line.size(), stderr);
  std::fflush(stderr);
}

}  // namespace

Logger::Logger(Sink sink) : sink_(sink ? std::move(sink) : Sink(LogToStderr)) {}

void Logger::Log(LogLevel level, std::string_view line) const noexcept {
  try {
    sink_(level, line);
  } catch (...) {
    return;  // the line is lost
  }
}

}  // namespace beachdb
