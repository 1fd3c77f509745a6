// The interface through which commands, metrics and the Sentinel port see the state of a cluster
// and change it. Thread safety: thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "beachdb/result.h"
#include "server_base/condition.h"
#include "server_base/ids.h"
#include "server_base/membership.h"

namespace beachdb::cluster {

class ClientRound;

// The hash of one key range on one node, as of the log entry that asked for the comparison.
struct Checksum {
  std::uint64_t index = 0;  // 0 if the node has finished no comparison since it started
  std::uint64_t hash = 0;
  std::uint64_t keys = 0;

  friend bool operator==(const Checksum&, const Checksum&) = default;
  static void Fields(auto& self, auto& visit) { visit(self.index, self.hash, self.keys); }
};

// The name and the value of a stored option (see service/stored_options.h).
struct ReportedOption {
  std::string name;
  std::string value;

  static void Fields(auto& self, auto& visit) { visit(self.name, self.value); }
};

// The state of one node, which that node sends to all other members ten times per second.
struct NodeReport {
  std::uint32_t protocol_version = kProtocolVersion;
  Addresses addresses;
  std::uint64_t wall_ms = 0;  // the node's system clock
  std::uint64_t term = 0;
  NodeId leader = 0;
  std::uint64_t last_index = 0;  // the last entry that is durable in the node's log
  std::uint64_t applied_index = 0;
  std::uint64_t config_digest = 0;  // a hash of the users and of the limits of requests
  bool low_on_space = false;
  bool diverged = false;  // The node's data differs from that of the majority.
  bool stopping = false;
  // The progress of the snapshot that the node is fetching. Both are 0 if there is none.
  std::uint64_t snapshot_bytes_done = 0;
  std::uint64_t snapshot_bytes = 0;
  bool comparing = false;  // The node is computing a newer checksum.
  Checksum checksum;
  // The HealthReport that carries this report has this field among its own.
  std::optional<NodeHealth> health = {};
  // The node's flags for the stored options. They are an extension of the root's HealthReport. A
  // node of protocol version 3 sends some of its values in force instead.
  std::vector<ReportedOption> options = {};

  // Returns the node's condition, or what the other fields show of it.
  Condition condition() const {
    if (health) return health->condition;
    if (diverged) return Condition::kDiverged;
    if (stopping) return Condition::kStopping;
    if (snapshot_bytes > 0) return Condition::kNeedsSnapshot;
    return low_on_space ? Condition::kLowOnSpace : Condition::kFit;
  }

  static void Fields(auto& self, auto& visit) {
    visit(self.protocol_version, self.addresses, self.wall_ms, self.term, self.leader,
          self.last_index, self.applied_index, self.config_digest, self.low_on_space, self.diverged,
          self.stopping, self.snapshot_bytes_done, self.snapshot_bytes, self.comparing,
          self.checksum);
  }
};

// A smaller difference between a system clock and the cluster's time is not worth reporting.
inline constexpr std::int64_t kClockDifferenceMsMin = 1000;

struct MemberStatus {
  Member member;
  // True for this node itself, and for a member that has sent a message within the last second.
  bool live = false;
  std::optional<NodeReport> report;  // the latest one; nullopt if none has arrived since the start
  std::uint64_t silent_ms = 0;  // the time since the member's latest message, or since the start
  std::int64_t clock_offset_ms = 0;  // how far the member's clock is ahead of the cluster's time
  std::string link_error;            // why the latest connection to the member failed, if it did
};

enum class Role : std::uint8_t {
  kJoining,  // The node has not been a member yet.
  kLearner,
  kFollower,
  kCandidate,
  kLeader,
  kRemoved,
};

// These counters start at 0 when the process starts.
struct ClusterCounters {
  std::uint64_t elections = 0;  // the terms in which this node has stood for election
  std::uint64_t leader_changes = 0;
  std::uint64_t snapshots_sent = 0;
  std::uint64_t snapshots_installed = 0;
  std::uint64_t log_syncs = 0;
  std::uint64_t log_sync_nanos = 0;
  std::uint64_t forwards = 0;  // the pipelines that this node has sent to a leader
};

// Records that this node has learned of a new leader, or has lost its leader.
struct LeaderChange {
  std::uint64_t wall_ms = 0;
  std::uint64_t term = 0;
  NodeId leader = 0;  // 0 if the node has lost its leader
};

// One node's view of the cluster. It is available without a quorum.
struct ClusterStatus {
  std::size_t voters() const {
    return std::ranges::count_if(members, [](const auto& m) { return m.member.voter; });
  }
  std::size_t live_voters() const {
    return std::ranges::count_if(members, [](const auto& m) { return m.member.voter && m.live; });
  }
  std::size_t majority() const { return voters() / 2 + 1; }

