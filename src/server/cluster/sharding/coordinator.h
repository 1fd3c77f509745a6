// The thread that connects the parts of a sharded node. It exchanges reports with the other nodes,
// keeps the map, updates the observers, and publishes the router's view. It never waits for the
// disk, and leaves all such work to the keeper.
//
// Thread safety: one thread calls Start, Stop and the destructor. The other functions are
// thread-safe, and do not block.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "replication/shards/shard_frame.h"
#include "sharding/backup_desk.h"
#include "sharding/leader_duties.h"
#include "sharding/loop_thread.h"
#include "sharding/node_messages.h"
#include "sharding/observers.h"
#include "sharding/readiness.h"
#include "sharding/replica_keeper.h"
#include "sharding/root_duties.h"
#include "sharding/shard_map.h"
#include "sharding/sharding_context.h"
#include "sharding/shared_state_repair.h"
#include "sharding/sleep_supervisor.h"

namespace beachdb::sharding {

class Coordinator {
 public:
  // `file` is the node's file SHARDS, or a new one without shards.
  Coordinator(const ShardingContext& context, const ShardsFile& file);
  ~Coordinator() { Stop(); }

  // Publishes the first view, and starts the threads. `root_seal_index` is that of
  // Observers::Begin.
  Status Start(std::optional<std::uint64_t> root_seal_index);
  // Ends the threads of the coordinator, the keeper and the replicas. The clients' requests fail
  // from then on. It may be called again.
  void Stop();
  // Works like ReplicaKeeper::UploadRest. The thread that calls Stop calls it first.
  void UploadRest() { keeper_.UploadRest(); }

  void OnRootChange();
  // Returns a copy of the map that is at most about 100 ms old. REQUIRES: Start has been called.
  std::shared_ptr<const ShardMap> map() const { return published_map_.Get(); }
  std::shared_ptr<const Holdings> holdings() const { return keeper_.holdings(); }
  BackupDesk& backups() { return backups_; }

 private:
  struct Input {
    std::vector<cluster::LinkEvent> for_node;
    bool has_local_change = false;
  };

  void NoteLocalChange();
  std::uint64_t Iterate(const Input& input);
  void OnNodeEvent(const cluster::LinkEvent& event);
  void OnMessage(cluster::NodeId from, NodeMessage message, std::string_view bytes);
  void OnFrameWithoutReplica(const cluster::LinkEvent& frame);
  void WarnAbout(cluster::NodeId node, std::string_view fault);
  // Puts this node's own state into the map, and sends it to the other nodes.
  void Report();
  // Returns the message that stands for the encoded report, which may be a Heartbeat.
  std::string Abbreviate(std::string report);
  // Refreshes the map and retires the shards that are due. Returns whether the map has changed.
  bool RefreshMap();
  void UpdateObservers();
  void AllowPurges();
  // Copies the stored options to the root, whose values hold for the node. The leader of the first
  // shard that has one also sends them to the other nodes, which may have no replica.
  void ShareOptions();
  void PublishView();

  const ShardingContext& context_;
  cluster::SharedLinks& links_;
  const cluster::Layout layout_;
  LoopThread<Input> thread_;
  ReplicaKeeper keeper_;
  BackupDesk backups_{context_};
  cluster::Published<std::shared_ptr<const ShardMap>> published_map_;

  // Only the coordinator's thread uses the following fields, while it runs.
  std::uint64_t now_;
  ShardMap map_;
  std::shared_ptr<const Holdings> holdings_;
  std::optional<Observers> observers_;
  Readiness readiness_{context_, map_};
  std::optional<SleepSupervisor> sleep_;
  LeaderDuties leader_duties_{links_, map_};
  SharedStateRepair shared_state_{context_.service};
  RootDuties root_duties_{context_, map_};
  std::set<cluster::NodeId> linked_;           // excludes this node
  std::vector<cluster::NodeId> reporters_;     // The reports of these nodes have just arrived.
  std::vector<cluster::ShardStep> steps_;      // These steps have just arrived.
  std::vector<cluster::ShardNumber> retired_;  // as last given to the keeper
  std::map<cluster::NodeId, std::uint32_t> report_checksums_;  // of the reports in the map
  std::string sent_report_;
  std::uint64_t full_report_at_ = 0;
  std::uint64_t periodic_at_ = 0;
  std::uint64_t sweep_at_ = 0;
  std::uint64_t next_warning_at_ = 0;
  bool has_leaders_options_ = false;
};

}  // namespace beachdb::sharding
