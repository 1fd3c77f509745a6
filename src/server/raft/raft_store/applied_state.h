// Applies committed log entries to a member's database. Leaders, followers and the offline tools
// all use this one path.
//
// The cluster's own state is stored under the reserved prefix "\xff\xff" "c", in the same batch as
// the data and the applied index. Every checkpoint therefore describes itself.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "beachdb/db.h"
#include "raft_store/entry.h"
#include "server_base/ids.h"
#include "server_base/membership.h"

namespace beachdb::cluster {

inline constexpr std::string_view kStatePrefix =
    "\xff\xff"
    "c";
inline constexpr std::string_view kStateEnd =
    "\xff\xff"
    "d";

// This key exists in a cluster that started empty, until the first TTL is set. The time of such a
// cluster may step forward, because that cannot end a lease.
inline constexpr std::string_view kNoTtlKey =
    "\xff\xff"
    "cno-ttl";
// This key never exists. An entry deletes it to say that its puts only remove or move elements, so
// that a member with a full disk applies them too.
inline constexpr std::string_view kRemovalKey =
    "\xff\xff"
    "cremoval";

// A shard stores this record when it applies its seal. The children are made from it alone.
struct SealRecord {
  Seal seal;
  std::uint64_t index = 0;
  std::uint64_t time_ms = 0;
  std::vector<Member> members = {};  // at the time of the seal
  bool is_retired = false;           // The root has deleted its keys, and creates no children.

  static void Fields(auto& self, auto& visit) {
    visit(self.seal, self.index, self.time_ms, self.members, self.is_retired);
  }
};

inline ShardLife LifeOf(const std::optional<SealRecord>& seal) {
  if (!seal) return ShardLife::kOpen;
  return seal->is_retired ? ShardLife::kRetired : ShardLife::kSealed;
}

// Says which shard a database holds. Only the children of a split have this record.
struct ShardRecord {
  ShardNumber number = 0;
  Layout layout;
  std::uint64_t first_index = 0;   // The shard's first entry follows this index.
  std::uint64_t parent_bytes = 0;  // see Seal::bytes

  static void Fields(auto& self, auto& visit) {
    visit(self.number, self.layout, self.first_index, self.parent_bytes);
  }
};

struct AppliedState {
  ShardNumber shard_number() const { return shard ? shard->number : kRootShard; }
  ShardLife life() const { return LifeOf(seal); }

  ClusterId cluster = 0;
  LogPosition position;       // of the last applied entry
  std::uint64_t time_ms = 0;  // of the last applied entry that has a time
  Membership members;
  std::optional<ShardRecord> shard = {};
  std::optional<SealRecord> seal = {};
};

// Returns the state that the database holds. Its cluster is 0 if it has never belonged to one.
Result<AppliedState> ReadAppliedState(const Db& db);

// Replaces the stored state. REQUIRES: state.position.index is above the database's applied index.
Status WriteAppliedState(Db& db, const AppliedState& state);

// Works like WriteAppliedState, and in the same write deletes all other keys under kStatePrefix.
// Only kClockLeadKey stays, because it belongs to the expiry times of the data.
Status ResetAppliedState(Db& db, const AppliedState& state);

// Applies consecutive entries, starting at the one after state.position, as one atomic write, and
// then updates `state`. After kNoSpace or kBusy, nothing has changed and the call may be repeated.
// A seal ends the shard's data and time, so a later entry with a write is corruption.
// REQUIRES: `entries` is not empty, and their batches together fit into one WriteBatch.
Status ApplyEntries(Db& db, std::span<const LogEntry> entries, AppliedState& state);

}  // namespace beachdb::cluster
