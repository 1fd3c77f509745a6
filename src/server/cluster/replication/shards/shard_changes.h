// The leader's decisions that concern sharding. In a shard, it carries out the steps of moves and
// splits. In the root, it changes the settings, and has the root sealed and emptied. Like
// membership_changes.h, it ignores a request that comes at the wrong time, and the sender repeats
// it.
//
// Only the Raft loop uses this class.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "replication/membership/membership_changes.h"
#include "replication/raft/peer_table.h"
#include "replication/raft/raft_group.h"
#include "server_base/shard_status.h"

namespace beachdb::cluster {

// Returns the size of the database's tables and memtables.
std::uint64_t SizeOfDatabase(const Db& db);

// Returns an error if the data has something that sharding with this layout would lose.
Status CheckDataAllowsSharding(const Db& db, const Layout& layout);

class ShardChanges {
 public:
  ShardChanges(const NodeContext& context, RaftGroup& group, const PeerTable& peers,
               MembershipChanges& changes)
      : context_(context), group_(group), peers_(peers), changes_(changes) {}

  void OnStep(const ShardStep& step);           // in a shard
  void OnChange(const ShardingChange& change);  // in the root

  // Continues turning sharding on, and repeats the request for a seal. The loop calls this ten
  // times per second.
  void Advance();

 private:
  // Returns an error with the reason if the step is refused.
  Status Begin(const ShardStep& step);
  Status Add(NodeId node);
  // Returns whether the archive may still need entries that only the voter `node` has.
  bool AwaitsArchive(NodeId node);
  bool AreAllLiveVoters() const;
  // Proposes `first_settings_` if the data allows that. No command may run between that check and
  // the seal, so the check waits for a hold, which the sequencer ends when it applies the settings.
  void AdvanceFirstSettings();
  // Freezes the members, and asks the sequencer for the seal.
  // REQUIRES: this node leads, and no change of the members is pending.
  void RequestSeal(const Layout& layout);

  const NodeContext& context_;
  RaftGroup& group_;
  const PeerTable& peers_;
  MembershipChanges& changes_;
  std::optional<ShardingSettings> first_settings_;  // is set while the root's commands are held
  std::uint64_t hold_term_ = 0;
  Seal seal_;
  std::uint64_t seal_term_ = 0;      // the term in which `seal_` was requested
  std::string refusal_;              // the reason that was logged last
  std::uint64_t awaited_index_ = 0;  // A removal waits until the archive has this entry.
  std::uint64_t awaited_until_ = 0;
};

}  // namespace beachdb::cluster
