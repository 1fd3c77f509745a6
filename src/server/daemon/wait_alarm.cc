#include "daemon/wait_alarm.h"

#include "service/time_units.h"
#include "service/write/wait.h"

namespace beachdb::server {

std::uint64_t WaitAlarm::Tick(std::uint64_t now) {
  constexpr std::uint64_t kIntervalMin = 10 * service::kMillisecond;
  if (now < quiet_until_) return quiet_until_;
  const std::uint64_t due_ms = shard_.waiters.next_retry_ms();
  if (due_ms == service::kForever) return service::kForever;
  const std::uint64_t now_ms = shard_.log.EstimatedMs();
  if (due_ms > now_ms) return service::EndOfWait(now, due_ms - now_ms);
  if (!sender_.leads()) return service::kForever;
  // If the command fails, the time stays due.
  if (sender_.idle()) sender_.Sweep({"waiters"});
  quiet_until_ = now + kIntervalMin;
  return quiet_until_;
}

}  // namespace beachdb::server
