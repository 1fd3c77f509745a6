#include "replication/turns/space_guard.h"

#include <algorithm>

#include "service/errors.h"

namespace beachdb::cluster {

Status SpaceGuard::CheckReserve() {
  // A node measures its free space and reports it ten times per second each.
  constexpr std::uint64_t kPeriodNanos = 300 * kMillisecond;
  const std::uint64_t period = context_.Now() / kPeriodNanos;
  if (period != period_) recent_bytes_ = {0, period == period_ + 1 ? recent_bytes_[0] : 0};
  period_ = period;

  // A node stores each byte in its log and in a table.
  const SharedState& shared = context_.shared;
  const std::uint64_t needed =
      shared.loop.reserve_bytes + 2 * (recent_bytes_[0] + recent_bytes_[1]);
  if (shared.loop.low_on_space || shared.loop.free_bytes < needed)
    return Error(Code::kNoSpace, "the disk of the cluster's leader is almost full");
  if (shared.loop.quorum_free_bytes < std::max<std::uint64_t>(needed, 1))
    return Error(Code::kNoSpace, "the disks of too many voters are almost full");
  return OkStatus();
}

Status SpaceGuard::Admit(const service::Proposal& proposal) {
  const SharedState& shared = context_.shared;
  // A peer message holds a little more than this.
  constexpr std::uint64_t kEntryBytesMax = std::uint64_t{1100} << 20;
  std::uint64_t bytes = proposal.batch.bytes().size();
  bool adds_data = proposal.puts;
  for (const service::Change& change : proposal.writes.changes()) {
    if (change.what != service::Change::What::kPublish) continue;
    bytes += change.key.size() + change.value.size();
    adds_data = true;
  }
  if (bytes > kEntryBytesMax)
    return service::TryAgain("the writes that were to be committed together exceed 1100 MiB");
  if (!adds_data) return OkStatus();
  if (bytes > shared.loop.free_bytes / 2)
    return Error(Code::kNoSpace, "the disk of the cluster's leader has no room for this write");
  // Small messages still fit into the reserve of a voter that is low on space.
  if (bytes >
      std::max<std::uint64_t>(shared.loop.quorum_free_bytes / 2, service::Pipeline::kBytesMax))
    return Error(Code::kNoSpace, "the disks of too many voters have no room for this write");
  recent_bytes_[0] += bytes;
  return OkStatus();
}

}  // namespace beachdb::cluster
