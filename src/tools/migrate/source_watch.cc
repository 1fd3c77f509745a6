#include "tools/migrate/source_watch.h"

#include <fmt/format.h>

#include "base/try.h"
#include "io/clock.h"
#include "protocol/words.h"
#include "service/time_units.h"

namespace beachdb::tools {

Result<bool> SourceWatch::Sample() {
  if (SystemClock().MonotonicNanos() < due_nanos_) return false;
  ASSIGN_OR_RETURN(std::string info, connection_.Info());
  if (const std::string_view id = InfoField(info, "master_replid"); !id.empty() && id != id_)
    return Error(Code::kIoError, "the replication ID of Redis has changed");
  const std::uint64_t now = SystemClock().MonotonicNanos();
  due_nanos_ = now + service::kSecond;
  const std::int64_t offset =
      protocol::ParseInteger(InfoField(info, "master_repl_offset")).value_or(-1);
  const std::string_view writes = InfoField(info, "rdb_changes_since_last_save");
  if (offset < 0 || writes.empty()) {
    return Error(Code::kInvalidArgument,
                 "the INFO of Redis lacks master_repl_offset or rdb_changes_since_last_save, so "
                 "the lag cannot be measured; copy this server with `beach copy`");
  }
  ahead_.push_back({static_cast<std::uint64_t>(offset), now});
  // A replica without its primary does not see the writes.
  is_quiet_ = HaveSameChanges(info_, info) && InfoField(info, "master_link_status") != "down";
  info_ = std::move(info);
  return true;
}

Result<std::optional<WriteMark>> SourceWatch::MarkIfUnchanged() {
  ASSIGN_OR_RETURN(WriteMark mark, WriteMark::Take(connection_));
  is_quiet_ = is_quiet_ && HaveSameChanges(info_, mark.info);
  return is_quiet_ ? std::optional(std::move(mark)) : std::nullopt;
}

FollowLag SourceWatch::LagOf(std::uint64_t offset) {
  while (!ahead_.empty() && ahead_.front().offset <= offset) ahead_.pop_front();
  FollowLag lag{.offset = offset, .is_source_quiet = is_quiet_};
  if (ahead_.empty()) return lag;
  lag.bytes = ahead_.back().offset - offset;
  lag.seconds = (SystemClock().MonotonicNanos() - ahead_.front().nanos) / service::kSecond;
  return lag;
}

}  // namespace beachdb::tools
