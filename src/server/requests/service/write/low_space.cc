#include "service/write/low_space.h"

#include <algorithm>
#include <utility>

#include "service/service.h"
#include "service/shard.h"

namespace beachdb::service {

std::uint64_t ReserveBytesFor(std::uint64_t write_buffer, std::uint64_t raft_log_size) {
  return 2 * write_buffer + std::min<std::uint64_t>(raft_log_size / 2, 32u << 20);
}

std::uint64_t LowSpaceMark(const Settings& settings) {
  return ReserveBytesFor(std::min<std::uint64_t>(settings.write_buffer, settings.memory / 4),
                         settings.raft_log_size);
}

bool GuardsJobQueues(const Shard& shard) {
  // During a migration, a refused push would hold back the source's later pops.
  return shard.job_options.is_on() && shard.is_following == 0;
}

Error NoSpaceForJobs() {
  return {Code::kNoSpace,
          "the disk is almost full, and the rest of it is kept for the workers; let them "
          "drain the queues, or free disk space"};
}

FreeSpaceMeter::FreeSpaceMeter(const Shard& shard)
    : shard_(shard), view_(shard.db.fs().Enter(shard.directory)) {}

bool FreeSpaceMeter::IsNearlyFull() {
  constexpr std::uint64_t kIntervalNanos = 100 * kMillisecond;
  const Service& service = shard_.service;
  const std::uint64_t mark = LowSpaceMark(service.settings);
  const std::uint64_t now = service.clock.MonotonicNanos();
  if (now < measure_at_ && unmeasured_bytes_ < mark / 16) return is_nearly_full_;
  measure_at_ = now + kIntervalNanos;
  unmeasured_bytes_ = 0;
  const Result<std::uint64_t> free_bytes =
      view_.ok() ? (*view_)->FreeSpace(shard_.directory) : view_.error();
  if (!std::exchange(has_failed_, !free_bytes.ok()) && has_failed_)
    service.logger.Warning("cannot measure the free disk space: " + free_bytes.error().message());
  is_nearly_full_ = free_bytes.ok() && *free_bytes < 2 * mark;
  if (is_nearly_full_ && !shard_.job_options.selects_keys()) {
    // A small volume is always below the mark. Without an option, it must still take jobs.
    const Result<RangeEstimate> data = shard_.db.Current()->EstimateRange();
    is_nearly_full_ = !data.ok() || *free_bytes < data->bytes;
  }
  return is_nearly_full_;
}

}  // namespace beachdb::service
