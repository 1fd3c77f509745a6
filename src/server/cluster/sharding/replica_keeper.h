// Creates, opens and deletes a node's replicas on one thread, and divides the node's resources
// among them. Each round compares the replicas with what is wanted, so a step that a crash or a
// full disk has interrupted is simply taken again.
//
//   from      to        when                                         function
//   (none)    held      the parent's seal names this node            CreateChildren
//   (none)    held      the root gives this node its restored part    StartRestored
//   any       held      a Raft message names a newer generation      CreateEmpty
//   held      deleted   the shard's leader has removed the member    Delete
//   any       retired   the coordinator has heard of it              Retire
//
// A replica that is damaged or missing stays held, and is reported as diverged. Its files may be
// the last copy, or may return, so it too is deleted only after the leader's notice.
//
// A step that waits for an open replica runs as a job (see attempts.h), so a replica whose disk
// operation hangs does not stop the work for the others.
//
// Thread safety: one thread calls Start, Stop and the destructor. The other functions are
// thread-safe, and do not block.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "sharding/attempts.h"
#include "sharding/child_replicas.h"
#include "sharding/loop_thread.h"
#include "sharding/open_replica.h"
#include "sharding/part_claim.h"
#include "sharding/replica_directories.h"
#include "sharding/sharding_context.h"
#include "sharding/shares.h"

namespace beachdb::sharding {

// The replicas of a node at one moment. They cannot be deleted until this object is gone.
struct Holdings {
  // Returns null unless the replica is open.
  const OpenReplica* Find(cluster::ShardNumber shard) const;

  ShardsFile file;
  std::map<cluster::ShardNumber, std::shared_ptr<OpenReplica>> open = {};
  // The replicas that are held but do not open, with the damage that each has.
  std::map<cluster::ShardNumber, std::string> damaged = {};
  std::set<cluster::ShardNumber> missing = {};  // the damaged replicas that have no directory
  // The sealed shards, including the root, from which this node has no children left to create.
  std::set<cluster::ShardNumber> split = {};
  std::uint64_t free_bytes = 0;            // see ShardsReport
  std::uint64_t disk_bytes = 0;            // see ShardsReport
  std::vector<std::string> problems = {};  // see ShardingStatus
};

class ReplicaKeeper {
 public:
  // `on_change` is called, on any thread, after a change of the holdings or of a replica's state.
  ReplicaKeeper(const ShardingContext& context, ShardsFile file, std::function<void()> on_change);
  ~ReplicaKeeper() { Stop(); }

  Status Start();
  // Ends the keeper's thread, and tries for a few seconds to archive the remaining writes.
  void UploadRest();
  // Ends the keeper's thread and those of all replicas. The databases stay open.
  void Stop();

  std::shared_ptr<const Holdings> holdings() const { return holdings_.Get(); }

  // Makes the keeper look for a new seal.
  void Wake() { thread_.Notify(); }
  // Records the retirement of these shards and their ancestors, and deletes their replicas.
  void Retire(std::vector<cluster::ShardNumber> shards);
  // The keeper may drop the next three requests, because their senders repeat them.
  //
  // Creates an empty replica, unless the node has had this generation or a later one.
  // REQUIRES: the shard's parent is retired.
  void CreateEmpty(cluster::ShardNumber shard, std::uint64_t generation);
  void Delete(cluster::ShardNumber shard, std::uint64_t generation);
  // Prepares the replica for a split. The preparation expires unless the request is repeated.
  void Prepare(cluster::ShardNumber shard);

 private:
  struct Requests {
    std::vector<cluster::ShardNumber> retired;
    std::map<cluster::ShardNumber, std::uint64_t> empty;    // with their generations
    std::map<cluster::ShardNumber, std::uint64_t> removed;  // with their generations
    std::set<cluster::ShardNumber> prepared;
  };

  std::uint64_t RunRound(Requests requests);
  // Works like Attempts::Run, but skips the step while the keeper stops.
  bool Attempt(const std::string& action, const std::function<Status()>& step);

  Status Recover();
  void StartRestored();
  // Ends the wait for second voters once every replica of this node has one (see part_claim.h).
  void CheckSecondVoters();
  void OpenHeld();
  Status Open(cluster::ShardNumber shard);
  Status StartReplica(std::unique_ptr<cluster::Replica> replica);
  Shares SharesForAnother() const;
  Options EngineOptionsWith(const Shares& shares) const;
  cluster::ReplicaOptions OptionsOf(cluster::ShardNumber shard, std::uint64_t generation,
                                    bool is_new) const;
  Result<std::unique_ptr<cluster::Replica>> OpenDirectory(cluster::ShardNumber shard,
                                                          std::uint64_t generation, bool is_new);
  void SplitSealed();
  // Starts the job that builds the children, if the group is sealed. `open` is null for the root.
  void CreateChildren(const service::Shard& parent, const cluster::GroupNode& group,
                      const std::shared_ptr<OpenReplica>& open);
  std::vector<cluster::ShardNumber> MissingChildren(cluster::ShardNumber parent,
                                                    const cluster::SealRecord& seal) const;
  // Lists and starts the children that were built and are still wanted, and removes the others.
  Status AdoptChildren(std::vector<ChildReplica>& children, const Status& built);
  void ServeRequests(const Requests& requests);
  Status CreateEmptyNow(cluster::ShardNumber shard, std::uint64_t generation);
  Status DeleteNow(cluster::ShardNumber shard);
  // Returns whether the retirement should wait, because the archive still needs the replica.
  bool AwaitsArchive(cluster::ShardNumber shard);
  Status RetireNow(cluster::ShardNumber shard);
  void PrepareNow(const std::shared_ptr<OpenReplica>& open);
  void ExpirePreparations();
  // Stops a replica that is no longer held. RemoveClosed removes its files once nothing uses them.
  void Dismiss(cluster::ShardNumber shard);
  void RemoveClosed();
  void RemoveEarlierNodeLogs();
  Status ApplyShares();
  void Measure();
  GroupCounts CountGroups() const;
  void Publish();

  const ShardingContext& context_;
  const std::function<void()> on_change_;
  const std::shared_ptr<cluster::ReplicaOutput> output_;
  cluster::Published<std::shared_ptr<const Holdings>> holdings_;

  // Only the keeper's thread uses the following fields, until it has stopped.
  ReplicaDirectories directories_;
  bool has_recovered_ = false;
  Holdings state_;  // Its file and its problems are set only in the published copies.
  std::vector<cluster::ShardNumber> retired_;
  std::set<cluster::ShardNumber> building_;  // A job is filling the directories of these children.
  // The replicas whose files are still to be removed. The pointer is null once a job closes one.
  std::map<cluster::ShardNumber, std::shared_ptr<OpenReplica>> closing_;
  std::map<cluster::ShardNumber, std::uint64_t> prepared_until_;
  std::map<cluster::ShardNumber, std::uint64_t> archive_deadlines_;  // see AwaitsArchive
  PartClaim claim_ = PartClaim::kAwaited;
  Attempts attempts_{context_, [this] { Wake(); }};
  std::uint64_t measure_at_ = 0;
  bool has_released_root_ = false;
  bool has_removed_node_logs_ = false;
  bool awaits_second_voters_ = true;  // until StartRestored has looked for the marker

  LoopThread<Requests> thread_;
};

}  // namespace beachdb::sharding
