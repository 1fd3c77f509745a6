#include "daemon/log_writer.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <deque>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/mutex.h"
#include "base/utc_time.h"
#include "io/blocking_write.h"
#include "io/clock.h"
#include "io/posix_error.h"
#include "text/encodings.h"

namespace beachdb::server {
namespace {

std::string FormatLogLine(LogLevel level, std::string_view message, bool json) {
  constexpr const char* kLevels[] = {"debug", "info", "warning", "error"};
  const char* name = kLevels[static_cast<int>(level)];
  const std::string time = TimeText(SystemClock().WallMicros() / 1000);
  if (!json) return fmt::format("{} {} {}\n", time, name, Readable(message));
  return JsonObject().Add("time", time).Add("level", name).Add("message", message).Text() + "\n";
}

// Opens the file for each line, because the usual rules of logrotate for Redis send no signal.
bool AppendToLogFile(const std::string& path, std::string_view line) {
  const int file = ::open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOCTTY, 0644);
  if (file < 0) return false;
  const bool written = WriteBlocking(file, line);
  return ::close(file) == 0 && written;
}

constexpr std::string_view kQuotationMarks = "'\"`";

// Returns the position of the first opening quotation mark, or npos. It passes over apostrophes,
// and over the commands that a remedy names.
std::size_t FindOpeningQuote(std::string_view text) {
  for (std::size_t at = 0; (at = text.find_first_of(kQuotationMarks, at)) != std::string_view::npos;
       ++at) {
    if (text.substr(at).starts_with("`beach ")) {
      at = std::min(text.find('`', at + 1), text.size());
    } else if (at == 0 || std::isalnum(static_cast<unsigned char>(text[at - 1])) == 0) {
      return at;
    }
  }
  return std::string_view::npos;
}

}  // namespace

std::string TextForLog(const service::Settings& settings, std::string_view message) {
  if (settings.hide_user_data_from_log == 0) return std::string(message);
  const std::size_t first = FindOpeningQuote(message);
  if (first == std::string_view::npos) return std::string(message);
  const std::size_t last = message.find_last_of(kQuotationMarks);
  const std::string_view rest = message.substr(last + 1);
  // A message that was truncated within a quotation has no closing mark.
  const bool is_closed = last > first && rest.find_first_of(" :;,.)") == 0;
  return fmt::format("{}(hidden){}", message.substr(0, first), is_closed ? rest : "");
}

Status CheckLogFile(const std::string& path) {
  if (path.empty() || AppendToLogFile(path, "")) return OkStatus();
  const int error = errno;
  return PosixError("cannot open the log file " + path, error);
}

struct LogWriter::Queue {
  void Drain(int descriptor, const std::string& file) EXCLUDES(mu) {
    MutexLock lock(mu);
    const auto write = [&](const std::string& line) REQUIRES(mu) {
      const MutexUnlock unlock(mu);
      return file.empty() ? WriteBlocking(descriptor, line) : AppendToLogFile(file, line);
    };
    while (!lines.empty() || !closing) {
      if (lines.empty()) {
        changed.Wait(mu);
        continue;
      }
      const std::string line = std::move(lines.front());
      lines.pop_front();
      bytes -= line.size();
      if (!write(line)) {
        ++dropped;
      } else if (const std::uint64_t count = dropped; count > 0 && lines.empty()) {
        const std::string text = fmt::format(
            "{} log lines were dropped because the log's file or stream did not accept them",
            count);
        if (write(FormatLogLine(LogLevel::kWarning, text, json))) dropped -= count;
      }
    }
    drained = true;
    changed.NotifyAll();
  }

  Mutex mu;
  CondVar changed;
  std::deque<std::string> lines GUARDED_BY(mu);
  std::size_t bytes GUARDED_BY(mu) = 0;
  std::uint64_t dropped GUARDED_BY(mu) = 0;  // the number of dropped lines not yet reported
  bool json GUARDED_BY(mu) = false;          // whether the latest line was in JSON format
  bool closing GUARDED_BY(mu) = false;
  bool drained GUARDED_BY(mu) = false;
};

LogWriter::LogWriter(const service::Settings& settings, int descriptor)
    : settings_(settings),
      queue_(std::make_shared<Queue>()),
      thread_("beachd-log", [queue = queue_, descriptor, file = settings.log_file] {
        queue->Drain(descriptor, file);
      }) {}

LogWriter::~LogWriter() { Close() ? thread_.Join() : thread_.Detach(); }

bool LogWriter::Close() {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(2);
  Queue& queue = *queue_;
  MutexLock lock(queue.mu);
  queue.closing = true;
  queue.changed.NotifyAll();
  while (!queue.drained && std::chrono::steady_clock::now() < deadline)
    queue.changed.WaitUntil(queue.mu, deadline);
  return queue.drained;
}

void LogWriter::Log(LogLevel level, std::string_view message) {
  if (static_cast<std::uint64_t>(level) < settings_.log_level) return;
  const bool json = settings_.log_format != 0;
  std::string line = FormatLogLine(level, TextForLog(settings_, message), json);
  Queue& queue = *queue_;
  MutexLock lock(queue.mu);
  queue.json = json;
  if (queue.bytes >= kQueueBytesMax) {
    ++queue.dropped;
    return;
  }
  queue.bytes += line.size();
  queue.lines.push_back(std::move(line));
  queue.changed.NotifyAll();
}

}  // namespace beachdb::server
