// The state of a sharded cluster, as the nodes report it to each other, and the interface through
// which commands, metrics and the inspector see and change it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "beachdb/result.h"
#include "server_base/condition.h"
#include "server_base/ids.h"
#include "server_base/membership.h"
#include "server_base/slots.h"

namespace beachdb::cluster {

struct ShardMember {
  NodeId node = 0;
  std::uint64_t generation = 0;  // see Member::generation
  bool voter = false;

  friend bool operator==(const ShardMember&, const ShardMember&) = default;
  static void Fields(auto& self, auto& visit) { visit(self.node, self.generation, self.voter); }
};

// An estimate of the keys of one database that a shard owns, for INFO.
struct DatabaseReport {
  std::uint8_t database = 0;
  std::uint64_t keys = 0;
  std::uint64_t expiring = 0;  // keys with a TTL
  std::uint64_t average_ttl_ms = 0;

  friend bool operator==(const DatabaseReport&, const DatabaseReport&) = default;
  static void Fields(auto& self, auto& visit) {
    visit(self.database, self.keys, self.expiring, self.average_ttl_ms);
  }
};

// The state of one replica, as its node reports it.
struct ReplicaReport {
  enum class State : std::uint8_t {
    kEmpty,  // The replica waits for its first snapshot.
    kHeld,
    kDiverged,  // Its data is damaged, or differs from that of the majority.
    kDeleted,   // The node has had this generation, and will never have it again.
  };

  ShardNumber shard = 0;
  std::uint64_t generation = 0;
  State state = State::kEmpty;
  Condition condition = Condition::kStarting;
  std::uint64_t term = 0;
  NodeId leader = 0;  // 0 unless the replica hears it
  // The members as far as the replica knows them, in the order in which they were added.
  std::uint64_t revision = 0;  // see Membership::revision
  std::vector<ShardMember> members = {};
  // Only a leader sets this field. It is true if no change of the members is in progress, and a
  // majority has stored the commit of the latest one.
  bool members_are_settled = false;
  std::uint64_t commit_index = 0;
  std::uint64_t applied_index = 0;
  bool has_committed = false;  // The shard has committed an entry since its creation.
  // The progress of the snapshot that the replica is fetching. Both are 0 if there is none.
  std::uint64_t snapshot_bytes_done = 0;
  std::uint64_t snapshot_bytes = 0;

  std::uint64_t bytes = 0;         // of its database
  std::uint64_t parent_bytes = 0;  // see Seal::bytes
  std::uint64_t keys = 0;          // an estimate of the keys that the shard owns
  std::uint64_t commands_per_second = 0;
  bool is_purged = false;    // The replica has no foreign keys.
  bool is_prepared = false;  // The replica has flushed, and has reserved space for a split.
  bool is_sealed = false;
  std::vector<DatabaseReport> databases = {};  // omits the empty ones

  friend bool operator==(const ReplicaReport&, const ReplicaReport&) = default;
  static void Fields(auto& self, auto& visit) {
    visit(self.shard, self.generation, self.state, self.condition, self.term, self.leader,
          self.revision, self.members, self.members_are_settled, self.commit_index,
          self.applied_index, self.has_committed, self.snapshot_bytes_done, self.snapshot_bytes,
          self.bytes, self.parent_bytes, self.keys, self.commands_per_second, self.is_purged,
          self.is_prepared, self.is_sealed, self.databases);
  }
};

// The report that a node sends to all nodes ten times per second, and after each change.
struct ShardsReport {
  Layout layout;
  std::vector<ReplicaReport> replicas = {};
  // The shards that are not retired, and whose seals the node has seen. If the node is a member of
  // such a shard, it has also created the children.
  std::vector<ShardNumber> sealed = {};
  // The retired shards that have no retired descendant. Their ancestors are retired too.
  std::vector<ShardNumber> retired = {};
  std::string zone = {};
  std::string cluster_address = {};  // of the port for Redis Cluster clients; empty if it is off
  std::uint64_t free_bytes = 0;      // on the disk, beyond the reserves of the replicas
  std::uint64_t replicas_max = 0;    // that the node's memory allows
  // The size of the disk, or 0 if it is unknown. A known size follows the other fields in a
  // message.
  std::uint64_t disk_bytes = 0;

