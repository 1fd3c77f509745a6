#include "sharding/shares.h"

#include <algorithm>

#include "server_base/slots.h"
#include "service/write/low_space.h"

namespace beachdb::sharding {
namespace {

// These are the smallest values that the engine and the options accept.
constexpr std::uint64_t kMemoryShareMin = 4u << 20;
constexpr std::uint64_t kSizeShareMin = 64u << 10;

constexpr std::uint64_t kRootLogBytes = 1u << 20;
constexpr std::uint64_t kSmallFilesBytes = 256u << 10;  // of a new replica

std::uint64_t ShareOf(std::uint64_t total, std::uint64_t parts, std::uint64_t share_min) {
  return std::max(total / std::max<std::uint64_t>(parts, 1), share_min);
}

}  // namespace

std::uint64_t ReplicasMax(const service::Settings& settings) {
  return std::min<std::uint64_t>(settings.memory / kMemoryPerReplicaMin, cluster::kShardsMax);
}

Shares SharesOf(const service::Settings& settings, GroupCounts counts) {
  const std::uint64_t memory =
      std::max<std::uint64_t>(settings.memory, kMemoryShareMin) - kMemoryShareMin;
  const std::uint64_t root_log =
      std::clamp<std::uint64_t>(settings.raft_log_size / 16, kSizeShareMin, kRootLogBytes);
  const std::uint64_t logs = std::max<std::uint64_t>(settings.raft_log_size, root_log) - root_log;
  const std::uint64_t log = ShareOf(logs, counts.replicas, kSizeShareMin);
  const std::uint64_t memory_min = ShareOf(memory, ReplicasMax(settings), kMemoryShareMin);
  const std::uint64_t write_buffer =
      ShareOf(std::min<std::uint64_t>(settings.write_buffer, memory_min), 4, kSizeShareMin);
  const std::uint64_t rate = ShareOf(settings.snapshot_rate, counts.senders, 1);
  const std::uint64_t reserve = counts.replicas * service::ReserveBytesFor(write_buffer, log) +
                                service::ReserveBytesFor(kSizeShareMin, root_log);
  return {
      .memory = ShareOf(memory, counts.replicas, kMemoryShareMin),
      .write_buffer = write_buffer,
      .replica = {.raft_log_size = log, .snapshot_rate = rate, .reserve_bytes = reserve},
      .ballast_bytes = write_buffer + 2 * (kSmallFilesBytes + service::ReserveBytesFor(0, log / 4)),
      .root_memory = kMemoryShareMin,
      .root = {.raft_log_size = root_log, .snapshot_rate = rate, .reserve_bytes = reserve}};
}

}  // namespace beachdb::sharding
