// The consensus core: TiKV's raft-rs behind a small Rust shim. The core has no I/O, threads or
// clock, and its seed determines everything that it does. It sees only the outline of an entry,
// never its payload.
//
// After any call that changes the core, the owner calls TakeReady until it returns false.
//
// Thread safety: none. Errors: the core aborts the process on impossible input, so Step rejects the
// impossible messages that a damaged or restored peer can send.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "server_base/ids.h"
#include "server_base/membership.h"

namespace beachdb::cluster {

namespace shim {
struct Node;  // the Rust object
}  // namespace shim

// A message between two cores. The fields have the meanings that raft-rs gives them.
struct RaftMessage {
  enum class Type : std::uint8_t {
    kAppend,
    kAppendResponse,
    kPreVote,
    kPreVoteResponse,
    kVote,
    kVoteResponse,
    kHeartbeat,
    kHeartbeatResponse,
    kTimeoutNow,
    // The receiver needs a snapshot. The owner arranges the transfer, and the receiver then calls
    // StepSnapshot with a position at or after `index`, the sender's applied index. Step rejects
    // this type.
    kSnapshot,
  };

  Type type = Type::kAppend;
  NodeId from = 0;
  NodeId to = 0;
  std::uint64_t term = 0;
  std::uint64_t log_term = 0;
  std::uint64_t index = 0;
  std::uint64_t commit = 0;
  std::uint64_t commit_term = 0;
  std::uint64_t reject_hint = 0;
  // The number of a read in a heartbeat and its response, or 1 in a vote that a transfer of
  // leadership has caused. It is 0 otherwise.
  std::uint64_t context = 0;
  bool reject = false;
  std::vector<EntryOutline> entries = {};
};

struct CoreOptions {
  NodeId id = 0;
  std::uint64_t seed = 0;
  std::uint64_t term = 0;
  NodeId vote = 0;
  LogPosition base;                   // the position before the first entry of `log`
  std::span<const EntryOutline> log;  // the entries from base.index + 1 on
  std::uint64_t commit = 0;           // at least `applied`
  std::uint64_t applied = 0;          // from base.index to the last index
  Membership members;                 // as of `applied`; empty on a node that is joining
};

// The work that the core asks its owner to do.
struct Ready {
  struct ConfirmedRead {
    std::uint64_t number = 0;
    std::uint64_t index = 0;
  };

  // The owner passes this number to Persisted once the term and the vote (see state), `snapshot`
  // and `entries` are durable, in that order. It is 0 if there is nothing to confirm.
  std::uint64_t number = 0;
  // Set if the core has accepted the snapshot of StepSnapshot, which replaces the whole log.
  std::optional<LogPosition> snapshot;
  // Consecutive entries. They replace any stored entries from the first of their indexes on.
  std::vector<EntryOutline> entries;
  // These messages may be sent at once, and are sorted stably by receiver. The core holds back the
  // messages that must wait for a write until Persisted confirms it.
  std::vector<RaftMessage> messages;
  std::vector<ConfirmedRead> reads;
};

struct CoreState {
  enum class Role : std::uint8_t { kFollower, kPreCandidate, kCandidate, kLeader };

  Role role = Role::kFollower;
  std::uint64_t term = 0;
  NodeId vote = 0;
  NodeId leader = 0;
  std::uint64_t commit = 0;
  // The entries up to this index are committed and durable on this node, so they may be applied.
  // TakeReady advances it.
  std::uint64_t apply_to = 0;
  std::uint64_t last_index = 0;  // includes the entries that are not durable yet
  NodeId transferee = 0;         // the target of a transfer of leadership that is in progress
  // True if a leader's latest kMembers entry is not applied yet. A new leader assumes this until it
  // has applied the entries of earlier terms.
  bool change_pending = false;
};

class Core {
 public:
  static constexpr int kElectionTicks = 30;
  static constexpr int kHeartbeatTicks = 5;

  enum class StepResult : std::uint8_t {
    kAccepted,  // includes a message that the core has ignored because it is outdated
    kInvalid,   // No correct peer sends this message, and it was dropped.
    kLogLost,   // The leader says that this node has acknowledged entries that it does not have.
  };
  enum class Campaign : std::uint8_t { kAllowed, kForbidden };
  enum class Change : std::uint8_t { kMakeVoter, kMakeLearner, kRemove };
  enum class Report : std::uint8_t { kSnapshotDone, kSnapshotFailed, kUnreachable };

  explicit Core(const CoreOptions& options);
  Core(const Core&) = delete;
  Core& operator=(const Core&) = delete;
  ~Core();

  // Returns the current state. Every call that changes the core updates it.
  const CoreState& state() const { return state_; }

  // While campaigns are forbidden, the node still votes, but it never stands for election and
  // ignores kTimeoutNow. They are allowed at first.
  void SetCampaign(Campaign campaign);

  void Tick();
  StepResult Step(const RaftMessage& message);
  // Tells the core that the files of a snapshot are complete, as if `leader` had sent it in `term`.
  // The next Ready says whether the core wants it installed. It does not want a snapshot that is
  // outdated or impossible, whose members lack this node, or whose last entry is in the log.
  void StepSnapshot(NodeId leader, std::uint64_t term, LogPosition position,
                    const Membership& members);
  // Starts an election at once if this node is the only voter.
  void CampaignIfAlone();
  // Starts a pre-vote at once if this voter knows no leader, and is not a candidate already.
  void CampaignIfLeaderless();

  // Appends entries of these sizes after state().last_index, in the current term. Returns false,
  // and appends nothing, unless this node is the leader and no transfer is in progress.
  bool Propose(std::span<const std::uint32_t> sizes);
  // Works like Propose for one entry of the kind kMembers. It also returns false while
  // state().change_pending is true.
  bool ProposeChange(std::uint32_t size);

  // Starts a ReadIndex round on a leader that has committed an entry of its term. `number` must be
  // above 0 and must never be used again. A change of role or term drops the read silently.
  void Read(std::uint64_t number);
  void Ping();  // Makes a leader send heartbeats now.
  void Transfer(NodeId to);
  void ReportOn(NodeId peer, Report report);

  // Replaces the contents of `ready`, and returns false if there is nothing to do.
  bool TakeReady(Ready& ready);
  // Confirms that all writes up to this Ready::number are durable.
  void Persisted(std::uint64_t number);

  // Changes the members when a kMembers entry is applied. A leader that is no longer a voter steps
  // down. REQUIRES: a voter remains, and the entry does not precede a snapshot that is durable.
  void ApplyChange(Change change, NodeId node);
  // Confirms that the entries or the snapshot up to `index` were applied.
  void Applied(std::uint64_t index);
  // Forgets the entries up to `index`. REQUIRES: they were applied.
  void Compact(std::uint64_t index);

  // On a leader, returns the last index that `member` is known to have on disk. Returns 0 on any
  // other node.
  std::uint64_t Matched(NodeId member) const;

 private:
  void UpdateState();

  shim::Node* node_;
  CoreState state_;
};

}  // namespace beachdb::cluster
