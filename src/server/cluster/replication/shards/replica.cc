#include "replication/shards/replica.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "raft_store/replica_directory.h"
#include "replication/health/watchdog.h"
#include "replication/membership/first_start.h"
#include "replication/shards/replica_loop.h"
#include "replication/shards/replica_pools.h"

namespace beachdb::cluster {

// ---- starting and stopping ----------------------------------------------------------------------

Replica::Replica(SharedLinks& links, ReplicaOptions options)
    : links_(links), options_(std::move(options)) {}

Result<std::unique_ptr<Replica>> Replica::Open(service::Service& service, net::Network& network,
                                               SharedLinks& links, ReplicaOptions options) {
  RETURN_IF_ERROR(options.pools->Start());
  options.engine.environment = &options.pools->engines;
  std::unique_ptr<Replica> replica(new Replica(links, std::move(options)));
  RETURN_IF_ERROR(replica->OpenGroup(service, network));
  return replica;
}

Result<NodeIdentity> Replica::ReadIdentity(FileSystem& fs) const {
  const std::string& directory = options_.directory;
  ASSIGN_OR_RETURN(std::optional<NodeIdentity> identity, ReadNodeIdentity(fs, directory));
  if (!identity && options_.is_new) {
    RETURN_IF_ERROR(MakeEmptyReplicaDirectory(
        {directory, options_.cluster, options_.node, options_.shard}, options_.engine));
    ASSIGN_OR_RETURN(identity, ReadNodeIdentity(fs, directory));
  }
  if (!identity) return Error(Code::kCorruption, directory + " has lost its file NODE");
  if (identity->sharded && identity->cluster == options_.cluster && identity->node == options_.node)
    return *identity;
  return Error(
      Code::kCorruption,
      fmt::format("{} is not a replica of this node, but belongs to node {} of the cluster {}",
                  directory, IdText(identity->node), IdText(identity->cluster)));
}

Status Replica::OpenGroup(service::Service& service, net::Network& network) {
  shard_ = std::make_shared<service::Shard>(service, options_.shard, options_.directory, *this,
                                            options_.engine);
  shard_->group = this;
  shard_->layout = options_.layout;
  SetShares(options_.shares);
  const auto log = [&service, shard = options_.shard](LogLevel level, std::string_view line) {
    service.logger.Log(level, fmt::format("shard {}: {}", shard, line));
  };
  // The replica has its own process number, so that it takes no answer that was meant for an
  // earlier generation, or for this node's observer.
  SetContext({.service = service,
              .shard = *shard_,
              .network = network,
              .ttl_clock = options_.ttl_clock != nullptr ? *options_.ttl_clock : service.clock,
              .shared = shared(),
              .id = options_.node,
              .process = service.environment.Seed(),
              .addresses = options_.addresses,
              .version = options_.version,
              .logger = Logger(log),
              .links = &links_,
              .output = options_.output.get(),
              .pools = options_.pools,
              .generation = options_.generation,
              .parent_time_ms = options_.parent_time_ms});
  // The parent's time runs on while the files are opened.
  if (options_.parent_time_ms != 0)
    shared().loop.time_offset_micros = options_.parent_time_ms * 1000 - context().TtlNow() / 1000;

  ASSIGN_OR_RETURN(NodeIdentity identity, ReadIdentity(shard_->db.fs()));
  ASSIGN_OR_RETURN(AppliedState applied, OpenDatabase(identity));
  const Member* const self = applied.members.Find(options_.node);
  // A replica that has applied its own removal is no longer among its members.
  const bool is_this_generation = self != nullptr ? self->generation == options_.generation
                                                  : applied.members.revision > options_.generation;
  if (applied.shard && (!is_this_generation || applied.shard->layout != options_.layout)) {
    return Error(Code::kCorruption,
                 fmt::format("{} does not hold generation {} of shard {}", options_.directory,
                             options_.generation, options_.shard));
  }
  RETURN_IF_ERROR(RecheckDamage(*shard_, identity));
  CreateSequencer(applied);
  loop_ = std::make_unique<ReplicaLoop>(context(), node_status(), identity);
  RETURN_IF_ERROR(loop_->Open(applied, options_.security));
  return shared().failed ? shard_->health.halted() : OkStatus();
}

Status Replica::Start(NodeCallbacks callbacks, Watchdog& watchdog) {
  callbacks.on_fatal = [this, end_node = std::move(callbacks.on_fatal)](const Error& cause) {
    EndReads();
    if (cause.code() != Code::kCorruption) {
      if (end_node) end_node(cause.WithContext(fmt::format("shard {}: ", options_.shard)));
      return;
    }
    is_corrupt_ = true;
    links_.DetachReplica(options_.shard);  // The node then returns the reads of observers.
    context().logger.Log(
        LogLevel::kError,
        "this replica is damaged, and the shard will replace it: " + cause.message());
    if (context().callbacks.on_change) context().callbacks.on_change();
  };
  RETURN_IF_ERROR(
      StartInPool(std::move(callbacks), pools().raft_loops, [this] { return loop_->Step(); }));
  links_.AttachReplica(options_.shard, options_.generation,
                       [this](LinkEvent event) { Receive(std::move(event)); });
  watchdog_ = &watchdog;
  watchdog.Watch(context(), node_status());
  is_attached_ = true;
  return OkStatus();
}

void Replica::EndReads() {
  shard_->serves_reads = false;
  if (context().callbacks.wake_readers) context().callbacks.wake_readers();
}

void Replica::Stop() {
  if (!std::exchange(is_attached_, false)) return;
  EndReads();
  links_.DetachReplica(options_.shard);
  CancelAdministration();
  watchdog_->Forget(context());
  JoinLoop();
}

void Replica::Close() {
  CloseSequencer();
  loop_.reset();
  shared().loop_inbox.Take();
  // A pipeline holds its shard, so the shard must not keep any.
  shard_->waiters.RemoveIf([](const auto& /*pipeline*/) { return true; });
  shard_->waiters.TakeInterrupted();
}

Replica::~Replica() {
  Stop();
  Close();
}

// ---- while it runs ------------------------------------------------------------------------------

// The observers' forwards bypass the Raft loop, so that they never wait for its syncs.
void Replica::Receive(LinkEvent event) {
  using What = LinkEvent::What;
  if (shared().failed) return;
  const auto tell_sequencer = [this](PeerEvent told) {
    shared().sequencer_inbox.Post(
        [&told](SequencerInput& input) { input.peer_events.push_back(std::move(told)); });
  };
  if (event.what == What::kFrame && event.generation == 0 && IsForSequencer(event.bytes))
    return tell_sequencer(
        {PeerEvent::What::kMessage, event.node, std::move(event.bytes), context().Now()});
  if (event.what == What::kLinkUp) tell_sequencer({PeerEvent::What::kLinkUp, event.node});
  if (event.what == What::kLinkDown) tell_sequencer({PeerEvent::What::kLinkDown, event.node});
  // Raft and the observers repeat their requests, so those must not pile up for a loop that hangs.
  constexpr std::size_t kHungEventsMax = 1024;
  const bool may_drop =
      shared().log_hangs && (event.what == What::kFrame || event.what == What::kChannel);
  shared().loop_inbox.Post([&](LoopInput& input) {
    if (may_drop && input.link_events.size() >= kHungEventsMax)
      return context().service.NoteHazard("hung-inbox-full");
    input.link_events.push_back(std::move(event));
  });
}

ReplicaReport Replica::report() const {
  ReplicaReport report = shared().loop.report.Get();
  report.applied_index = shared().sequencer.applied_index;
  // A loop that hangs or has ended cannot withdraw its last report.
  const std::shared_ptr<const ClusterStatus> latest = status();
  const bool hangs = std::ranges::any_of(latest->members, [&](const MemberStatus& member) {
    return member.member.id == latest->self && member.report &&
           member.report->condition() == Condition::kLogHangs;
  });
  if (!hangs && !shared().failed && !shared().stopping) return report;
  report.leader = 0;
  report.members_are_settled = false;
  report.condition = hangs ? Condition::kLogHangs : Condition::kStopping;
  if (is_corrupt_) {
    report.state = ReplicaReport::State::kDiverged;
    report.condition = Condition::kDamaged;
  }
  return report;
}

bool Replica::is_running_voter() const {
  const ReplicaReport now = report();
  const ShardMember self{options_.node, options_.generation, true};
  return now.state == ReplicaReport::State::kHeld && !shared().failed && !shared().stopping &&
         std::ranges::count(now.members, self) > 0;
}

bool Replica::HasRemoved(NodeId node, std::uint64_t generation) const {
  const ReplicaReport now = report();
  return now.members_are_settled && generation <= now.revision &&
         std::ranges::none_of(now.members, [&](const ShardMember& member) {
           return member.node == node && member.generation == generation;
         });
}

void Replica::Request(const ShardStep& step) {
  if (shared().failed || shared().log_hangs) return;
  shared().loop_inbox.Post([&step](LoopInput& input) { input.steps.push_back(step); });
}

void Replica::Campaign() {
  shared().loop_inbox.Post([](LoopInput& input) { input.campaign = true; });
}

void Replica::Supervise(SleepPermit permit) {
  shared().sleep_permit = permit;
  // Only a group that is awake notices that its sequencer hangs.
  if (is_asleep() && (permit != SleepPermit::kGranted || NeedsTimers(context()) ||
                      !shared().sequencer_inbox.IsOwnerIdle()))
    Wake();
}

void Replica::Wake() {
  shared().loop_inbox.Post([](LoopInput& input) { input.wakes = true; });
}

void Replica::BeginHold(std::uint64_t deadline, std::function<void()> on_change) {
  shared().hold.Begin(deadline, std::move(on_change));
  shared().sequencer_inbox.Notify();
}

std::uint64_t Replica::EndHold() {
  const std::uint64_t term = shared().hold.End();
  shared().sequencer_inbox.Notify();
  return term;
}

// Cursors belong to the node, so the root shares them.
void Replica::ShareCursor(std::uint64_t cursor, const std::string& key) {
  context().service.cluster->ShareCursor(cursor, key);
}

}  // namespace beachdb::cluster
