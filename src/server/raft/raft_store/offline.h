// The operations on the directory of a stopped member, which `beach cluster` offers.
//
// Each operation takes the directory's lock, and returns kBusy while a server is running there. An
// operation that changes the directory first records its name in NODE. After a crash, a server
// refuses the directory until the same operation has been repeated.
//
// `options` are those of the database, and must name an environment.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>

#include "beachdb/options.h"
#include "beachdb/result.h"
#include "raft_store/applied_state.h"
#include "raft_store/member_directory.h"
#include "raft_store/node_file.h"
#include "server_base/ids.h"
#include "server_base/membership.h"

namespace beachdb::cluster {

struct MemberReport {
  NodeFile node;
  Status database = {};  // If this is an error, the fields below are empty.
  // If this is an error, the fields below cover only the entries before the damage.
  Status log = {};
  bool log_salvaged = false;  // The log is damaged, but it continues the database.
  AppliedState applied;
  // True if the log does not contain the applied position, which happens after a crash during the
  // installation of a snapshot. Such a log is ignored, as it is by the server.
  bool log_ignored = false;
  // True if the node has data and is not known to be new, but its vote is gone or is older than
  // the data. A log that is missing beside its vote is an error in `log` instead.
  bool log_lost = false;
  std::uint64_t term = 0;          // the newest term that the node has seen
  std::uint64_t commit_index = 0;  // The entries up to this index are known to be committed.
  LogPosition last;                // of the last entry in the log or in the database
  Membership committed_members;    // as of `commit_index`
  Membership members;              // as of `last`

  // Without a sound log, `members` may predate the arrival or promotion of other nodes.
  bool HasSoundLog() const { return log.ok() && !log_lost; }
};

// Returns whether `a` is more recent than `b`, by the rule of Raft's elections.
inline bool IsMoreRecent(LogPosition a, LogPosition b) {
  return a.term != b.term ? a.term > b.term : a.index > b.index;
}

// Describes the member. A damaged database or log is reported in the result. `directory` holds the
// replica of `shard`.
Result<MemberReport> Inspect(const std::string& directory, const Options& options,
                             ShardNumber shard = kRootShard);

// Applies the whole log, including entries that are not known to be committed, and makes the node
// the only voter of a cluster with a new ID. If the stored time is ahead of the system clock, it is
// set back. Of a damaged log, it applies the entries before the damage, and keeps the files in a
// folder old-raft-*. Returns the new identity.
Result<NodeIdentity> Recover(const std::string& directory, const Options& options);

// The recovery of a sharded cluster's group adds this to its index, its term and its revision, so
// that no node confuses the lost entries with new ones.
inline constexpr std::uint64_t kRecoveryGap = std::uint64_t{1} << 32;

// Works like Recover for the root of a sharded cluster, which keeps its ID and its time. The `lost`
// members are removed and banned, and the other members become learners. It refuses if those still
// have a quorum. Returns the new state.
Result<AppliedState> RecoverRoot(const std::string& directory, const Options& options,
                                 std::span<const NodeId> lost);
// Returns the error with which RecoverRoot would refuse these nodes.
Status CheckLostNodes(const MemberReport& root, std::span<const NodeId> lost);

// Works like RecoverRoot for the replica of `shard` in `directory`, which becomes the shard's only
// member. offline_shards.h has the checks that must come first.
Result<AppliedState> RecoverReplica(const std::string& directory, const Options& options,
                                    ShardNumber shard);

// Links all files of the replica in `directory` into the directory `copy`, durably.
Status CopyReplica(const std::string& directory, const Options& options, const std::string& copy);

// Subtracts `lead_ms` from all expiry times of a database, and deletes the record of the lead (see
// server_base/clock_records.h). The change need not be atomic.
using LeadRemover = std::function<Status(Db& db, std::int64_t lead_ms)>;

// Turns the directory of a cluster's only member into a standalone database, which keeps all
// writes. If the cluster's time differs from the system clock, `remove_lead` converts the expiry
// times, and the call fails without it.
Status Leave(const std::string& directory, const Options& options,
             const LeadRemover& remove_lead = nullptr);

struct Rejoined {
  NodeIdentity identity;
  std::string old_data;  // the subdirectory that now holds the old database and log
};

// Moves the database and the log aside, even if they are unreadable, and gives the node a new ID so
// that it joins its cluster again in place of its former self. It refuses if the node is known to
// be the only voter.
Result<Rejoined> Rejoin(const std::string& directory, const Options& options);
// Works like Rejoin, but makes `node` the new ID, and does not judge by the stored members.
// REQUIRES: the leader has confirmed that the other voters have a quorum.
Result<Rejoined> RejoinAs(const std::string& directory, const Options& options, NodeId node);

// Turns the directory of a node without a cluster back into one that is not a member's. After a
// crash the call can be repeated. It refuses if NODE names a cluster.
Status Withdraw(const std::string& directory, const Options& options);

}  // namespace beachdb::cluster
