// The contents of the two inboxes of a Raft group: LoopInput for the Raft loop, and SequencerInput
// for the sequencer.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "beachdb/db.h"
#include "raft_store/applied_state.h"
#include "raft_store/entry.h"
#include "replication/shards/shard_frame.h"
#include "server_base/cluster_control.h"
#include "server_base/shard_status.h"
#include "service/limits/budget.h"

namespace beachdb::cluster {

struct Leadership {
  std::uint64_t term = 0;
  NodeId leader = 0;  // 0 if the node knows no leader in this term

  friend bool operator==(Leadership, Leadership) = default;
};

struct ProposedEntry {
  std::uint64_t term = 0;  // The entry may be appended only in the term in which it was evaluated.
  Payload payload;
};

struct OutgoingMessage {
  static constexpr NodeId kAllMembers = 0;

  NodeId to = kAllMembers;
  std::string bytes;
  // If set, it accounts for the bytes in client-memory until the link has sent them.
  std::shared_ptr<service::Charge> charge = {};
};

// An operator's request, and the place for its result.
struct AdminCall {
  AdminRequest request;
  std::function<void(Result<std::string>)> finish;
};

// Consecutive applied entries of the Raft log, for the archive.
struct LogSlice {
  LogPosition base;  // of the log
  std::uint64_t applied_index = 0;
  // The list starts with the requested entry, or with the next one if that is the base. It is empty
  // if the requested entry is before the base, or is not applied yet.
  std::vector<LogEntry> entries = {};
};

struct SliceRequest {
  static constexpr std::uint64_t kLatest = UINT64_MAX;  // stands for the last applied entry

  std::uint64_t first = 0;
  std::function<void(LogSlice)> finish;
};

struct LoopInput {
  std::vector<ProposedEntry> proposals;
  std::vector<OutgoingMessage> messages;
  std::vector<AdminCall> calls;
  std::vector<SliceRequest> slices;

  // Only the root gets these messages, which are for its leader.
  std::vector<std::string> for_leader;
  std::vector<std::shared_ptr<ClientRound>> client_rounds;  // Only the root gets these too.
  // Only a shard's replica gets the remaining fields.
  std::vector<LinkEvent> link_events;
  std::vector<ShardStep> steps;
  bool campaign = false;
  bool wakes = false;  // see Replica::Wake
};

struct PeerEvent {
  enum class What : std::uint8_t {
    kMessage,
    kLinkUp,
    kLinkDown,
    kPeerHangs,  // The peer's engine hangs, so it has closed its clients without telling the
                 // leader.
    kRecovered,  // This node's engine works again. `node` may have dropped its waits.
  };

  What what = What::kMessage;
  NodeId node = 0;
  std::string bytes = {};
  std::uint64_t arrived_at = 0;  // when a message has reached this node, in monotonic nanoseconds
};

struct InstalledSnapshot {
  std::shared_ptr<Db> db;
  AppliedState state;
};

// The sequencer handles the fields in this order.
struct SequencerInput {
  std::optional<Leadership> leadership;
  std::vector<PeerEvent> peer_events;
  std::optional<InstalledSnapshot> installed;
  std::vector<LogEntry> committed;
  std::uint64_t wanted_time_ms = 0;  // Reads need a log entry with at least this time.
  bool compare = false;              // An operator has asked for a comparison of all data.
  bool step_time = false;            // An operator has asked to step the time to the system clocks.
  bool timer = false;                // Set ten times per second.
  // The loop repeats these two requests until it sees their entries. They hold only for the current
  // leadership, because only in that term does the loop leave the members unchanged.
  std::optional<Seal> seal;
  bool empties_root = false;
};

}  // namespace beachdb::cluster
