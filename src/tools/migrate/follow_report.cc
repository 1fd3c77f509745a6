#include "tools/migrate/follow_report.h"

#include <cstdio>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/strings.h"
#include "text/numbers.h"

namespace beachdb::tools {

void FollowReport::Erase() {
  if (std::exchange(is_drawn_, false)) fmt::print(stderr, "\r\x1b[K");
}

Status FollowReport::Flush() {
  const Status flushed = console_.Flush();
  // The follower would take kIoError for a lost connection, and would try again.
  return flushed.ok() ? flushed : Error(Code::kShutDown, flushed.error().message());
}

Status FollowReport::Event(std::string_view state, std::string_view message) {
  Erase();
  console_.WriteLine(format_ == Format::kJson
                         ? JsonObject().Add("state", state).Add("message", message).Text()
                         : std::string(message));
  return Flush();
}

Status FollowReport::Lag(const FollowLag& lag) {
  constexpr std::uint64_t kReportsPerLine = 10;
  if (format_ == Format::kJson) {
    console_.WriteLine(JsonObject()
                           .Add("state", "lag")
                           .Add("offset", lag.offset)
                           .Add("lag_bytes", lag.bytes)
                           .Add("lag_seconds", lag.seconds)
                           .Add("commands", lag.commands)
                           .Add("source_is_quiet", lag.is_source_quiet)
                           .Text());
    return Flush();
  }
  const std::string line = fmt::format(
      "applied {}; lag {}, {} s; Redis is {}", Counted(lag.commands, "command"),
      FormatBytes(lag.bytes), lag.seconds, lag.is_source_quiet ? "idle" : "receiving writes");
  if (!console_.err_is_terminal())
    return ++lag_reports_ % kReportsPerLine == 0 ? Event("lag", line) : OkStatus();
  // The cursor returns to the start of the line, so that a message overwrites the lag.
  fmt::print(stderr, "\r\x1b[K{}\r", line);
  is_drawn_ = true;
  return OkStatus();
}

}  // namespace beachdb::tools
