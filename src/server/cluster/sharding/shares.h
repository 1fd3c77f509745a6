// Divides a node's options memory, write-buffer, raft-log-size and snapshot-rate among its Raft
// groups. The sealed root runs no commands, so it keeps only the minimum of the first three.
#pragma once

#include <cstdint>

#include "replication/shared_state.h"
#include "service/settings.h"

namespace beachdb::sharding {

inline constexpr std::uint64_t kMemoryPerReplicaMin = 32u << 20;

struct Shares {
  // Each replica gets these shares. The write buffer does not depend on the number of replicas,
  // because an open database cannot change it.
  std::uint64_t memory = 0;
  std::uint64_t write_buffer = 0;
  cluster::GroupShares replica = {};
  // A split needs this much disk space for the parent's last flush and the children's first files.
  std::uint64_t ballast_bytes = 0;

  std::uint64_t root_memory = 0;
  cluster::GroupShares root = {};
};

struct GroupCounts {
  std::uint64_t replicas = 0;
  // Only the groups that may be sending a snapshot divide snapshot-rate, so that a single move can
  // use all of it.
  std::uint64_t senders = 0;
};

// Returns the number of replicas that the node's memory allows. A split exceeds it by the parent.
std::uint64_t ReplicasMax(const service::Settings& settings);
Shares SharesOf(const service::Settings& settings, GroupCounts counts);

}  // namespace beachdb::sharding