  friend bool operator==(const ShardsReport&, const ShardsReport&) = default;
  static void Fields(auto& self, auto& visit) {
    visit(self.layout, self.replicas, self.sealed, self.retired, self.zone, self.cluster_address,
          self.free_bytes, self.replicas_max);
  }
};

// One change of a shard, which the balancer or an operator asks of the shard's leader.
struct ShardStep {
  enum class What : std::uint8_t {
    kAdd,       // Adds `node` as a learner, which the leader promotes when it has caught up.
    kRemove,    // Removes the member `node`. If that is the leader, it hands over instead.
    kTransfer,  // Makes `node` the leader.
    kSplit,
  };

  What what = What::kAdd;
  ShardNumber shard = 0;
  NodeId node = 0;
  std::uint64_t revision = 0;  // The leader refuses the step if its members have another revision.

  friend bool operator==(const ShardStep&, const ShardStep&) = default;
  static void Fields(auto& self, auto& visit) {
    visit(self.what, self.shard, self.node, self.revision);
  }
};

// One node's view of the shards. It is available without a quorum.
struct ShardingStatus {
  struct Node {
    NodeId id = 0;
    Addresses addresses = {};
    bool live = false;
    std::uint64_t silent_ms = 0;
    ShardsReport report = {};  // the latest one; it has no replicas if none has arrived
  };
  struct Shard {
    ShardNumber number = 0;
    NodeId leader = 0;  // 0 if no live node says that it leads in the latest term
    std::uint64_t term = 0;
    std::uint64_t revision = 0;
    std::vector<ShardMember> members = {};
    bool is_sealed = false;  // The shard has split, and is not retired yet.
    NodeId master = 0;       // on redis-cluster-port; 0 if it is unknown
  };

  NodeId self = 0;
  ShardingSettings settings;
  std::vector<Node> nodes = {};      // the members of the root
  std::vector<Shard> shards = {};    // those that are not retired, by first slot and then by number
  bool is_balanced = false;          // The balancer has nothing to do, and no step is in progress.
  std::uint64_t blocked_shards = 0;  // A limit prevents their splits or their new replicas.
  std::vector<std::string> problems = {};  // sentences for an operator, with their remedies
  std::vector<std::string> advice = {};    // like `problems`, but the cluster is still healthy
};

struct ShardingRequest {
  enum class What : std::uint8_t {
    kShard,    // Turns sharding on with `layout`.
    kSplit,    // Splits `shard`.
    kMove,     // Moves the replica of `shard` from the node `from` to the node `to`.
    kBalance,  // Switches the balancer on or off.
    kRemove,   // Drains the node `from` and removes it. With `force`, bans it without draining.
    kBackup,   // Adds a backup to the store at `address`. The result is its description in JSON.
    // Makes the node `to`, or any other voter if that is empty, the leader of `shard`. If `shard`
    // is 0, the request concerns the root and every shard in which the node is a voter.
    kTransfer,
    kReplace,        // Drains the lost node `from` once another can take its place, and removes it.
    kCancelRemoval,  // Ends the draining of the node `from`.
  };

  What what = What::kShard;
  Layout layout = {};
  ShardNumber shard = 0;
  std::string from = {};  // Nodes are named as in AdminRequest::target.
  std::string to = {};
  std::string address = {};
  bool on = false;
  bool force = false;
  std::function<bool()> is_abandoned = {};  // see AdminRequest
};

// Every node of a cluster has this interface, also before it is sharded. Thread safety:
// thread-safe.
class ShardingControl {
 public:
  virtual ~ShardingControl() = default;

  // Returns a status that is at most about 100 ms old, or nullptr if the cluster is not sharded.
  virtual std::shared_ptr<const ShardingStatus> status() const = 0;
  // Carries out the request, and blocks until it is done. Returns a sentence that says what was
  // done, or an error with the reason for a refusal.
  virtual Result<std::string> Administer(const ShardingRequest& request) = 0;
};

}  // namespace beachdb::cluster
