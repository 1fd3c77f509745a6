#include "sharding/observers.h"

#include <algorithm>
#include <utility>

#include "replication/shards/shared_links.h"
#include "sharding/observer.h"

namespace beachdb::sharding {

Observers::Observers(const ShardingContext& context, cluster::NodeId self,
                     std::function<void()> wake)
    : context_(context), self_(self), inbox_(std::make_shared<ObserverInbox>()), linked_{self} {
  inbox_->SetWake(std::move(wake));
}

Observers::~Observers() {
  inbox_->SetWake(nullptr);
  for (const auto& shard : inbox_->Take().woken) shard->waiters.TakeInterrupted();
}

void Observers::Begin(const cluster::Layout& layout, std::optional<std::uint64_t> root_seal_index,
                      std::vector<cluster::OpenWatch> watches) {
  layout_ = layout;
  AddChildren({cluster::LowerChildOf(cluster::kRootShard),
               cluster::UpperChildOf(cluster::kRootShard), root_seal_index, std::move(watches)});
}

void Observers::AddChildren(const Succession& parent) {
  for (const cluster::ShardNumber shard : {parent.lower, parent.upper}) {
    observers_[shard] =
        std::make_unique<Observer>(context_, self_, inbox_, linked_, layout_, shard, parent);
    active_.insert(shard);
  }
  has_changed_ = true;
}

// The parent's messages have reached the reactors, so those of its children cannot overtake them.
void Observers::FollowSeal(Observer& parent) {
  const std::optional<Succession> succession = parent.TakeSuccession();
  if (!succession) return;
  seals_.insert(parent.route().number);
  AddChildren(*succession);
}

void Observers::OnEvent(const cluster::LinkEvent& event) {
  using What = cluster::LinkEvent::What;
  if (event.what == What::kFrame) {
    const auto found = observers_.find(event.shard);
    if (found == observers_.end()) return;
    active_.insert(event.shard);
    found->second->OnMessage(event.node, event.bytes);
    return FollowSeal(*found->second);
  }
  if (event.what == What::kLinkUp) linked_.insert(event.node);
  if (event.what == What::kLinkDown) linked_.erase(event.node);
  for (const auto& [shard, observer] : observers_) {
    active_.insert(shard);
    observer->OnLinkChange(event.node);
  }
}

void Observers::Update(const ShardMap& map, const LocalReplicas& replicas) {
  // Children sort after their parents, so the loop also reaches those that it adds.
  for (const auto& [shard, observer] : observers_) {
    const auto local = replicas.find(shard);
    active_.insert(shard);
    observer->Update(map, local != replicas.end() ? &local->second : nullptr);
    FollowSeal(*observer);
  }
  if (std::erase_if(seals_, [&](cluster::ShardNumber shard) { return map.IsRetired(shard); }) > 0)
    has_changed_ = true;
}

bool Observers::Step(std::vector<service::PipelineRef>& answered) {
  ObserverInput input = inbox_->Take();
  // A reactor with an outdated view may still use the Shard of a sealed observer that is gone.
  for (service::PipelineRef& pipeline : input.pipelines) {
    if (const auto found = observers_.find(pipeline->shard->number); found != observers_.end()) {
      active_.insert(found->first);
      found->second->Add(std::move(pipeline));
    } else if (pipeline->Take()) {
      answered.push_back(std::move(pipeline));
    }
  }
  for (const std::shared_ptr<service::Shard>& shard : input.woken) {
    if (observers_.contains(shard->number)) {
      active_.insert(shard->number);
    } else {
      shard->waiters.TakeInterrupted();
    }
  }

  for (const cluster::ShardNumber shard : std::exchange(active_, {})) {
    Observer& observer = *observers_.at(shard);
    observer.Step(answered);
    has_changed_ = observer.TakeChange() || has_changed_;
    if (observer.is_finished()) observers_.erase(shard);
  }
  context_.root.links().Flush();
  return !inbox_->PrepareToSleep();
}

bool Observers::TakeChange() { return std::exchange(has_changed_, false); }

std::vector<service::ShardRoute> Observers::Routes() const {
  std::vector<service::ShardRoute> routes;
  for (const auto& [shard, observer] : observers_) {
    if (!observer->is_sealed()) routes.push_back(observer->route());
  }
  std::ranges::sort(routes, {}, [](const service::ShardRoute& route) { return route.slots.first; });
  return routes;
}

bool Observers::IsReady(cluster::ShardNumber shard) const {
  const auto found = observers_.find(shard);
  return found != observers_.end() && found->second->route().observer->log.ready();
}

}  // namespace beachdb::sharding
