// The observers that one reactor serves. That reactor passes their pipelines and messages on, so no
// thread carries the writes of all shards. It leaves all changes of routes to the coordinator.
//
// Thread safety: thread-safe. The mutex is held only for work in memory.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "sharding/observer.h"

namespace beachdb::sharding {

class ObserverGroup : public std::enable_shared_from_this<ObserverGroup> {
 public:
  using Visit = std::function<void(Observer&)>;

  // `request_step` makes the coordinator's thread call Step, and does not block.
  ObserverGroup(const ShardingContext& context, cluster::NodeId self, std::size_t reactor,
                std::function<void()> request_step)
      : context_(context), self_(self), reactor_(reactor), request_step_(std::move(request_step)) {}

  // The reactor serves the observers between these two calls.
  void Open();
  void Close() EXCLUDES(mu_);

  // Adds the observer of one of the children in `parent`, and returns its route.
  service::ShardRoute Add(const cluster::Layout& layout, cluster::ShardNumber shard,
                          const Succession& parent) EXCLUDES(mu_);
  void Post(cluster::LinkEvent event);
  // Calls `update` for each observer. Step must follow.
  void Update(const Visit& update) EXCLUDES(mu_);
  // Calls Observer::Step and then `on_stepped` for each observer, if any needs that. Returns
  // whether one needs it again.
  bool Step(std::vector<service::PipelineRef>& answered, const Visit& on_stepped) EXCLUDES(mu_);

 private:
  void WakeReactor();
  void ServeOnReactor() EXCLUDES(mu_);
  void TakeInput() REQUIRES(mu_);
  void OnEvent(const cluster::LinkEvent& event) REQUIRES(mu_);
  // Returns the shard's observer, or nullptr if it is gone, and notes that it has input.
  Observer* Activate(cluster::ShardNumber shard) REQUIRES(mu_);

  const ShardingContext& context_;
  const cluster::NodeId self_;
  const std::size_t reactor_;
  const std::function<void()> request_step_;

  std::shared_ptr<ObserverInbox> inbox_ = std::make_shared<ObserverInbox>();  // null after Close

  Mutex mu_;
  std::set<cluster::NodeId> linked_ GUARDED_BY(mu_){self_};
  // A sealed observer stays until it has answered or returned all of its pipelines.
  std::map<cluster::ShardNumber, std::unique_ptr<Observer>> observers_ GUARDED_BY(mu_);
  std::set<cluster::ShardNumber> with_input_ GUARDED_BY(mu_);
  std::vector<service::PipelineRef> returned_ GUARDED_BY(mu_);  // Their observers are gone.
  bool needs_step_ GUARDED_BY(mu_) = false;
};

}  // namespace beachdb::sharding
