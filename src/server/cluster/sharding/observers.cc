#include "sharding/observers.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>

#include "base/mutex.h"
#include "replication/shards/shared_links.h"
#include "sharding/observer.h"

namespace beachdb::sharding {

// The observers that one reactor serves. That reactor passes their pipelines and messages on, so no
// thread carries the writes of all shards. It leaves all changes of routes to the coordinator.
//
// Thread safety: thread-safe. The mutex is held only for work in memory.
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

// ---- a group, on the coordinator's thread ------------------------------------------------------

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

// ---- the input of a group ----------------------------------------------------------------------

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

// ---- all observers of the node -----------------------------------------------------------------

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
