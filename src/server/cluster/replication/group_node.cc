#include "replication/group_node.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "raft_store/missing_files.h"
#include "replication/archiving/raft_log_source.h"
#include "replication/turns/replicated_sequencer.h"
#include "service/errors.h"

namespace beachdb::cluster {

GroupNode::GroupNode() { shared_.serving.status.Set(std::make_shared<const ClusterStatus>()); }

GroupNode::~GroupNode() = default;

void GroupNode::SetContext(NodeContext context) {
  context_.emplace(std::move(context));
  node_status_.emplace(*context_);
}

Result<AppliedState> GroupNode::OpenDatabase(const NodeIdentity& identity) {
  service::Shard& shard = context_->shard;
  Environment& environment = context_->service.environment;
  RETURN_IF_ERROR(CheckDatabaseExists(environment, shard.directory, identity, shard.number));
  RETURN_IF_ERROR(shard.db.Open());
  ASSIGN_OR_RETURN(AppliedState applied, ReadAppliedState(*shard.db.Current()));
  if (applied.cluster != 0 && applied.cluster != identity.cluster) {
    return Error(Code::kCorruption,
                 fmt::format("{} belongs to the cluster {}, but its database to the cluster {}",
                             shard.directory, IdText(identity.cluster), IdText(applied.cluster)));
  }
  if (applied.cluster != 0 && applied.shard_number() != shard.number) {
    // A server that was started on a replica's directory must not take that for damage.
    return Error(shard.number == kRootShard ? Code::kInvalidArgument : Code::kCorruption,
                 fmt::format("{} holds a replica of shard {}, which only the node of its own data "
                             "directory can open",
                             shard.directory, applied.shard_number()));
  }
  RETURN_IF_ERROR(CheckVoteExists(shard.db.fs(), shard.directory, identity, shard.number, applied));
  if (applied.cluster == 0) {
    RETURN_IF_ERROR(CheckHasNoOwnKeys(*shard.db.Current(), shard.db.path(),
                                      environment.clock().WallMicros() / 1000));
  }
  return applied;
}

void GroupNode::CreateSequencer(AppliedState applied) {
  sequencer_ = std::make_unique<ReplicatedSequencer>(*context_, std::move(applied));
}

Status GroupNode::StartHelpers(NodeCallbacks callbacks) {
  context_->callbacks = std::move(callbacks);
  shared_.sequencer_inbox.SetWake(context_->callbacks.wake_sequencer);
  RETURN_IF_ERROR(sequencer_->Start());
  archive_source_ = std::make_unique<RaftLogSource>(*context_);
  return OkStatus();
}

Status GroupNode::StartThreads(NodeCallbacks callbacks, std::function<void()> run_loop) {
  RETURN_IF_ERROR(StartHelpers(std::move(callbacks)));
  const auto run = [this, body = std::move(run_loop)] {
    body();
    archive_source_->Cancel();
  };
  ASSIGN_OR_RETURN(thread_, context_->network.Start("beachd-raft", run));
  return OkStatus();
}

Status GroupNode::StartInPool(NodeCallbacks callbacks, net::TaskPool& pool,
                              net::PoolTask::Step step_loop) {
  RETURN_IF_ERROR(StartHelpers(std::move(callbacks)));
  task_.emplace(pool, [this, step = std::move(step_loop)] {
    const std::uint64_t due_at = step();
    if (shared_.failed) archive_source_->Cancel();
    return due_at;
  });
  shared_.loop_inbox.SetWake([this] { task_->Wake(); });
  task_->Wake();
  return OkStatus();
}

archive::LogSource& GroupNode::archive_source() { return *archive_source_; }

bool GroupNode::Step(service::FairQueue& waiting, std::vector<service::PipelineRef>& answered) {
  return sequencer_->Step(waiting, answered);
}

void GroupNode::BeginHandOver() {
  if (shared_.handing_over.exchange(true)) return;
  const std::shared_ptr<const ClusterStatus> before = status();
  if (before->role == Role::kLeader) handed_term_ = before->term;
  hand_over_deadline_ = context_->Now() + 8 * context_->service.settings.election_timeout;
  shared_.loop_inbox.Notify();
}

void GroupNode::HandOver() {
  BeginHandOver();
  if (handed_term_ == 0) return;
  const auto has_successor = [&] {
    const std::shared_ptr<const ClusterStatus> now = status();
    return std::any_of(now->members.begin(), now->members.end(), [&](const MemberStatus& other) {
      return other.member.id != now->self && other.member.voter && other.live;
    });
  };
  // Once this node has applied the successor's first entry, all of its own turns are decided.
  while (shared_.sequencer.applied_term <= handed_term_ && !shared_.failed && has_successor() &&
         context_->Now() < hand_over_deadline_)
    context_->service.clock.SleepNanos(5 * kMillisecond);
}

void GroupNode::CancelAdministration() {
  MutexLock lock(mu_);
  cancelled_ = true;
  call_finished_.NotifyAll();
}

void GroupNode::JoinLoop() {
  shared_.stopping = true;
  shared_.loop_inbox.Notify();
  thread_.reset();
  if (task_) {
    task_->Stop();
    archive_source_->Cancel();
  }
  shared_.sequencer_inbox.SetWake(nullptr);
}

void GroupNode::CloseSequencer() {
  sequencer_.reset();
  // This releases the database of a snapshot that was just installed.
  shared_.sequencer_inbox.Take();
}

std::uint64_t GroupNode::RequestBarrier() {
  const std::uint64_t barrier = shared_.barriers.Request();
  shared_.loop_inbox.Notify();
  return barrier;
}

std::uint64_t GroupNode::EstimatedMs() {
  // A node that has not joined a cluster knows no time.
  const std::uint64_t logged_ms = NowMs();
  return logged_ms == 0 ? 0 : std::max(logged_ms, shared_.loop.ClusterMs(context_->TtlNow()));
}

void GroupNode::RequestTime(std::uint64_t time_ms) {
  for (std::uint64_t wanted_ms = shared_.wanted_time_ms; wanted_ms < time_ms;) {
    if (shared_.wanted_time_ms.compare_exchange_weak(wanted_ms, time_ms))
      return shared_.loop_inbox.Notify();
  }
}

Status GroupNode::Available() const {
  if (shared_.failed || shared_.stopping) return service::TryAgain("the server is stopping");
  return shared_.serving.unavailable ? shared_.serving.availability.Get() : OkStatus();
}

Status GroupNode::AvailableForStaleReads() const {
  if (shared_.serving.has_data && shared_.sequencer.applied_index != 0) return OkStatus();
  return service::TryAgain(
      "this node has no valid copy of the data; try another node, or see: beach cluster status");
}

Result<std::string> GroupNode::Administer(const AdminRequest& request) {
  const auto outcome = std::make_shared<std::optional<Result<std::string>>>();
  const auto finish = [this, outcome](Result<std::string> result) {
    MutexLock lock(mu_);
    *outcome = std::move(result);
    call_finished_.NotifyAll();
  };
  AdminCall call{request, finish};
  // After a cancellation, this function may have returned and `request` may be gone.
  call.request.is_abandoned = [this, &request] {
    MutexLock lock(mu_);
    return !cancelled_ && request.is_abandoned && request.is_abandoned();
  };
  shared_.loop_inbox.Post([&](LoopInput& input) { input.calls.push_back(std::move(call)); });
  MutexLock lock(mu_);
  while (!*outcome && !cancelled_) context_->network.Wait(mu_, call_finished_);
  if (*outcome) return **outcome;
  return Error(
      Code::kIoError,
      "UNKNOWN the server is stopping, and the request may still take effect; ask another node");
}

}  // namespace beachdb::cluster
