#include "sharding/observer_group.h"

#include <iterator>

namespace beachdb::sharding {

// ---- on the coordinator's thread ----------------------------------------------------------------

void ObserverGroup::Open() {
  inbox_->SetWake([this] { WakeReactor(); });
}

void ObserverGroup::Close() {
  inbox_->SetWake(nullptr);
  MutexLock lock(mu_);
  for (const auto& shard : std::exchange(inbox_, nullptr)->Take().woken)
    shard->waiters.TakeInterrupted();
  observers_.clear();
  returned_.clear();
}

service::ShardRoute ObserverGroup::Add(const cluster::Layout& layout, cluster::ShardNumber shard,
                                       const Succession& parent) {
  MutexLock lock(mu_);
  needs_step_ = true;
  std::unique_ptr<Observer>& observer = observers_[shard];
  observer = std::make_unique<Observer>(context_, self_, inbox_, linked_, layout, shard, parent);
  return observer->route();
}

void ObserverGroup::Update(const Visit& update) {
  MutexLock lock(mu_);
  needs_step_ = true;
  // The map may be newer than a digest or a link that the reactor has yet to look at.
  TakeInput();
  for (const auto& [shard, observer] : observers_) update(*observer);
}

bool ObserverGroup::Step(std::vector<service::PipelineRef>& answered, const Visit& on_stepped) {
  MutexLock lock(mu_);
  if (!std::exchange(needs_step_, false)) return false;
  with_input_.clear();
  for (auto entry = observers_.begin(); entry != observers_.end();) {
    Observer& observer = *entry->second;
    observer.Step(answered);
    on_stepped(observer);
    needs_step_ = needs_step_ || observer.needs_step();
    entry = observer.is_finished() ? observers_.erase(entry) : std::next(entry);
  }
  for (service::PipelineRef& pipeline : std::exchange(returned_, {}))
    answered.push_back(std::move(pipeline));
  return needs_step_;
}

// ---- input --------------------------------------------------------------------------------------

void ObserverGroup::Post(cluster::LinkEvent event) {
  inbox_->Post([&event](ObserverInput& input) { input.events.push_back(std::move(event)); });
}

void ObserverGroup::WakeReactor() {
  context_.run_on_reactor(reactor_, [self = shared_from_this()] { self->ServeOnReactor(); });
}

void ObserverGroup::ServeOnReactor() {
  std::vector<service::PipelineRef> answered;
  {
    MutexLock lock(mu_);
    if (inbox_ == nullptr) return;
    TakeInput();
    for (const cluster::ShardNumber shard : std::exchange(with_input_, {})) {
      Observer& observer = *observers_.at(shard);
      // The routers need the children of a sealed shard before they get its pipelines back.
      if (!observer.is_sealed()) observer.Serve(answered);
      needs_step_ = needs_step_ || observer.is_sealed() || observer.needs_step();
    }
    if (needs_step_) request_step_();
  }
  context_.root.links().Flush();
  if (!answered.empty()) context_.complete(answered);
}

Observer* ObserverGroup::Activate(cluster::ShardNumber shard) {
  const auto found = observers_.find(shard);
  if (found == observers_.end()) return nullptr;
  with_input_.insert(shard);
  return found->second.get();
}

void ObserverGroup::TakeInput() {
  ObserverInput input = inbox_->Take();
  if (!inbox_->PrepareToSleep()) WakeReactor();
  for (const cluster::LinkEvent& event : input.events) OnEvent(event);
  // A reactor with an outdated view may still use the Shard of a sealed observer that is gone.
  for (service::PipelineRef& pipeline : input.pipelines) {
    if (Observer* const observer = Activate(pipeline->shard->number)) {
      observer->Add(std::move(pipeline));
    } else if (pipeline->Take()) {
      returned_.push_back(std::move(pipeline));
      needs_step_ = true;
    }
  }
  for (const std::shared_ptr<service::Shard>& shard : input.woken) {
    if (Activate(shard->number) == nullptr) shard->waiters.TakeInterrupted();
  }
}

void ObserverGroup::OnEvent(const cluster::LinkEvent& event) {
  using What = cluster::LinkEvent::What;
  if (event.what == What::kFrame) {
    if (Observer* const observer = Activate(event.shard))
      observer->OnMessage(event.node, event.bytes);
    return;
  }
  if (event.what == What::kLinkUp) linked_.insert(event.node);
  if (event.what == What::kLinkDown) linked_.erase(event.node);
  for (const auto& [shard, observer] : observers_) observer->OnLinkChange(event.node);
  needs_step_ = true;
}

}  // namespace beachdb::sharding
