// The observers of one node (see observer.h). There is one for each shard that takes commands, and
// they are divided among the reactors (see ObserverGroup). An observer that sees its shard's
// seal is succeeded by those of the two children.
//
// Thread safety: any thread may call Post, and the coordinator's thread calls the other functions.
// Any thread may use the service::Shard of a route, also after this object is gone.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "replication/forwarding/open_watch.h"
#include "replication/shards/shard_frame.h"
#include "server_base/condition.h"
#include "server_base/slots.h"
#include "service/sharded/shard_view.h"
#include "sharding/shard_map.h"
#include "sharding/sharding_context.h"

namespace beachdb::sharding {

class Observer;
class ObserverGroup;

// A replica on this node that is a voter. It may be sealed.
struct LocalReplica {
  // Returns whether it has valid data and can apply entries, so that it may serve its own node.
  bool is_usable() const {
    return cluster::TraitsOf(condition).serves != cluster::ConditionTraits::Serves::kNo &&
           condition != cluster::Condition::kDiskFull &&
           condition != cluster::Condition::kNeedsSnapshot;
  }

  std::shared_ptr<service::Shard> shard;
  std::uint64_t applied_index = 0;  // may be slightly outdated
  cluster::Condition condition = cluster::Condition::kFit;
};
using LocalReplicas = std::map<cluster::ShardNumber, LocalReplica>;

// Says how the observers of a shard's children begin.
struct Succession {
  cluster::ShardNumber lower = 0;
  cluster::ShardNumber upper = 0;
  // It is empty if this node has skipped the seal. The children then start at the present.
  std::optional<std::uint64_t> seal_index = {};
  std::vector<cluster::OpenWatch> watches = {};
};

class Observers {
 public:
  // `wake` makes the coordinator's thread call Step. It is thread-safe, and does not block.
  Observers(const ShardingContext& context, cluster::NodeId self,
            const std::function<void()>& wake);
  ~Observers();

  // Starts to observe the children of the root. If this node has just applied the root's seal,
  // `root_seal_index` is its index, and the observers then miss no message of the children. The
  // root's sequencer must have delivered its own messages. Call this once, before the functions
  // below.
  void Begin(const cluster::Layout& layout, std::optional<std::uint64_t> root_seal_index,
             std::vector<cluster::OpenWatch> watches);

  // Queues an event of the receiver for ShardFrame::To::kObserver.
  void Post(cluster::LinkEvent event) const;
  // Takes the leaders and the sources from the map. Call this whenever ShardMap::Refresh reports a
  // change or the set of replicas changes, and also ten times per second. The observers hold the
  // replicas until a later call omits them.
  void Update(const ShardMap& map, const LocalReplicas& replicas);
  // Does the work that the calls above have caused, and flushes the links. Appends
  // the pipelines that must go back to their reactors. Call it after those calls and after `wake`.
  // Returns whether it must be called again before the thread sleeps.
  bool Step(std::vector<service::PipelineRef>& answered);

  // Returns whether the results of the next three functions may have changed since the last call.
  bool TakeChange();
  // Returns the value for ShardView::shards.
  std::vector<service::ShardRoute> Routes() const;
  // Returns whether the observer of a route has heard from its shard, and has not been without a
  // leader for seconds. The same is available as `route.observer->log.ready()`.
  bool IsReady(cluster::ShardNumber shard) const;
  // Returns the shards whose seals the observers have seen, except the root and retired shards.
  const std::set<cluster::ShardNumber>& seals() const { return seals_; }

 private:
  void AddChildren(const Succession& parent);
  ObserverGroup& GroupOf(cluster::ShardNumber shard) const;
  // Copies the observer's route, and notes a seal that it has just seen.
  void NoteChanges(Observer& observer);
  // Adds the observers of the children of those seals, and returns whether there were any.
  bool FollowSeals();

  const ShardingContext& context_;
  std::vector<std::shared_ptr<ObserverGroup>> groups_;
  cluster::Layout layout_;
  std::map<cluster::ShardNumber, service::ShardRoute> routes_;  // of the observers without a seal
  std::vector<Succession> successions_;
  std::set<cluster::ShardNumber> seals_;
  bool has_changed_ = false;
};

}  // namespace beachdb::sharding
