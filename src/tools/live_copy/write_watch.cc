#include "tools/live_copy/write_watch.h"

#include <cstddef>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "io/clock.h"
#include "service/time_units.h"
#include "text/numbers.h"
#include "tools/cli/exit_code.h"
#include "tools/migrate/server_data.h"

namespace beachdb::tools {

Status WriteWatch::Subscribe(const RedisNode& node, std::string_view pattern) {
  ASSIGN_OR_RETURN(auto subscription, Subscription::Start(node.source, pattern, changed_));
  subscriptions_.push_back(std::move(subscription));
  return OkStatus();
}

Status WriteWatch::CheckSubscriptions() const {
  for (const auto& subscription : subscriptions_) RETURN_IF_ERROR(subscription->Check());
  return OkStatus();
}

std::uint64_t WriteWatch::CountEvents() const {
  std::uint64_t count = 0;
  for (const auto& subscription : subscriptions_) count += subscription->writes();
  return count;
}

Result<WriteWatch::Sample> WriteWatch::TakeSample() {
  Sample sample;
  for (std::size_t i = 0; i < source_.all.size(); ++i) {
    RedisNode& node = source_.all[i];
    ASSIGN_OR_RETURN(WriteMark mark, WriteMark::Take(node.connection));
    // A proxy may keep the connection open meanwhile.
    if (InfoField(mark.info, "run_id") != InfoField(node.info, "run_id") ||
        !CheckIsPrimary(mark.info).ok())
      return Error(Code::kIoError, node.connection.name() + " has restarted or failed over");
    ASSIGN_OR_RETURN(SourceHistory history, SourceHistory::Read(node.connection, mark.info));
    sample.histories.push_back(std::move(history));
    if (i == sampled_.size()) sampled_.push_back(mark);
    auto calls = CallsBetween(sampled_[i], mark);
    for (const char* command : {"flushall", "flushdb", "swapdb", "beach.delrange"}) {
      if (calls[command] > 0) sample.silent_write = command;
    }
    WarnIfEventsAreMissing(sampled_[i], mark);
    sampled_[i] = std::move(mark);
  }
  return sample;
}

void WriteWatch::WarnIfEventsAreMissing(const WriteMark& before, const WriteMark& after) {
  constexpr std::uint64_t kSamplesMax = 3;
  if (subscriptions_.empty() || CountEvents() > 0 || IsBeachd(after.info) ||
      HaveSameChanges(before.info, after.info) || ++samples_without_events_ != kSamplesMax)
    return;
  Say("beach",
      "warning: Redis receives writes, but publishes no events, so the copy falls behind until "
      "--finish: set its notify-keyspace-events to EA, and run this command again");
}

Result<bool> WriteWatch::HasWritesSinceMarks() {
  constexpr std::uint64_t kChecksPerNote = 50, kChecksBeforeFirstNote = 10;
  ASSIGN_OR_RETURN(const WriteFinding found,
                   FindWritesSinceMarks(marks_, WriteEvidence::kAll, beachd_));
  const bool is_counted = found.kind == WriteFinding::Kind::kWritten;
  if (!is_counted && !HasEventsSinceMarks()) return false;
  if (++checks_with_writes_ % kChecksPerNote != kChecksBeforeFirstNote) return true;
  std::string written;
  for (const auto& subscription : subscriptions_) {
    if (const auto key = subscription->TakeLatestKey())
      written = fmt::format(" (a recent write was to '{}')", EscapeBytes(*key));
  }
  Say("beach", fmt::format("still waiting, because {}{}; stop all writers and queue workers",
                           is_counted ? found.why : "the source publishes events", written));
  return true;
}

Result<bool> WriteWatch::IsQuiet() {
  const std::uint64_t now = SystemClock().MonotonicNanos();
  if (now < check_nanos_) return false;
  check_nanos_ = now + service::kSecond / 5;
  ASSIGN_OR_RETURN(const bool is_written, marks_.empty() ? true : HasWritesSinceMarks());
  if (is_written) {
    unmarked_.clear();
    ASSIGN_OR_RETURN(marks_, MarkSources(source_, unmarked_));
    events_at_marks_ = CountEvents();
    marked_nanos_ = now;
  }
  if (now - marked_nanos_ < service::kSecond) return false;
  // Only a pop opens a receipt, and that counts as a write. The number can therefore only fall.
  ASSIGN_OR_RETURN(const std::uint64_t receipts, CountOpenReceipts(source_));
  if (receipts > 0 && !std::exchange(has_mentioned_receipts_, true)) {
    Say("beach", fmt::format("waiting until the jobs of {} are confirmed or have returned to their "
                             "queues; BEACH.RECEIPTS LIST shows them",
                             Counted(receipts, "open receipt")));
  }
  if (receipts > 0) marks_.clear();  // The return of a job may count as a write.
  return receipts == 0;
}

}  // namespace beachdb::tools
