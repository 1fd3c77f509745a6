// One replica of a shard: a Raft group with its own directory, database and log. It uses the
// node's links and pools. Its owner calls Open, Start, HandOver (only for a graceful stop), Stop
// and Close, in that order and on one thread. It then waits until no other thread holds shard(),
// and destroys the replica. The other functions are thread-safe, and may be called at any time.
//
// ready() and Available() describe only this replica. A node's readiness depends on its observers.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "peers/peer_identity.h"
#include "replication/group_node.h"
#include "replication/shards/shared_links.h"
#include "server_base/shard_status.h"

namespace beachdb::cluster {

class ReplicaLoop;
class Watchdog;

struct ReplicaOptions {
  ReplicaPools* pools = nullptr;
  std::shared_ptr<ReplicaOutput> output = {};
  ShardNumber shard = 0;
  std::uint64_t generation = 0;
  ClusterId cluster = 0;
  NodeId node = 0;
  Addresses addresses = {};  // of the node
  std::string directory = {};
  // If true, a missing or empty directory becomes an empty replica. It must be false for a
  // generation that has existed before, because that one may have voted.
  bool is_new = false;
  Layout layout = {};
  Options engine = {};  // with the replica's share of the memory
  GroupShares shares = {};
  std::uint32_t version = kProtocolVersion;  // see NodeOptions
  Clock* ttl_clock = nullptr;                // see NodeOptions
  PeerSecurity security = {};
  std::uint64_t parent_time_ms = 0;  // see NodeContext
};

class Replica final : public GroupNode {
 public:
  // Returns kCorruption if the directory is damaged, or is not that of this replica. The replica
  // sends and receives nothing before Start.
  static Result<std::unique_ptr<Replica>> Open(service::Service& service, net::Network& network,
                                               SharedLinks& links, ReplicaOptions options);
  ~Replica() override;

  // `on_fatal` is not called for corruption, which ends only this replica and makes it kDiverged.
  Status Start(NodeCallbacks callbacks, Watchdog& watchdog);
  // Ends the replica's reads, its requests from operators and its Raft loop.
  void Stop();
  // Drops the pipelines that the replica still has. REQUIRES: no thread calls Step any more.
  void Close();

  // The owner sets the shard's queue before Start.
  const std::shared_ptr<service::Shard>& shard() const { return shard_; }
  ReplicaPools& pools() const { return *options_.pools; }
  std::uint64_t generation() const { return options_.generation; }

  // Returns the fields that Raft knows. The others are `bytes`, `keys`, `commands_per_second`,
  // `is_purged`, `is_prepared` and `databases`.
  ReplicaReport report() const;
  bool is_running_voter() const;
  // Returns whether this replica leads, and knows that the shard has removed that member and will
  // never need its vote again. The member's node may then delete its replica.
  bool HasRemoved(NodeId node, std::uint64_t generation) const;

  // Starts the step if this replica leads, and if its members are settled and have the step's
  // revision. The caller repeats the step until it sees the effect. It must ask for no change of
  // the members or split until the parent is retired, and for no split until all are prepared.
  void Request(const ShardStep& step);
  // Starts an election at once if the replica knows no leader.
  void Campaign();

  // While this is set, the replica refuses the writes of clients if it is its shard's only voter,
  // unless a recovery has made it so.
  void RequireSecondVoter(bool is_required) { shared().needs_second_voter = is_required; }

  bool is_asleep() const { return shared().loop.is_asleep; }
  // Sets the permit. Wakes the replica if it sleeps without one, or although it has work.
  void Supervise(SleepPermit permit);
  // Wakes the replica, and keeps it awake for several rounds of its periodic work.
  void Wake();

  // These functions work like those of WriteHold.
  void BeginHold(std::uint64_t deadline, std::function<void()> on_change);
  WriteHold::State hold_state() const { return shared().hold.state(); }
  std::uint64_t EndHold();
  // Returns the term of the latest applied entry.
  std::uint64_t applied_term() const { return shared().sequencer.applied_term; }

  void ShareCursor(std::uint64_t cursor, const std::string& key) override;

 private:
  Replica(SharedLinks& links, ReplicaOptions options);

  Result<NodeIdentity> ReadIdentity(FileSystem& fs) const;
  Status OpenGroup(service::Service& service, net::Network& network);
  void EndReads();
  void Receive(LinkEvent event);

  SharedLinks& links_;
  const ReplicaOptions options_;
  std::shared_ptr<service::Shard> shard_;
  std::unique_ptr<ReplicaLoop> loop_;
  Watchdog* watchdog_ = nullptr;
  bool is_attached_ = false;
  std::atomic<bool> is_corrupt_{false};
};

}  // namespace beachdb::cluster
