// The identifiers and log positions that all parts of the cluster share.
#pragma once

#include <cstdint>
#include <string>

#include <fmt/format.h>

namespace beachdb::cluster {

// A random number that identifies a data directory for as long as it exists. 0 means "no node".
using NodeId = std::uint64_t;

// A random number that identifies a cluster. It is 0 on a node that has not joined one yet.
using ClusterId = std::uint64_t;

// A Raft group of one cluster. Its number is that of its shard, and is 1 without sharding.
struct GroupId {
  ClusterId cluster = 0;
  std::uint32_t group = 1;

  friend bool operator==(GroupId, GroupId) = default;
};

// The newest version that this build understands. Peer messages, log entries and the file NODE
// share one sequence of versions. A node sends a peer only the messages of that peer's version, and
// writes only the records of the cluster's version (see Membership::version).
inline constexpr std::uint32_t kProtocolVersion = 4;
// The version of release 0.5.0, which is the oldest that a peer may have. A leader raises a lower
// cluster version to it at once, and runs no turn until then. Only a leader of release 0.5.0 runs
// turns at a lower version.
inline constexpr std::uint32_t kOldestVersion = 3;
// The next four versions occur in stored records. A record keeps the first one unless it has a
// field of a later version.
inline constexpr std::uint32_t kFirstVersion = 1;
// The records of shards have at least this version.
inline constexpr std::uint32_t kShardsVersion = 2;
// An entry with the tickets of receipts has this version.
inline constexpr std::uint32_t kReceiptsVersion = 3;
// An entry with a date has this version, unless it is a seal.
inline constexpr std::uint32_t kDatesVersion = 3;
// From this version on, nodes report their flags, and store them with the data.
inline constexpr std::uint32_t kStoredFlagsVersion = 4;
// From this version on, the popped element decides whether it gets a receipt.
inline constexpr std::uint32_t kElementsVersion = 4;
// An entry with the details of forwards has this version.
inline constexpr std::uint32_t kDetailsVersion = 4;
// From this version on, the cluster stores its users.
inline constexpr std::uint32_t kStoredUsersVersion = 4;

struct LogPosition {
  std::uint64_t index = 0;
  std::uint64_t term = 0;

  friend bool operator==(LogPosition, LogPosition) = default;
};

enum class EntryKind : std::uint8_t {
  kData,     // The payload is an encoded Entry, or is empty for a new leader's first entry.
  kMembers,  // The payload is an encoded Membership.
};

// The part of a log entry that the consensus core knows.
struct EntryOutline {
  std::uint64_t index = 0;
  std::uint64_t term = 0;
  std::uint32_t size = 0;  // of the payload, in bytes
  EntryKind kind = EntryKind::kData;

  friend bool operator==(const EntryOutline&, const EntryOutline&) = default;
};

// Formats a node ID or a cluster ID for people.
inline std::string IdText(std::uint64_t id) { return fmt::format("{:016x}", id); }

}  // namespace beachdb::cluster