  ClusterId cluster = 0;
  std::uint32_t version = kFirstVersion;  // see Membership::version
  NodeId self = 0;
  Role role = Role::kJoining;
  std::uint64_t term = 0;
  NodeId leader = 0;  // 0 if this node knows no leader
  std::uint64_t commit_index = 0;
  std::uint64_t applied_index = 0;
  std::uint64_t log_first_index = 0;
  std::uint64_t log_last_index = 0;
  std::uint64_t log_bytes = 0;
  std::vector<MemberStatus> members;
  // When this node has last seen a member leave, in monotonic nanoseconds, or 0.
  std::uint64_t member_left_at = 0;
  // The number of nodes, beyond the first, that have every acknowledged write on disk.
  std::uint64_t durable_replicas = 0;
  // How far the cluster's time is ahead of the system clocks of a majority of the voters.
  std::int64_t clock_lead_ms = 0;
  // This node's own problems that the fields above do not show, as sentences for an operator.
  std::vector<std::string> problems;
  ClusterCounters counters;
  std::vector<LeaderChange> recent_leaders;  // the latest 32 changes, oldest first
  bool in_lobby = false;   // The node has not opened its directory, and `problems` say why.
  bool is_asleep = false;  // The replica sleeps, and has the status with which it fell asleep.
  std::vector<ReportedOption> stored_options = {};  // Only the root has them.
  std::vector<std::string> advice = {};  // Unlike `problems`, it leaves the cluster healthy.
};

struct AdminRequest {
  enum class What : std::uint8_t {
    kAdd,       // Invites the waiting node whose peer address is `target`.
    kRemove,    // Removes the member `target`.
    kReplace,   // Waits until a new node has become a voter, then removes the dead member `target`.
    kTransfer,  // Makes `target` the leader, or the best other voter if `target` is empty.
    kCompare,   // Compares the data of all replicas.
    kStepTime,  // Steps the cluster's time forward to the voters' system clocks.
  };

  What what = What::kCompare;
  // A member is named by its ID, a unique prefix of its ID, its peer address or its client address.
  std::string target = {};
  bool force = false;  // Carries out a removal that endangers the quorum, or a step of the time.
  // Returns whether the client no longer waits for the result, in which case the request ends. Any
  // thread may call it until Administer returns. It may be empty.
  std::function<bool()> is_abandoned = {};

  static void Fields(auto& self, auto& visit) { visit(self.what, self.target, self.force); }
};

class ClusterControl {
 public:
  virtual ~ClusterControl() = default;

  // Returns a status that is at most about 100 ms old, and is current in its role, term and leader.
  // It does not block.
  virtual std::shared_ptr<const ClusterStatus> status() const = 0;

  // Has the leader carry out the request, and blocks until it is done. Returns a sentence that says
  // what was done, or an error with the reason for a refusal.
  virtual Result<std::string> Administer(const AdminRequest& request) = 0;

  // Sends a SCAN cursor to the other members, so that the scan can continue on any of them.
  virtual void ShareCursor(std::uint64_t cursor, const std::string& key) = 0;

  // Sends the round's action to the nodes that it awaits, and notes their answers in it. It does
  // not block. Only a node's root group implements it.
  virtual void BeginClientRound(const std::shared_ptr<ClientRound>& /*round*/) {}
};

}  // namespace beachdb::cluster
