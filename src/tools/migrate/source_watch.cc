#include "tools/migrate/source_watch.h"

#include <fmt/format.h>

#include "base/try.h"
#include "io/clock.h"
#include "protocol/words.h"
#include "service/time_units.h"

namespace beachdb::tools {

Result<bool> SourceWatch::Sample() {
  if (SystemClock().MonotonicNanos() < due_nanos_) return false;
  ASSIGN_OR_RETURN(const std::string info, connection_.Info());
  const std::uint64_t now = SystemClock().MonotonicNanos();
  due_nanos_ = now + service::kSecond;
  const std::int64_t offset =
      protocol::ParseInteger(InfoField(info, "master_repl_offset")).value_or(-1);
  const std::string_view writes = InfoField(info, "rdb_changes_since_last_save");
  if (offset < 0 || writes.empty()) {
    return Error(Code::kInvalidArgument,
                 "the INFO of Redis lacks master_repl_offset or rdb_changes_since_last_save, so "
                 "the lag cannot be measured; copy this server with `beach load`");
  }
  ahead_.push_back({static_cast<std::uint64_t>(offset), now});
  // A save resets the number of changes. A replica without its primary does not see the writes.
  std::string changes = fmt::format("{} {}", writes, InfoField(info, "rdb_last_save_time"));
  is_quiet_ = changes == changes_ && InfoField(info, "master_link_status") != "down";
  changes_ = std::move(changes);
  return true;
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
