#include "tools/live_copy/target_watch.h"

#include <algorithm>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "base/try.h"
#include "io/clock.h"
#include "service/time_units.h"

namespace beachdb::tools {
namespace {

struct OtherWrites {
  std::string address;
  std::string run_id;
  std::uint64_t calls;
};

// A replica that has taken over has also counted the deletions of expired keys and fields.
bool IsUsedByCopy(std::string_view command, std::string_view info) {
  if (command.starts_with("function") || command == "restore" || command == "unlink" ||
      command == "del" || command == "hdel" || command == "flushall")
    return true;
  return (command == "set" || command == "append" || command == "beach.import") && IsBeachd(info);
}

Result<std::vector<OtherWrites>> CountOtherWrites(CopyTarget& target, FollowTarget& beachd) {
  std::vector<OtherWrites> counts;
  RedisNodes* const nodes = target.unguarded_nodes();
  if (nodes == nullptr) return counts;
  std::vector<std::string> reported_at_the_end;
  ASSIGN_OR_RETURN(const auto marks, MarkSources(*nodes, reported_at_the_end));
  for (const MarkedSource& node : marks) {
    counts.push_back({node.source.address, std::string(InfoField(node.mark.info, "run_id")), 0});
    for (const auto& [command, calls] : CallsBetween({}, node.mark)) {
      if (IsUsedByCopy(command, node.mark.info)) continue;
      ASSIGN_OR_RETURN(const WriteFinding::Kind kind, KindOfCall(command, beachd));
      if (kind == WriteFinding::Kind::kWritten)
        counts.back().calls += static_cast<std::uint64_t>(calls);
    }
  }
  return counts;
}

}  // namespace

Status TargetWatch::Accept() {
  ASSIGN_OR_RETURN(const auto counts, CountOtherWrites(target_, beachd_));
  for (const OtherWrites& node : counts) accepted_[node.run_id] = node.calls;
  return OkStatus();
}

Status TargetWatch::Check() {
  constexpr std::uint64_t kRestPerTimeSpent = 10;
  const std::uint64_t began = SystemClock().MonotonicNanos();
  ASSIGN_OR_RETURN(const auto counts, CountOtherWrites(target_, beachd_));
  const std::uint64_t spent = SystemClock().MonotonicNanos() - began;
  due_nanos_ = began + std::max<std::uint64_t>(service::kSecond, kRestPerTimeSpent * spent);
  for (const OtherWrites& node : counts) {
    // A restart or CONFIG RESETSTAT sets the count to 0.
    if (node.calls == 0) accepted_.erase(node.run_id);
    if (node.calls == 0 || node.calls == accepted_[node.run_id]) continue;
    return Error(Code::kInvalidArgument,
                 fmt::format("another client has written to the target {}, and the copy would undo "
                             "those writes: keep them with --detach, or stop that client and add "
                             "--replace",
                             node.address));
  }
  return OkStatus();
}

Status TargetWatch::CheckIfDue() {
  return SystemClock().MonotonicNanos() < due_nanos_ ? OkStatus() : Check();
}

}  // namespace beachdb::tools
