#include "tools/inspect/running_writer.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include "base/strings.h"
#include "base/try.h"
#include "file_views/event_file.h"
#include "format/file_names.h"
#include "tools/inspect/closed_database.h"

namespace beachdb::tools {
namespace {

using Json = nlohmann::json;

// Returns the description of the process that holds the database lock (see io/posix_file_lock.h),
// or nullopt if the database is not locked. The function only queries the lock and does not take
// it, so it never blocks a writer.
std::optional<std::string> HolderOf(const std::string& directory) {
  const int fd = ::open(LockPath(directory).c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return std::nullopt;
  struct flock whole {};
  whole.l_type = F_RDLCK;
  whole.l_whence = SEEK_SET;
  const bool held = ::fcntl(fd, F_OFD_GETLK, &whole) == 0 && whole.l_type != F_UNLCK;
  char line[512];
  const ssize_t size = held ? ::pread(fd, line, sizeof line, 0) : 0;
  ::close(fd);
  if (!held) return std::nullopt;
  const std::string_view text(line, static_cast<std::size_t>(std::max<ssize_t>(size, 0)));
  if (text.empty()) return "another process";
  return EscapeBytes(text.substr(0, text.find('\n')), sizeof line);
}

// Accumulates statistics from the events that were logged since the writing process locked the
// database. Timestamps are ISO 8601 in UTC, so they can be compared as strings.
class Account {
 public:
  explicit Account(std::string since) : since_(std::move(since)) {}

  void Add(const Json& event) {
    if (EventWord(event, "time").substr(0, since_.size()) < since_) return;
    const std::string kind = EventWord(event, "event");
    const std::string detail = EventWord(event, "detail");
    // A "close" or "recovery" event shows that all events so far came from the previous process
    // that had the database open, so discard them. The time check above can let such events
    // through, because the time in the lock file has a resolution of only one second.
    if (kind == "close" || kind == "recovery") *this = Account(since_);
    heard_ = true;
    if (kind == "open") {
      complete_ = true;
    } else if (kind == "flush" || kind == "compaction" || kind == "move") {
      AddJob(event, kind);
    } else if (kind == "collection") {
      ++work_.collections;
      work_.value_bytes_read += EventNumber(event, "bytes_read");
      work_.value_bytes_copied += EventNumber(event, "bytes_written");
    } else if (kind == "stall") {
      ++work_.long_stalls;
      work_.stall_micros_max = std::max(work_.stall_micros_max, EventNumber(event, "micros"));
      work_.stall_reason = detail;
    } else if (kind == "failure") {
      // For a failure event, `detail` starts with the job's name, as in "flush: no space: ...".
      failing_[detail.substr(0, detail.find(':'))] = detail;
    } else if (kind == "repair") {
      // For a repair event, `detail` is the name of the job that works again, such as "flush".
      failing_.erase(detail);
    } else if (kind == "read_only") {
      read_only_ = "read-only until it is opened again: " + detail;
    }
  }

  std::optional<std::string> BackgroundError() const {
    if (!heard_) return std::nullopt;
    if (!read_only_.empty() || failing_.empty()) return read_only_;
    return failing_.begin()->second;
  }
  std::optional<WriterWork> Work() const { return complete_ ? std::optional(work_) : std::nullopt; }

 private:
  void AddJob(const Json& event, const std::string& kind) {
    const std::uint64_t level = EventNumber(event, "output_level");
    if (level >= work_.levels.size()) return;
    LevelWork& into = work_.levels[level];
    into.bytes_read += EventNumber(event, "bytes_read");
    into.bytes_written += EventNumber(event, "bytes_written");
    into.entries_dropped +=
        EventNumber(event, "shadowed") + EventNumber(event, "tombstones_dropped");
    if (kind == "flush") ++work_.flushes;
    if (kind == "compaction") ++into.compactions;
    if (kind == "move") ++into.trivial_moves;
  }

  std::string since_;  // when the database was locked, truncated to seconds
  bool heard_ = false;
  bool complete_ = false;  // true if the writing process's "open" event was seen
  WriterWork work_;
  // Maps each kind of background job that is currently failing, such as "flush", to its error
  // message.
  std::map<std::string, std::string> failing_;
  std::string read_only_;
};

// Returns the time at which a process locked the database, such as "2026-01-02T03:04:05". `holder`
// is the description of that process from the lock file, which ends with the time.
std::string SinceOf(const std::string& holder) {
  constexpr std::string_view kSince = " since ";
  constexpr std::size_t kToTheSecond = 19;
  const std::size_t since = holder.rfind(kSince);
  // If the lock file has no timestamp, we cannot tell which events the process that holds the lock
  // has logged. Return "~", which sorts after every timestamp, so that all events are ignored.
  return since == std::string::npos ? "~" : holder.substr(since + kSince.size(), kToTheSecond);
}

}  // namespace

Result<std::optional<RunningWriter>> RunningWriter::Of(const std::string& directory) {
  std::optional<std::string> holder = HolderOf(directory);
  if (!holder) return std::optional<RunningWriter>();
  RunningWriter writer;
  writer.who = *std::move(holder);
  EventFile file(PosixFileSystem(), directory);
  Account account(SinceOf(writer.who));
  RETURN_IF_ERROR(file.Read([&](const Json& event, std::string_view) { account.Add(event); }));
  writer.background_error = account.BackgroundError();
  writer.work = account.Work();
  return std::optional(std::move(writer));
}

}  // namespace beachdb::tools
