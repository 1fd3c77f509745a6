#include "sharding/observer.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "replication/shards/shard_frame.h"
#include "service/errors.h"

namespace beachdb::sharding {

Observer::Observer(const ShardingContext& context, cluster::NodeId self,
                   const std::shared_ptr<ObserverInbox>& inbox,
                   const std::set<cluster::NodeId>& linked, const cluster::Layout& layout,
                   cluster::ShardNumber number, const Succession& parent)
    : links_(context.root.links()),
      linked_(linked),
      port_(std::make_shared<ObserverPort>(context.TtlClock(), inbox)),
      route_{number, cluster::SlotsOf(number),
             ObserverPort::CreateShard(port_, context.service, number, layout, context.sink)},
      context_{.service = context.service,
               .shard = *route_.observer,
               .network = context.network,
               .ttl_clock = context.TtlClock(),
               .shared = port_->shared(),
               .id = self,
               .process = context.service.environment.Seed(),
               .addresses = {},
               .callbacks = {.wake_sequencer = {},
                             .wake_readers = context.wake_readers,
                             .on_fatal = {},
                             .on_applied = {}}},
      subscription_(context_, client_,
                    parent.seal_index ? std::optional(cluster::StartOfChild(*parent.seal_index))
                                      : std::nullopt) {
  client_.watches().Inherit(parent.watches);
}

// An interrupted pipeline and its Shard would keep each other alive.
Observer::~Observer() {
  context_.shard.waiters.TakeInterrupted();
  if (is_finished()) return;
  // The connections must not wait for the pipelines that are dropped here.
  context_.shared.serving.availability.Set(service::TryAgain("the server is stopping"));
  context_.shared.serving.unavailable = true;
}

// ---- input --------------------------------------------------------------------------------------

void Observer::Add(service::PipelineRef pipeline) {
  const service::Route route = pipeline->route;
  (route == service::Route::kWrite ? writes_ : reads_).Push(std::move(pipeline));
}

void Observer::OnLinkChange(cluster::NodeId node) {
  if (node == leadership_.leader) client_.watches().NoteLeaderHasForgotten();
  reader_.RepeatIf(
      [node](const service::Pipeline& /*read*/, cluster::NodeId to) { return to == node; });
  if (linked_.contains(node)) client_.forwarder().SendFences(node);
  subscription_.OnLinkChange(node);
}

void Observer::OnMessage(cluster::NodeId from, std::string_view bytes) {
  const std::optional<cluster::PeerMessage> message = cluster::DecodeMessage(bytes);
  if (!message) {
    context_.service.logger.Warning("ignoring a malformed message from node " +
                                    cluster::IdText(from));
  } else if (const auto* digest = std::get_if<cluster::Digest>(&*message)) {
    needs_step_ = needs_step_ || !subscription_.has_answer() || digest->sealed;
    if (!subscription_.OnDigest(from, *digest, bytes.size()) || !digest->sealed) return;
    const auto [index, lower, upper] = *digest->sealed;
    const cluster::ShardNumber number = route_.number;
    if (!cluster::CanSplit(number) || lower != cluster::LowerChildOf(number) ||
        upper != cluster::UpperChildOf(number)) {
      return context_.service.logger.Warning(fmt::format(
          "shard {} has split in a way that this build does not know; upgrade this node", number));
    }
    Seal({lower, upper, digest->after ? std::optional(index) : std::nullopt});
  } else if (const auto* notice = std::get_if<cluster::SourceSleep>(&*message)) {
    subscription_.OnSourceSleep(from, *notice);
  } else if (const auto* result = std::get_if<cluster::RemoteReadResult>(&*message)) {
    reader_.OnResult(from, *result);
  } else {
    // The barrier makes the source send the entries up to the fence at once.
    if (std::holds_alternative<cluster::FenceReply>(*message)) port_->RequestBarrier();
    client_.OnMessage(*message);
  }
}

void Observer::Seal(Succession succession) {
  context_.shard.sealed = true;
  context_.shard.serves_reads = false;
  succession.watches = client_.OnSeal();
  succession_ = std::move(succession);
  reader_.RepeatIf([](const service::Pipeline& /*read*/, cluster::NodeId /*to*/) { return true; });
  subscription_.SetSource(0);
  local_ = {};
  route_.replica = route_.readable = nullptr;
}

void Observer::Update(const ShardMap& map, const LocalReplica* local) {
  if (is_sealed()) return;
  const cluster::ShardNumber number = route_.number;
  if (map.IsRetired(number)) {
    // The shard's replicas are being deleted, so the rest of its log is lost to this node.
    client_.OnGap({UINT64_MAX, UINT64_MAX});
    return Seal({cluster::LowerChildOf(number), cluster::UpperChildOf(number)});
  }
  if (map.IsBeingCreated(number)) served_at_ = context_.Now();  // A split only delays requests.
  const std::shared_ptr<service::Shard> replica = local != nullptr ? local->shard : nullptr;
  has_changed_ = std::exchange(route_.replica, replica) != replica || has_changed_;
  local_ = local != nullptr && local->is_usable() ? *local : LocalReplica();
  if (route_.readable != nullptr && route_.readable != local_.shard) subscription_.SetSource(0);
  NoteMembers(map.FindShard(number));
}

void Observer::NoteMembers(const ShardMap::Shard* shard) {
  if (shard == nullptr) return;
  voters_.clear();
  for (const cluster::ShardMember& member : shard->members) {
    if (member.voter) voters_.push_back(member.node);
  }
  has_changed_ = std::exchange(route_.leader, shard->leader) != shard->leader || has_changed_;
  route_.leader_since = shard->leader_since;
  has_changed_ = std::exchange(route_.master, shard->master) != shard->master || has_changed_;

  const bool is_new_leader = shard->leader != 0 && shard->term > leadership_.term;
  if (is_new_leader) {
    leadership_ = {shard->term, shard->leader};
    client_.watches().NoteLeaderHasForgotten();
    if (!client_.forwarder().empty()) context_.service.NoteHazard("forward-meets-new-leader");
  }
  if (!is_new_leader && revision_ == shard->revision) return;
  revision_ = shard->revision;
  // A former leader may be cut off from the others, and a removed replica may be deleted already.
  // The new leader itself may have got a read before it knew that the cluster is sharded.
  reader_.RepeatIf([&](const service::Pipeline& read, cluster::NodeId to) {
    if (is_new_leader && read.routing.served_by != to) return true;
    return to != leadership_.leader && !IsLinkedVoter(to);
  });
}

// ---- choosing replicas --------------------------------------------------------------------------

bool Observer::IsLinkedVoter(cluster::NodeId node) const {
  return linked_.contains(node) && std::ranges::count(voters_, node) != 0;
}

cluster::NodeId Observer::AnyVoter() const {
  for (std::size_t i = 0; i < voters_.size(); ++i) {
    const cluster::NodeId voter = voters_[(sweeps_ + i) % voters_.size()];
    if (linked_.contains(voter)) return voter;
  }
  return 0;
}

// A replica that is far behind the position would send no digests for a long time.
bool Observer::IsLocalReplicaInStep() {
  const std::optional<cluster::LogPosition>& position = subscription_.position();
  if (local_.shard == nullptr || !position || !local_.shard->log.ready()) return false;
  if (subscription_.source() == context_.id && subscription_.IsCurrent()) return true;
  const std::uint64_t now = context_.Now();
  if (!catch_up_ || now >= catch_up_->deadline)
    catch_up_ = {position->index, now + service::kSecond};
  return local_.applied_index >= catch_up_->index;
}

cluster::NodeId Observer::ChooseSource() {
  if (IsLocalReplicaInStep()) return context_.id;
  if (reaches_leader()) return route_.leader;
  // Any replica may know of a seal, or of the last entries of a leader that has failed.
  if (local_.shard != nullptr) return context_.id;
  return IsLinkedVoter(subscription_.source()) ? subscription_.source() : AnyVoter();
}

void Observer::UpdateSource() {
  const cluster::NodeId source = ChooseSource();
  // By invariant 2, the routers must stop reading locally before another source sends a digest.
  needs_step_ = route_.readable != nullptr && source != context_.id;
  subscription_.SetSource(needs_step_ ? 0 : source);
}

cluster::NodeId Observer::ChooseReader(const service::Pipeline& pipeline) const {
  if (IsLinkedVoter(pipeline.routing.served_by)) return pipeline.routing.served_by;
  if (reaches_leader()) return route_.leader;
  return cluster::MayBeStale(pipeline) ? AnyVoter() : 0;
}

bool Observer::MayForward() const {
  return subscription_.IsCurrent() && reaches_leader() && route_.leader == leadership_.leader &&
         leadership_.term >= subscription_.position()->term;
}

// ---- each step ----------------------------------------------------------------------------------

// OnLinkChange repairs the loss of a link. A node that lacks the replica returns a read, and cannot
// be the leader of a forward's term any more.
void Observer::Send(cluster::NodeId to, Priority priority, std::string_view bytes) {
  links_.Send(to, priority,
              {.to = cluster::ShardFrame::To::kReplica, .shard = route_.number, .bytes = bytes});
}

void Observer::SendWrites() {
  if (!MayForward()) return;
  while (!writes_.empty()) {
    service::PipelineRef pipeline = writes_.Pop();
    if (client_.Admit(pipeline)) client_.forwarder().Send(std::move(pipeline), leadership_);
  }
}

void Observer::SendReads() {
  if (reads_.empty()) return;
  for (service::FairQueue reads = std::exchange(reads_, {}); !reads.empty();) {
    service::PipelineRef pipeline = reads.Pop();
    const cluster::NodeId to = ChooseReader(*pipeline);
    to != 0 ? reader_.Send(std::move(pipeline), to) : reads_.Push(std::move(pipeline));
  }
}

void Observer::Sweep() {
  // The coordinator's timer is not exact, and no sweep must be skipped because it is early.
  constexpr std::uint64_t kPeriodNanosMin = 50 * service::kMillisecond;
  if (context_.Now() < sweep_at_) return;
  sweep_at_ = context_.Now() + kPeriodNanosMin;
  ++sweeps_;
  client_.Sweep(leadership_.leader);
  reader_.Sweep();
  reads_.RemoveAbandoned();
}

void Observer::PublishState() {
  cluster::SharedState& shared = context_.shared;
  const bool reads_locally = subscription_.source() == context_.id && subscription_.has_answer();
  if ((reads_locally ? local_.shard.get() : nullptr) != route_.readable.get()) {
    route_.readable = reads_locally ? local_.shard : nullptr;
    has_changed_ = true;
  }

  const std::uint64_t now = context_.Now();
  if (reaches_leader() && subscription_.position() && subscription_.has_answer()) served_at_ = now;
  const bool refuses = now - served_at_ >= context_.StallNanos();
  const bool is_ready = !refuses && subscription_.position().has_value();
  has_changed_ = shared.serving.ready.exchange(is_ready) != is_ready || has_changed_;
  shared.serving.has_data = AnyVoter() != 0;
  if (shared.serving.unavailable == refuses) return;
  const std::string why = fmt::format("this node reaches no leader of shard {}", route_.number);
  if (refuses) {
    shared.serving.availability.Set(
        service::TryAgain(why + "; try another node, or see: beach cluster status"));
    context_.service.logger.Warning("refusing the requests for one shard: " + why);
    // The shard may still work for other nodes, and a script can publish to any channel from it.
    context_.service.message_gaps.Add();
  } else {
    context_.service.logger.Info(fmt::format("this node serves shard {} again", route_.number));
  }
  route_.is_lost = refuses;
  has_changed_ = true;
  shared.serving.unavailable = refuses;
  context_.callbacks.wake_readers();
}

void Observer::Step(std::vector<service::PipelineRef>& answered) {
  needs_step_ = false;
  Sweep();
  if (!is_sealed()) {
    UpdateSource();
    PublishState();
  }
  Serve(answered);
}

void Observer::Serve(std::vector<service::PipelineRef>& answered) {
  if (subscription_.position()) client_.forwarder().OnApplied(*subscription_.position());
  for (const service::PipelineRef& pipeline : context_.shard.waiters.TakeInterrupted())
    client_.forwarder().OnInterrupted(*pipeline);
  if (is_sealed()) {
    while (!reads_.empty()) writes_.Push(reads_.Pop());
    client_.ReturnWaiting();
  } else {
    client_.watches().Advance();
    SendWrites();
    SendReads();
    // A request must not wait behind large forwards, or the source would forget the subscription.
    if (const std::optional<cluster::Observe> request = subscription_.TakeRequest())
      Send(subscription_.source(), Priority::kUrgent, cluster::EncodeMessage(*request));
  }

  for (const cluster::OutgoingMessage& message : output_.to_loop.messages)
    Send(message.to, Priority::kBulk, message.bytes);
  output_.to_loop.messages.clear();
  std::ranges::move(answered_, std::back_inserter(answered));
  answered_.clear();
}

// ---- the port -----------------------------------------------------------------------------------

std::shared_ptr<service::Shard> ObserverPort::CreateShard(const std::shared_ptr<ObserverPort>& port,
                                                          service::Service& service,
                                                          cluster::ShardNumber number,
                                                          const cluster::Layout& layout,
                                                          const Logger::Sink& sink) {
  // The port's weak pointer keeps the deleter alive, so the deleter must release the port.
  const auto destroy = [log = port](service::Shard* shard) mutable {
    delete shard;
    log.reset();
  };
  std::shared_ptr<service::Shard> shard(new service::Shard(service, number, "", *port, sink),
                                        destroy);
  shard->queue = port.get();
  shard->is_observer = true;
  shard->layout = layout;
  port->shard_ = shard;
  return shard;
}

void ObserverPort::Add(std::span<service::PipelineRef> pipelines) {
  const std::shared_ptr<ObserverInbox> inbox = inbox_.lock();
  if (inbox == nullptr) return;
  inbox->Post([&](ObserverInput& input) {
    std::ranges::move(pipelines, std::back_inserter(input.pipelines));
  });
}

void ObserverPort::Wake() {
  const std::shared_ptr<ObserverInbox> inbox = inbox_.lock();
  std::shared_ptr<service::Shard> shard = shard_.lock();
  if (shard == nullptr) return;
  if (inbox == nullptr) {
    // No observer is left to take an interrupted pipeline, which would keep its Shard alive.
    shard->waiters.TakeInterrupted();
    return;
  }
  inbox->Post([&](ObserverInput& input) { input.woken.push_back(std::move(shard)); });
}

std::uint64_t ObserverPort::RequestBarrier() {
  const std::uint64_t barrier = shared_.barriers.Request();
  Wake();
  return barrier;
}

std::uint64_t ObserverPort::EstimatedMs() {
  const std::uint64_t logged_ms = NowMs();
  return logged_ms == 0 ? 0
                        : std::max(logged_ms, shared_.loop.ClusterMs(ttl_clock_.MonotonicNanos()));
}

void ObserverPort::RequestTime(std::uint64_t time_ms) {
  for (std::uint64_t wanted_ms = shared_.wanted_time_ms; wanted_ms < time_ms;) {
    if (shared_.wanted_time_ms.compare_exchange_weak(wanted_ms, time_ms)) return Wake();
  }
}

}  // namespace beachdb::sharding
