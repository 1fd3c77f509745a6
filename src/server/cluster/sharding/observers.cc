#include "sharding/observers.h"

#include <algorithm>
#include <utility>

#include "replication/shards/shared_links.h"
#include "sharding/observer_group.h"

namespace beachdb::sharding {

Observers::Observers(const ShardingContext& context, cluster::NodeId self,
                     const std::function<void()>& wake)
    : context_(context) {
  for (std::size_t reactor = 0; reactor < context.reactors; ++reactor)
    groups_.emplace_back(std::make_shared<ObserverGroup>(context, self, reactor, wake))->Open();
}

Observers::~Observers() {
  for (const auto& group : groups_) group->Close();
}

ObserverGroup& Observers::GroupOf(cluster::ShardNumber shard) const {
  return *groups_[shard % groups_.size()];
}

void Observers::Begin(const cluster::Layout& layout, std::optional<std::uint64_t> root_seal_index,
                      std::vector<cluster::OpenWatch> watches) {
  layout_ = layout;
  AddChildren({cluster::LowerChildOf(cluster::kRootShard),
               cluster::UpperChildOf(cluster::kRootShard), root_seal_index, std::move(watches)});
}

void Observers::AddChildren(const Succession& parent) {
  for (const cluster::ShardNumber shard : {parent.lower, parent.upper})
    routes_[shard] = GroupOf(shard).Add(layout_, shard, parent);
  has_changed_ = true;
}

void Observers::NoteChanges(Observer& observer) {
  const cluster::ShardNumber shard = observer.route().number;
  if (std::optional<Succession> succession = observer.TakeSuccession()) {
    routes_.erase(shard);
    seals_.insert(shard);
    successions_.push_back(*std::move(succession));
  } else if (!observer.is_sealed() && observer.TakeChange()) {
    routes_[shard] = observer.route();
    has_changed_ = true;
  }
}

// The parent's messages have reached the reactors, so those of its children cannot overtake them.
bool Observers::FollowSeals() {
  const std::vector<Succession> parents = std::exchange(successions_, {});
  for (const Succession& parent : parents) AddChildren(parent);
  return !parents.empty();
}

void Observers::Post(cluster::LinkEvent event) const {
  if (event.what == cluster::LinkEvent::What::kFrame) {
    ObserverGroup& group = GroupOf(event.shard);
    return group.Post(std::move(event));
  }
  for (const auto& group : groups_) group->Post({event.what, event.node});
}

void Observers::Update(const ShardMap& map, const LocalReplicas& replicas) {
  const ObserverGroup::Visit update = [&](Observer& observer) {
    const auto local = replicas.find(observer.route().number);
    observer.Update(map, local != replicas.end() ? &local->second : nullptr);
    NoteChanges(observer);
  };
  do {
    for (const auto& group : groups_) group->Update(update);
  } while (FollowSeals());
  if (std::erase_if(seals_, [&](cluster::ShardNumber shard) { return map.IsRetired(shard); }) > 0)
    has_changed_ = true;
}

bool Observers::Step(std::vector<service::PipelineRef>& answered) {
  bool has_work = false;
  for (const auto& group : groups_)
    has_work |= group->Step(answered, [this](Observer& observer) { NoteChanges(observer); });
  context_.root.links().Flush();
  return FollowSeals() || has_work;
}

bool Observers::TakeChange() { return std::exchange(has_changed_, false); }

std::vector<service::ShardRoute> Observers::Routes() const {
  std::vector<service::ShardRoute> routes;
  routes.reserve(routes_.size());
  for (const auto& [shard, route] : routes_) routes.push_back(route);
  std::ranges::sort(routes, {}, [](const service::ShardRoute& route) { return route.slots.first; });
  return routes;
}

bool Observers::IsReady(cluster::ShardNumber shard) const {
  const auto found = routes_.find(shard);
  return found != routes_.end() && found->second.observer->log.ready();
}

}  // namespace beachdb::sharding
