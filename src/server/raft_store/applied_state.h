// Applies committed log entries to a member's database. Leaders, followers and the offline tools
// all use this one path.
//
// The cluster's own state is stored under the reserved prefix "\xff\xff" "c", in the same batch as
// the data and the applied index. Every checkpoint therefore describes itself.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "beachdb/db.h"
#include "cluster/ids.h"
#include "cluster/membership.h"
#include "raft_store/entry.h"

namespace beachdb::cluster {

inline constexpr std::string_view kStatePrefix =
    "\xff\xff"
    "c";

// This key exists in a cluster that started empty, until the first TTL is set. The time of such a
// cluster may step forward, because that cannot end a lease.
inline constexpr std::string_view kNoTtlKey =
    "\xff\xff"
    "cno-ttl";

struct AppliedState {
  ClusterId cluster = 0;
  LogPosition position;       // of the last applied entry
  std::uint64_t time_ms = 0;  // of the last applied entry that has a time
  Membership members;
};

// Returns the state that the database holds. Its cluster is 0 if it has never belonged to one.
Result<AppliedState> ReadAppliedState(const Db& db);

// Replaces the stored state. REQUIRES: state.position.index is above the database's applied index.
Status WriteAppliedState(Db& db, const AppliedState& state);

// Applies consecutive entries, starting at the one after state.position, as one atomic write, and
// then updates `state`. After kNoSpace or kBusy, nothing has changed and the call may be repeated.
// REQUIRES: `entries` is not empty, and their batches together fit into one WriteBatch.
Status ApplyEntries(Db& db, std::span<const LogEntry> entries, AppliedState& state);

}  // namespace beachdb::cluster
