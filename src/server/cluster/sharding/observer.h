// The client side of one shard on this node. An observer has no data. It forwards its clients'
// writes to the shard's leader, unless they go to it directly, and sends their reads there unless
// the node has a replica. Digests of the shard's log tell it what became of the writes, which
// messages were published, and which keys have changed.
//
// The digests come from one source: the local replica if that is in step, and otherwise the leader.
//
// Invariants:
//   1. A forward is sent only while digests arrive, and only in a term that is not below that of
//      the position. Every entry that may record it therefore follows the position.
//   2. Reads use the local replica only while it is the source and has reached the position. They
//      therefore see every write whose invalidation has passed.
//   3. At the seal, every pipeline that has not run returns to its connection, and no other one.
//
// Thread safety: none. Other threads use the observer's service::Shard (see ObserverPort).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "replication/forwarding/client_side.h"
#include "replication/inbox.h"
#include "replication/observers/digest_subscription.h"
#include "replication/observers/remote_reader.h"
#include "replication/shards/shared_links.h"
#include "replication/shared_state.h"
#include "server_base/log_view.h"
#include "service/shard.h"
#include "sharding/observers.h"

namespace beachdb::sharding {

struct ObserverInput {
  std::vector<cluster::LinkEvent> events;
  std::vector<service::PipelineRef> pipelines;
  // These observers have a new barrier, a wanted time or an interrupted wait.
  std::vector<std::shared_ptr<service::Shard>> woken;
};

// Collects the input of the observers of one reactor.
struct ObserverInbox : cluster::Inbox<ObserverInput> {};

// The side of an observer that other threads use: the log and the queue of its service::Shard. A
// port lives as long as that Shard, which may outlive the observer. Thread safety: thread-safe.
class ObserverPort final : public LogView, public service::PipelineQueue {
 public:
  ObserverPort(Clock& ttl_clock, std::weak_ptr<ObserverInbox> inbox)
      : ttl_clock_(ttl_clock), inbox_(std::move(inbox)) {}

  // Returns an observer's Shard, which owns `port`.
  static std::shared_ptr<service::Shard> CreateShard(const std::shared_ptr<ObserverPort>& port,
                                                     service::Service& service,
                                                     cluster::ShardNumber number,
                                                     const cluster::Layout& layout,
                                                     const Logger::Sink& sink);

  // The observer keeps the barriers, the time and the availability in the same fields as a replica.
  cluster::SharedState& shared() { return shared_; }

  void Add(std::span<service::PipelineRef> pipelines) override;
  void Wake() override;

  std::uint64_t RequestBarrier() override;
  bool HasPassed(std::uint64_t barrier) const override {
    return shared_.barriers.HasPassed(barrier);
  }
  std::uint64_t NowMs() override { return shared_.sequencer.applied_time_ms; }
  std::uint64_t EstimatedMs() override;
  void RequestTime(std::uint64_t time_ms) override;
  std::int64_t ClockLeadMs() override { return shared_.loop.clock_lead_ms; }
  Status Available() const override {
    return shared_.serving.unavailable ? shared_.serving.availability.Get() : OkStatus();
  }
  Status AvailableForStaleReads() const override {
    return shared_.serving.has_data ? OkStatus() : Available();
  }
  bool ready() const override { return shared_.serving.ready; }

 private:
  Clock& ttl_clock_;
  const std::weak_ptr<ObserverInbox> inbox_;
  std::weak_ptr<service::Shard> shard_;  // is set before another thread uses the port
  cluster::SharedState shared_;
};

class Observer {
 public:
  // `linked` has the nodes that this node reaches, including itself, and must outlive the observer.
  // `number` is one of the two children in `parent`.
  Observer(const ShardingContext& context, cluster::NodeId self,
           const std::shared_ptr<ObserverInbox>& inbox, const std::set<cluster::NodeId>& linked,
           const cluster::Layout& layout, cluster::ShardNumber number, const Succession& parent);
  ~Observer();

  const service::ShardRoute& route() const { return route_; }
  bool is_sealed() const { return route_.observer->sealed; }
  bool is_finished() const { return is_sealed() && client_.forwarder().empty(); }
  // Returns a value once, after the seal.
  std::optional<Succession> TakeSuccession() { return std::exchange(succession_, {}); }
  // Returns whether the route or the readiness has changed since the last call.
  bool TakeChange() { return std::exchange(has_changed_, false); }

  void Add(service::PipelineRef pipeline);
  // `linked` must already show the change.
  void OnLinkChange(cluster::NodeId node);
  void OnMessage(cluster::NodeId from, std::string_view bytes);
  // `local` may be null.
  void Update(const ShardMap& map, const LocalReplica* local);
  // Sends what is due, and appends the pipelines that go back to their connections.
  void Serve(std::vector<service::PipelineRef>& answered);
  // Works like Serve, but may also change the source, the route and the readiness.
  void Step(std::vector<service::PipelineRef>& answered);
  // Returns whether something has happened that only Step handles.
  bool needs_step() const { return needs_step_; }

 private:
  using Priority = cluster::SharedLinks::Priority;
  // The local replica becomes the source if it applies `index` before the deadline.
  struct CatchUp {
    std::uint64_t index = 0;
    std::uint64_t deadline = 0;
  };

  void Seal(Succession succession);
  void NoteMembers(const ShardMap::Shard* shard);
  bool reaches_leader() const { return route_.leader != 0 && linked_.contains(route_.leader); }
  bool IsLinkedVoter(cluster::NodeId node) const;
  // Returns one of the voters that this node reaches, or 0. Each sweep selects the next one.
  cluster::NodeId AnyVoter() const;
  bool IsLocalReplicaInStep();
  cluster::NodeId ChooseSource();
  void UpdateSource();
  // Returns the node that should answer the read, or 0 if it must wait.
  cluster::NodeId ChooseReader(const service::Pipeline& pipeline) const;
  bool MayForward() const;
  void Send(cluster::NodeId to, Priority priority, std::string_view bytes);
  void SendWrites();
  void SendReads();
  void Sweep();
  void PublishState();

  cluster::SharedLinks& links_;
  const std::set<cluster::NodeId>& linked_;
  const std::shared_ptr<ObserverPort> port_;
  service::ShardRoute route_;
  const cluster::NodeContext context_;

  service::FairQueue writes_;  // These two queues hold the pipelines that no replica has yet.
  service::FairQueue reads_;
  std::vector<service::PipelineRef> answered_;
  cluster::StepOutput output_{&writes_, &answered_, {}};
  cluster::ClientSide client_{context_, output_};
  cluster::DigestSubscription subscription_;
  cluster::RemoteReader reader_{context_, output_, reads_};

  cluster::Leadership leadership_;  // the latest leader, also while the map shows none
  std::vector<cluster::NodeId> voters_;
  std::uint64_t revision_ = 0;  // of the members in `voters_`
  LocalReplica local_;
  std::optional<CatchUp> catch_up_;
  std::optional<Succession> succession_;
  std::uint64_t served_at_ = context_.Now();  // when the observer last had a leader and a source
  std::uint64_t sweep_at_ = 0;
  std::uint64_t sweeps_ = 0;
  bool has_changed_ = false;
  bool needs_step_ = false;
};

}  // namespace beachdb::sharding
