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
// Each line is written with a single fwrite, so lines from different threads do not interleave. The
// function deliberately relies on the C library's lock on stderr instead of a mutex of its own. Our
// own mutex could stay locked forever in a forked child, whereas the C library resets its lock
// after a fork.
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
    return;  // Drop the line if the callback throws, because logging must not fail the caller.
  }
}

}  // namespace beachdb
