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
  console_.WriteLine(is_json_ ? JsonObject().Add("state", state).Add("message", message).Text()
                              : std::string(message));
  return Flush();
}

Status FollowReport::Lag(const FollowLag& lag) {
  return ShowLag(JsonObject()
                     .Add("state", "lag")
                     .Add("offset", lag.offset)
                     .Add("lag_bytes", lag.bytes)
                     .Add("lag_seconds", lag.seconds)
                     .Add("commands", lag.commands)
                     .Add("source_is_quiet", lag.is_source_quiet)
                     .Text(),
                 fmt::format("applied {}; lag {}, {} s; Redis is {}",
                             Counted(lag.commands, "command"), FormatBytes(lag.bytes), lag.seconds,
                             lag.is_source_quiet ? "idle" : "receiving writes"));
}

Status FollowReport::LagInKeys(std::uint64_t copied, std::uint64_t waiting) {
  return ShowLag(
      JsonObject().Add("state", "lag").Add("keys", copied).Add("lag_keys", waiting).Text(),
      fmt::format("copied {}; lag {}", Counted(copied, "key"), Counted(waiting, "key")));
}

Status FollowReport::ShowLag(std::string_view json, std::string_view line) {
  constexpr std::uint64_t kReportsPerLine = 10;
  if (is_json_) {
    console_.WriteLine(json);
    return Flush();
  }
  if (!console_.err_is_terminal())
    return ++lag_reports_ % kReportsPerLine == 0 ? Event("lag", line) : OkStatus();
  // The cursor returns to the start of the line, so that a message overwrites the lag.
  fmt::print(stderr, "\r\x1b[K{}\r", line);
  is_drawn_ = true;
  return OkStatus();
}

}  // namespace beachdb::tools
